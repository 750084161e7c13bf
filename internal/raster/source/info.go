package source

import (
	"cmp"
	"fmt"

	"halorun/internal/codec/icc"
	"halorun/internal/codec/zarr"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/table"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Info describes the samples that a Source delivers, and how they come from those of the file. Processes exchange it as JSON.
type Info struct {
	metadata.Image
	Coding

	Full   [2]int             // width and height before Request.Shrink or AutoLevel; 0 if they do not apply
	OnFull metadata.Placement `json:",omitzero"` // how Request.Level lies on level 0; zero for level 0 and AutoLevel
	// Coarser says how the level that AutoLevel chose lies on level 0, unless their edges coincide.
	// See Shrinkage.
	Coarser    metadata.Placement `json:",omitzero"`
	Uninverted bool               `json:",omitempty"` // for samples.Classes, 0 is delivered for white
	Depth      int                // bits per sample in the file
	Format     string             // the name of a Format
	Codec      string             // names the code that reads the file
	Notices    notice.List        // for the user: what was changed or dropped
	Space      icc.Space          `json:",omitzero"`  // of the samples as they are delivered, even if Meta is stripped
	Fineness   *metadata.Fineness `json:",omitempty"` // of a JPEG

	Corrections []string `json:",omitempty"` // of reading; see recipe.Revisions

	Resliced []Reslicing `json:",omitempty"` // for the volume and each partner that the grid of option reslice exceeds

	Banded   bool     `json:",omitempty"` // the bands are stored as pages; see samples.Policy
	Unscaled bool     `json:",omitempty"` // Request.Unscale has applied scales or offsets
	Narrowed bool     `json:",omitempty"` // only the bands of Request.Needs are delivered
	AllNames []string `json:",omitempty"` // of the bands before they are Narrowed, if a formula needs them
	// NamesMayVary says that AllNames only serve a notice, so planes of one Form may differ in them.
	NamesMayVary bool `json:"-"`
	Projected    int  `json:",omitempty"` // how many stored pages Request.Project reduces to this image
	// Measured is the range for a Scale that is Auto. Whoever opens the image again should use it.
	Measured *Scale     `json:",omitempty"`
	Chunks   zarr.Found `json:",omitempty"` // of a Zarr; for Request.Chunks

	// With describes the partners, whose samples follow those of each pixel.
	With kernels.Partners `json:",omitempty"`
	// WithBands has what the bands of each partner mean, by its name. Like Image, it may differ between images of one shape.
	WithBands map[string][]metadata.Meaning `json:",omitempty"`
	// Properties is nil unless the last partner has polygons. Only a process that has opened it knows them.
	Properties *table.Properties `json:"-"`
	// Zones is nil unless the job measures polygons. It is also nil if all pixels are decoded
	// anyway, and the partner's samples number the features.
	Zones *Zones `json:",omitempty"`

	// Stack is nil unless the image is the first plane of a stack.
	Stack *StackInfo `json:",omitempty"`
	// Joined is nil unless the image has the rows of all planes of a stack.
	Joined *Joined `json:",omitempty"`

	// Files changes with the files behind INPUT that only raster.Options.Reader knows. It may be "".
	Files string `json:",omitempty"`

	Recoloured bool     `json:",omitempty"` // options of reading give other samples than the file has
	Continuous bool     `json:",omitempty"` // the file is a scan or a radiograph, so flat areas are not classes
	Padding    []string `json:",omitempty"` // the ends of the range of samples that a scanner puts outside its field

	LikeLabels bool `json:",omitempty"` // the samples of the stack look like labels; only resize:voxel asks
}

// Coding is what a result can keep of the way in which a file stores its samples.
type Coding struct {
	Compression string `json:",omitempty"` // its name for users
	// Bilevel has the bytes that are delivered for 0 and for 1, if the file has 1 bit. Otherwise it is zero.
	Bilevel [2]byte `json:",omitzero"`
}

// HasNoClasses reports whether the kind of file rules out that samples are classes, as a JPEG does.
func (in Info) HasNoClasses() bool { return in.Continuous || in.Fineness != nil }

// IsMap reports whether the image is georeferenced, and may say so in its results.
func (in Info) IsMap() bool { return in.Stated().IsMap() }

// PixelBytes returns the size of a pixel in a Box.
func (in Info) PixelBytes() int { return in.Channels*in.Type.Bytes() + in.With.Bytes() }

// FullSize returns the image's size before Request.Shrink or AutoLevel.
func (in Info) FullSize() (width, height int) {
	if in.Full != [2]int{} {
		return in.Full[0], in.Full[1]
	}
	return in.Width, in.Height
}

// IsPlain reports whether samples have 8 bits and none is missing, so that all defaults are those of the reference.
func (in Info) IsPlain() bool { return in.Type == dtype.Uint8 && in.Nodata == "" }

// Shrinkage returns how the pixels lie on those of FullSize.
func (in Info) Shrinkage() metadata.Placement {
	width, height := in.FullSize()
	return cmp.Or(in.Coarser, metadata.Placement{float64(width) / float64(in.Width), 0, 0, 0, float64(height) / float64(in.Height), 0})
}

// Shape describes size, bands and type for messages. Planes that are combined must agree in it.
func (in Info) Shape() string {
	text := fmt.Sprintf("%d×%d×%d samples of %v (%d bits)", in.Width, in.Height, in.Channels, in.Type, in.Depth)
	for _, p := range in.With {
		text += fmt.Sprintf(", %s with %d of %v (nodata %q)", p.Name, p.Bytes()/p.Type.Bytes(), p.Type, p.Nodata)
	}
	return text
}

// Reslicing says how a grid of voxels lies on a stored volume.
type Reslicing struct {
	On     metadata.Matrix // from the indexes of the grid to those of the volume
	Planes int             // of the grid
	Stored [3]int          // the size of the volume
}

// IsOutside reports whether a position in the grid lies outside the volume.
func (r Reslicing) IsOutside(position metadata.Vector) bool {
	for axis, v := range r.On.At(metadata.Vector{0, position[1], position[2]}) {
		v += float64(r.On[axis][0] * position[0]) // ties are rounded as by the view
		if v+1.5 < 1 || v+1.5 >= float64(r.Stored[axis]+1) {
			return true
		}
	}
	return false
}
