package raster

import (
	"cmp"
	"fmt"
	"strings"

	"halorun/internal/lru"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// ResliceName is like GridName, for the file of Options.Reslice.
const ResliceName = "--reslice"

// ResliceFile returns the entry of With whose file gives the voxels, or nil.
func (o PartnerOptions) ResliceFile() *With { return o.withNamed(ResliceName) }

// ParseReslice returns Options.Reslice for a value of option reslice.
func ParseReslice(s string) (string, error) {
	letters, size, hasSize := strings.Cut(s, ",")
	letters = strings.ToUpper(letters)
	_, onlySize := metadata.ParseCalibration(s)
	if (len(letters) != 3 || strings.Trim(letters, "RLAPSI") != "") && s != "" && !onlySize {
		return GridOfFile, nil
	}
	if !strings.ContainsAny(letters, "RL") || !strings.ContainsAny(letters, "AP") || !strings.ContainsAny(letters, "SI") {
		return "", option.Errorf("reslice", " %.60q: use a file, or one letter each of RL, AP and SI, as in RAS or RAS,1mm", s)
	}
	if !hasSize {
		return letters, nil
	}
	voxel, ok := metadata.ParseCalibration(strings.TrimSpace(size))
	if !ok || strings.Count(size, ",") == 1 {
		return "", option.Errorf("reslice", " %.60q: use one or three sizes above 0 and then nm, um, mm, cm or m, as in RAS,1mm or RAS,1,1,3mm", s)
	}
	voxel.Z = cmp.Or(voxel.Z, voxel.X)
	return letters + "," + voxel.String(), nil
}

// volumeOf describes the first volume of some planes.
func volumeOf(planes source.Planes, o Options) (m metadata.Image, _ error) {
	if len(planes.Arranged().Series) != 1 {
		return m, option.Errorf("reslice", " needs one image with known axes; choose it with option series=N, or name them with option axes")
	}
	o.Bare = false
	s, err := withSeries(planes).open(planes.Arranged().Series[0].Volumes()[0][0], o.Unmeasured())
	if err != nil {
		return m, err
	}
	s.Close()
	if s.Describe().IsMap() {
		return m, option.Errorf("reslice", " does not work with maps; use option grid")
	}
	return s.Describe().Image, nil
}

// hasVoxels reports whether an image states the size of its voxels, in a unit of length.
func hasVoxels(m metadata.Image) bool {
	return m.PhysicalSize() != nil && m.Z.StepIn("mm") > 0 && m.Z.StepIn(m.Place.Unit) > 0
}

// resliced returns the view of Options.Reslice.
func (f File) resliced(from source.Planes, o Options) (source.Planes, error) {
	own, err := volumeOf(from, o)
	if err != nil {
		return nil, err
	}
	v := &view.Resliced{From: from, Filter: o.WithFilter, Outside: view.OutsideNodata}
	if err := f.chooseVoxels(v, own, o); err != nil {
		return nil, err
	}
	size, volumes := v.Size, from.Arranged().Count/own.VolumeSize()[2]
	if volumes*size[2] > source.MaxArrayPlanes || int64(size[0]*size[1]) > o.MaxPixels/int64(size[2]) && !v.Picks() {
		return nil, option.Errorf("reslice", ": %d×%d×%d voxels exceed option max-pixels, or %d planes; choose larger voxels",
			size[0], size[1], size[2], source.MaxArrayPlanes)
	}

	isPicture := !o.Policy.Holds.Type(dtype.Float32)
	onlyMoves := o.Policy.Use == samples.Picks && o.Project == ""
	switch {
	case o.Measures:
		v.Outside = view.OutsideMasked
	case isPicture, o.Policy.Holds.Scan && onlyMoves, o.Nodata == NodataNone, own.HasLabels():
		v.Outside = view.OutsideZero
	case o.Known != nil && o.Project == "":
		v.Known = &o.Known.Forms[0].Info
	}
	d := o.decoded("")
	if err := d.serve(v.Arrange(), o); err != nil || d == nil || isPicture || o.Measures || o.Project != "" || o.Known != nil {
		return v, err
	}
	notices, err := d.fills.Memo(struct{}{}, func() (notice.List, int64, error) {
		notices, err := fillNotices(v, own, o)
		return notices, 0, err
	})
	v.Notices.Add(notices...)
	return v, err
}

// chooseVoxels sets the grid of the view over a volume.
func (f File) chooseVoxels(v *view.Resliced, own metadata.Image, o Options) error {
	letters, size, _ := strings.Cut(o.Reslice, ",")
	if !hasVoxels(own) && (size != "" || o.Reslice == GridOfFile) {
		return option.Errorf("reslice", " needs the size of the voxels; give it as in option pixel-size=0.5,0.5,2mm")
	}
	if o.Reslice == GridOfFile {
		grid, err := o.gridOfFile(f)
		if err != nil {
			return err
		}
		if !hasVoxels(grid.Image) {
			return option.Errorf("reslice", ": %s does not state the size of its voxels; name a volume that does", grid.Name)
		}
		if (own.Place.World == 0) != (grid.Image.Place.World == 0) {
			v.Notices.Addf("of this file and %s, only one states its orientation, so they may be misaligned", grid.Name)
		}
		grid.Image.Place.Dimensions = own.Place.Dimensions
		v.VoxelGrid = view.VoxelGridOf(grid.Image, own)
		return nil
	}

	unsized := own.PhysicalSize() == nil
	if unsized {
		own.Place = metadata.AffineOf(metadata.Identity, "", "")
	}
	if own.Place.World == 0 {
		v.Notices.Addf("the file states no orientation, so its axes x, y and z count as %s", own.Place.Letters())
	}
	voxel, _ := metadata.ParseCalibration(size)
	unit := metadata.Axis{Step: 1, Unit: voxel.Unit}.StepIn(own.Place.Unit)
	v.VoxelGrid = view.GridAlong(own, letters, metadata.Vector{voxel.X * unit, voxel.Y * unit, voxel.Z * unit})
	switch {
	case own.Place.InSpace(), o.Policy.Holds.Scan:
	case unsized, own.Z.Step == 0:
		v.Place, v.Z = metadata.Affine{}, metadata.Axis{}
	default:
		v.VoxelGrid = v.Unoriented()
	}
	return nil
}

// resliced gives a partner the voxels of a resliced INPUT.
func (p *partner) resliced(planes *seriesPlanes, input *view.Resliced) (*seriesPlanes, error) {
	own, err := volumeOf(planes.Planes, p.options)
	if err != nil {
		return nil, err
	}
	stored, isScan := scanOf(input.From, p.job) // scans meet as their files say, whatever Options.PixelSize
	if !isScan {
		if stored, err = volumeOf(input.From, p.job); err != nil {
			return nil, err
		}
	}

	v := &view.Resliced{VoxelGrid: input.VoxelGrid, From: planes.Planes, Filter: p.job.WithFilter, Outside: view.OutsideMasked}
	byOrigins := hasVoxels(own) && hasVoxels(stored) && own.Place.HasOrigin && !isScan && p.job.PixelSize.X == 0
	switch {
	case stored.Place.Meets(own.Place), byOrigins && (own.VolumeSize() != stored.VolumeSize() || own.Voxels("mm").Column(3).Length() > 0):
		v.On = view.VoxelGridOf(stored, own).On.After(v.On)
	case own.VolumeSize() == v.Size && stored.VolumeSize() != v.Size && p.job.Reslice == GridOfFile:
		v.On = metadata.Matrix{{0: 1}, {1: 1}, {2: 1}}
	default:
		edges, ok := view.EdgeToEdgeOn(stored.VolumeSize(), own.VolumeSize())
		if !ok {
			return nil, fmt.Errorf("its %d×%d pixels have other proportions than those of INPUT; give both files a place, or the same size", own.Width, own.Height)
		}
		if own.VolumeSize() != stored.VolumeSize() || own.Place.World+stored.Place.World != 0 {
			v.Notices.Addf("it or INPUT states no place, so it is aligned with the stored voxels of INPUT, edge to edge")
		}
		v.On = edges.After(v.On)
	}
	v.Snap()

	if p.IsMask() {
		v.Filter, v.Outside = view.FilterAny, view.OutsideZero
	} else if p.flags {
		v.Filter = view.FilterNearest
	}
	p.levels[0] = withSeries(v.Arrange())
	return p.levels[0], p.decoded().serve(v, p.options)
}

// decodedVolume is what all views of one file share, also those of other pages.
type decodedVolume struct {
	view.Bricks
	likeLabels lru.Cache[struct{}, labelGuess]
	fills      lru.Cache[struct{}, notice.List]
}

// decoded returns the decodedVolume of a partner, or of INPUT for "". It is nil if no samples are read.
func (o Options) decoded(name string) *decodedVolume {
	if o.unpacked == nil {
		return nil
	}
	d, _ := o.unpacked.volumes.LoadOrStore(name+o.keyOfAllPages(), &decodedVolume{Reserve: o.unpacked.reserve})
	return d.(*decodedVolume)
}

// serve gives a view its bricks, and a filter unless it has one. Few files of scans mark their labels.
func (d *decodedVolume) serve(v *view.Resliced, o Options) error {
	if d == nil {
		return nil
	}
	v.Bricks = &d.Bricks
	if v.Filter != "" || v.Picks() {
		return nil
	}
	like, err := d.likeLabels.Memo(struct{}{}, func() (labelGuess, int64, error) {
		planes := withSeries(v.From)
		like, err := looksLikeLabels(planes.Arranged().Count, func(plane int) (source.Source, error) { return planes.open(plane, o) })
		like.holds = like.holds && o.Scale == nil
		return like, 0, err
	})
	v.Filter = view.FilterLinear
	if like.holds {
		v.Filter, v.Corrections = view.FilterNearest, like.corrections
		v.Notices.Add(notice.Of("the samples look like labels, so they were picked").Use("with-filter=linear", "{} interpolates them"))
	}
	if like.holds && like.corrections == nil && v.Outside == view.OutsideNodata { // for the others, 0 may not be the background
		v.Outside = view.OutsideZero
	}
	return err
}
