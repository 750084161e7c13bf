package raster

import (
	"cmp"
	"fmt"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/readable"
)

// Scans are images with a place in three dimensions. This file lets partners and the files of a list meet by it.

// scanOf describes the first plane of a stack as it is stored, with the depth of its volume. ok is false unless the stack
// is one scan.
func scanOf(planes source.Planes, o Options) (_ metadata.Image, ok bool) {
	all := planes.Arranged().Series
	if len(all) != 1 {
		return metadata.Image{}, false
	}
	o.Copy = source.Copy{}
	s, err := planes.Open(0, o.Request)
	if err != nil {
		return metadata.Image{}, false // reading it reports the error
	}
	defer s.Close()
	m := s.Describe().Image
	m.Z.Size = all[0].Z.Size
	return m, m.Place.InSpace()
}

// reorient gives a partner the axes of INPUT if both are scans, or the voxels of a resliced INPUT.
// own has the partner's planes.
func (p *partner) reorient(own *seriesPlanes, input func() (source.Planes, error)) (*seriesPlanes, error) {
	mayBeScan := p.file.Scan || p.file.isList() || p.options.Reader != nil
	if (!mayBeScan && p.job.Reslice == "") || p.isGrid() {
		return own, nil
	}
	scan, ok := scanOf(own, p.options)
	if !ok && p.job.Reslice == "" {
		return own, nil
	}
	if band := scan.FileBand(0); p.file.Scan && ((p.job.Measures && band.IsScaled()) || (p.IsMask() && band.Offset != 0)) {
		return nil, fmt.Errorf("it has a scale or an offset, so its stored numbers are not its labels; apply them with: %s",
			readable.Shell("halorun", "convert", "--unscale", p.Shown, "labels.nii.gz", "cast:type=uint16"))
	}
	from, err := input()
	if err != nil {
		return nil, err
	}
	if resliced, ok := from.(*view.Resliced); ok {
		return p.resliced(own, resliced)
	}
	grid, ok := scanOf(from, p.job)
	if !ok || !grid.Place.Meets(scan.Place) {
		return own, nil
	}
	turn, err := view.TurnOnto(scan, grid, "INPUT")
	if err != nil {
		return nil, err
	}

	if p.job.PixelSize.X > 0 { // the two still meet as their files say
		grid.Calibrate(p.job.PixelSize)
	}
	z := from.Arranged().Series[0].Z // a projection has no step
	if z.Step > 0 {
		grid.Z = z
	}
	turned := &view.Resliced{VoxelGrid: turn.Grid(scan, grid), From: own.Planes, Bricks: &p.decoded().Bricks}
	p.levels[0] = withSeries(turned.Arrange())
	p.match.InSpace = z.Step > 0 && (p.job.Measures || p.levels[0].Arranged().Series[0].Z.Size > 1)
	return p.levels[0], nil
}

// decoded returns the decodedVolume of this version of the partner, which may change while INPUT is open.
func (p *partner) decoded() *decodedVolume {
	info, _ := p.file.In.Stat() // reading it reports the error
	return p.job.decoded(fmt.Sprint(p.Name, info.Version))
}

// compareScans returns an error unless a file has the voxels of the first one. Files that are stacked along z may lie
// anywhere along it, and get their positions.
func (f *fileFacts) compareScans(first *fileFacts, name, firstName string, alongZ bool) error {
	own, grid := f.geo, first.geo
	if !own.Place.InSpace() || !grid.Place.InSpace() {
		return nil
	}
	grid.Width, grid.Height = first.size[0], first.size[1]
	grid.Z.Size = cmp.Or(first.inner, new(metadata.Planes)).Z.Size
	turn, err := view.TurnOnto(own, grid, firstName)
	z := turn[2]
	if alongZ {
		f.geo.Z.Origin = float64(own.VoxelsOn(grid)[2][3] * grid.Z.Step)
		z.Scale, z.Shift = 1, 0
	}
	if f.geo.Z.Origin < -grid.Z.Step/2 {
		return fmt.Errorf("%s lies before %s along z; list the files in the order of their positions", name, firstName)
	}
	if err != nil || !turn.IsNone() || turn.Placement() != metadata.Identity || z.Scale != 1 || z.Shift != 0 {
		return fmt.Errorf("%s lies in another place than %s: it has the affine %.6g instead of %.6g; bring the files onto one grid",
			name, firstName, own.Voxels("mm"), grid.Voxels("mm"))
	}
	return nil
}
