package recipe

import (
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/kernels"
)

// Source returns the plane of INPUT that stands for a plane of OUTPUT: the same one, or the nearest along z.
func (s *Stack) Source(plane int) int {
	if s.Result == s.Input.Arrangement {
		return plane
	}
	at := s.places[plane]
	return at.SourceAt(at.last(), at.z)
}

// SourceAt returns the plane of INPUT that is nearest to plane z of part.
func (v *Volume) SourceAt(part PlaneStages, z int) int {
	return v.In[v.nearest(float64(part.scaleZ*(float64(z)+0.5))+part.shiftZ)]
}

// nearest returns the index in In for a position along z, which may lie in an added border.
func (v *Volume) nearest(z float64) int { return kernels.BorderReplicate.At(int(z), len(v.In)) }

// isMirrored reports whether z of OUTPUT runs against that of INPUT.
func (v *Volume) isMirrored() bool { return v.last().scaleZ < 0 }

// resultZ returns the axis z of a volume in OUTPUT. Its step is never negative; see
// raster.OutputStack.MirrorsZ.
func (s *Stack) resultZ(v *Volume, scale float64) metadata.Axis {
	in, form := s.Input.Series[v.series].Z, s.Forms[0]
	z := in.Placed(scale, v.last().shiftZ)
	if !v.isMirrored() {
		return z
	}

	z.Step, z.Origin = math.Abs(z.Step), -z.Origin
	if f := raster.Named(form.Output.Format); !f.Scan {
		z.Origin = 0
		if in.Origin != 0 && !form.OnlyTable() {
			form.Input.Notices.AddDropped("position along z dropped: %s cannot hold that of a mirrored volume", f.Title)
		}
	}
	return z
}

// last returns the PlaneStages whose result goes to OUTPUT.
func (v *Volume) last() PlaneStages { return v.Passes[len(v.Passes)-1].end() }

// movesPlanes reports whether OUTPUT has other planes of the volume than INPUT.
func (v *Volume) movesPlanes() bool { return !v.last().hasPlanesOf(v) }

// hasPlanesOf reports whether part has exactly the planes of v in INPUT, unmoved along z.
func (part PlaneStages) hasPlanesOf(v *Volume) bool {
	return part.Planes == len(v.In) && part.scaleZ == 1 && part.shiftZ == 0
}

// placeZ updates the mapping to INPUT's axis z (scale·z + shift) for an op that may crop or resize
// along z. planes is the number of planes of the op's input.
func placeZ(scale, shift float64, op kernels.Op, planes int) (float64, float64) {
	mover, ok := op.(kernels.PlaneMover)
	if !ok {
		return scale, shift
	}
	by, to := mover.PlaceZ(planes)
	return scale * by, shift + float64(scale*to)
}

// arrange sets Result, the planes of OUTPUT in each volume, and places. Moved planes are numbered by time, z and channel.
func (s *Stack) arrange() {
	if s.axis == "" && slices.ContainsFunc(s.Volumes, (*Volume).movesPlanes) {
		s.Result = &raster.Arrangement{Series: slices.Clone(s.Input.Series), Groups: s.Input.Groups, Alike: s.Input.Alike, Banded: s.Input.Banded}
		for i := range s.Result.Series {
			s.arrangeSeries(i)
		}
	}
	if s.axis == "z" && s.Forms[0].Input.Place.InSpace() { // a projection lies where its first plane does
		for _, v := range s.Volumes {
			z := &s.Result.Series[v.series].Z
			*z = s.resultZ(v, math.Copysign(1, v.last().scaleZ))
			z.Size = 1
		}
	}
	s.places = make([]planeInVolume, s.Result.Count)
	for _, v := range s.Volumes {
		for z, plane := range v.Out {
			s.places[plane] = planeInVolume{v, z}
		}
	}
}

// arrangeSeries adds the planes of a series to Result.
func (s *Stack) arrangeSeries(i int) {
	series := &s.Result.Series[i]
	channels, first := series.Channels(), s.Result.Count
	own := s.Volumes[s.firstVolumes[i]:s.firstVolumes[i+1]]
	last := own[0].last()
	series.Z = s.resultZ(own[0], last.scaleZ)
	series.Z.Size = last.Planes
	if last.Canvas.World.Planes > 0 { // the user has chosen the step
		series.Z = series.Z.Snapped()
	}
	series.Places, series.Of = make(metadata.Places, len(own)*last.Planes), nil
	for _, v := range own {
		v.Out = make([]int, last.Planes)
		for z := range v.Out {
			n := (v.Place.T*last.Planes+z)*channels + v.Place.C
			v.Out[z], series.Places[n] = first+n, metadata.Place{Z: z, C: v.Place.C, T: v.Place.T}
		}
	}
	if len(s.Result.Series) > 1 {
		for n := range series.Places {
			series.Of = append(series.Of, first+n)
		}
	}
	s.Result.Count += len(series.Places)
}

// resultForms returns the index in Forms for each plane of OUTPUT, or nil if there is only one.
func (s *Stack) resultForms() (all []int) {
	if s.form == nil {
		return nil
	}
	for plane := range s.Result.Count {
		all = append(all, s.form[s.Source(plane)])
	}
	return all
}
