package recipe

import (
	"cmp"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster"
	_ "halorun/internal/raster/formats" // flags and jobs need all formats, also while packages are initialised
	"halorun/internal/recipe/objects"
	"halorun/internal/samples"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Recipe says what to do with an image: how to read it, the chain, and how to write the result. The
// zero value of each field is its default.
//
// Servers store the JSON and compare its checksums, so a new field needs omitempty.
type Recipe struct {
	Ops         []string       `json:"ops"`
	Read        raster.Options `json:"read"`
	Format      string         `json:"format,omitempty"` // of OUTPUT; "" until it is chosen
	Quality     int            `json:"quality"`
	Subsampling string         `json:"subsampling,omitempty"` // of JPEG's chroma: 444 or 420
	Compression string         `json:"compression,omitempty"` // as raster.Output.SetCompression takes it
	raster.Tiling
	Patches raster.Patches `json:"patches,omitzero"`
	BaseURL string         `json:"base_url,omitempty"` // the address of OUTPUT
	// DPI is the resolution of the result for printing; zero keeps that of INPUT.
	DPI      metadata.Resolution `json:"dpi,omitzero"`
	NoLevels bool                `json:"-"` // the user has said pyramid=false; only Check uses it
	// FullLevel says that the user has said input-level=0, which is not the default of a leading resize:pixel.
	FullLevel bool `json:"full_level,omitempty"`
	// ChannelsAreColours says that three or four channels without names are RGB and alpha.
	ChannelsAreColours bool `json:"colours,omitempty"`
	// ChannelPages leaves channels that a file stores as pages in planes of their own, as statistics list them.
	ChannelPages bool `json:"channel_pages,omitempty"`
	// Add has the further columns of a job that Measures.
	Add objects.Extras `json:"add,omitempty"`
	// Stats replaces the chain by kernels.SurveyStages. Format must be raw, and the job can have no checkpoints.
	Stats bool `json:"stats,omitempty"`
	// Meant lists what the user has spelled out, where only notices depend on that: the calls of
	// kernels.Chain.Meant, and the settings of Mean. It is in no key.
	Meant []string `json:"meant,omitempty"`

	// VideoPython is the interpreter that may encode a video. It is in no key.
	VideoPython string `json:"video_python,omitempty"`

	// AlwaysStack makes a projection of raster.AllPlanes a stack even if one plane is left, so that it is counted.
	AlwaysStack bool `json:"always_stack,omitempty"`
}

// Chain parses Ops. It returns nil if there are none, or if they are invalid; Describe reports that error. Parsing may
// read files and decode an image, so call it once and pass the chain on.
func (r Recipe) Chain() kernels.Chain {
	chain, _ := kernels.Parse(r.Ops)
	return chain
}

// Check returns an error if the chain does not suit the partners, or if a format is chosen and the other settings do
// not suit it.
func (r Recipe) Check() error {
	r = r.Simplified()
	if err := cmp.Or(r.checkPartners(), r.checkMask(), checkWeb(r)); err != nil || r.Format == "" {
		return err
	}
	f := raster.Named(r.Format)
	if r.NoLevels && f.Writes.Levels == raster.AlwaysLevels {
		return option.Errorf("pyramid", "=false: %s always has levels; leave it out, or write a TIFF with option block", f.Title)
	}
	_, err := r.output()
	if err == nil && f.Folder && r.Read.CheckAlpha(r.alphaFormat()) != nil { // its tiles have another format
		err = option.Errorf("keep-alpha", ": JPEG tiles cannot hold alpha; add option compression=png, or option background=white")
	}
	return cmp.Or(r.CheckFor(r.Format), r.Patches.CheckFor(r.Format), err, r.Read.CheckAlpha(r.alphaFormat()))
}

// sampleFormat returns the format that limits the samples of the result.
func (r Recipe) sampleFormat() string {
	if name, _, _ := strings.Cut(r.Compression, ":"); (raster.Output{Format: r.Format, Compression: name}).UsesJPEG() {
		return "jpeg"
	}
	return r.Format
}

// alphaFormat returns the format that decides whether the result can have transparent and missing
// pixels. A COG with JPEG tiles can, since it has a mask for them.
func (r Recipe) alphaFormat() string {
	if w := raster.Named(r.Format).Writes; w.Masks == raster.MasksBesideJPEG || w.WebMap {
		return r.Format
	}
	return r.sampleFormat()
}

// InChunks reports whether the result, in the chosen Format, is written in chunks.
func (r Recipe) InChunks() bool { return raster.Output{Format: r.Format, Tiling: r.Tiling}.InChunks() }

// Cuts reports whether the result is written as square patches.
func (r Recipe) Cuts() bool { return r.Patches.Side > 0 }

// CutsPolygons reports whether each polygon of the chain's last crop gets a result of its own.
func (r Recipe) CutsPolygons() bool { return r.Patches.File != "" }

// OutputKind returns the kind of the result, in the chosen Format.
func (r Recipe) OutputKind() *raster.OutputKind { return raster.KindOf(r.Format, r.Cuts()) }

// OnlyTable reports whether a table is the only result. The chain then ends with the stage that has its lines.
func (r Recipe) OnlyTable() bool { return r.Format == raster.NoImage }

func (r Recipe) partnerNames() (names []string) {
	for _, w := range r.Read.Partners() {
		names = append(names, w.Name)
	}
	return names
}

// Shown returns the operations as users see them before the image is known. Omitted levels have their
// defaults for 8 bits, unless the job asks for other samples.
func (r Recipe) Shown() []string {
	chain := r.Chain()
	if chain == nil {
		return r.Ops
	}
	if depth := r.Read.Depth; r.policy(chain).Depth >= samples.KeepDepth || depth != "" && depth != raster.Depth8 {
		return chain.Open()
	}
	return chain.Strings()
}

// resamples reports whether option reslice does more than to reorder the voxels.
func (r Recipe) resamples() bool {
	return r.Read.Reslice == raster.GridOfFile || strings.Contains(r.Read.Reslice, ",")
}

// output returns how results are written, without their shape.
func (r Recipe) output() (o raster.Output, err error) {
	o.Format, o.Quality, o.Tiling = r.Format, cmp.Or(r.Quality, raster.UsualQuality(r.Format)), r.Tiling
	o.Subsampling, o.DPI, o.BaseURL = r.Subsampling, r.DPI, r.BaseURL
	if r.resamples() && raster.Named(r.Format).Scan {
		o.Fill = dtype.Nodata(r.Read.GivenNodata())
		o.ZeroesMissing = o.Fill == ""
	}
	o.Rate = r.Read.Rate
	if o.Rate > 0 && r.Format != "" && !raster.Named(r.Format).Plays() {
		return o, option.Errorf("fps", " works only with %s as OUTPUT; option every chooses frames", raster.Titles("or", (*raster.Format).Plays))
	}
	if r.Compression != "" {
		err = o.SetCompression(r.Compression)
	}
	return o, err
}
