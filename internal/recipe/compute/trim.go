package compute

import (
	"cmp"
	"context"
	"slices"

	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/kernels"
)

// Trim returns Findings.Crops. The size of a result must be known before ranks can share the work,
// so this reads the input once for each trim and computes the operations before it.
func Trim(ctx context.Context, r recipe.Request, in *raster.Reader, polygons *raster.Mask) (crops [][]string, notices notice.List, _ error) {
	for i, op := range r.Ops {
		if kernels.NewRemains(op) == nil {
			continue
		}
		first := r.Beginning(r.Ops[:i], in)
		first.Crops = crops
		find := cropsOf
		if in.Info().Stack != nil && raster.Named(r.Format).Writes.Animate != nil { // all frames must keep one size
			find = cropsOfVolumes
		}
		if kernels.AlongZ([]string{op}) {
			if in.Info().Stack == nil { // Describe refuses the chain
				break
			}
			find = cropsOfVolumes
			first.Meant, first.Resources = r.Meant, r.Resources
		}
		ofPolygons, err := first.DrawCutouts(polygons, in)
		if err != nil {
			return nil, nil, err
		}
		notices.Add(ofPolygons...)

		before, err := first.Describe(in.Info(), in.Reading())
		if err != nil {
			return nil, nil, err
		}
		if err := machine.CheckAddresses(MemoryOfAll(before)); err != nil {
			return nil, nil, err
		}
		found, err := find(ctx, before, Thread{Input: in, Memory: first.Memory / 4}, op)
		if err != nil {
			return nil, nil, err
		}

		crops = append(crops, make([][]string, len(found)-len(crops))...)
		for plane, crop := range found {
			crops[plane] = append(crops[plane], crop)
		}
		if slices.Contains(found, "crop") {
			notices.Addf("the whole image is like its top left pixel, so nothing was trimmed")
		}
	}
	return crops, notices, nil
}

// cropsOf returns for each plane of the result the crop that a trim makes of it.
func cropsOf(ctx context.Context, p *recipe.Image, t Thread, trim string) ([]string, error) {
	var crops []string
	for range p.Planes {
		crops = append(crops, "crop")
	}
	begun := make(map[int]*kernels.Remains)
	return crops, t.All(ctx, p, func(y int, rows [][]byte) error {
		plane, of := 0, p
		if s := p.Stack; s != nil {
			plane = s.Out.PlaneAt(y)
			y, of = y-s.Out.Top(plane), s.Plane(plane)
		}
		if y == 0 {
			begun[plane] = kernels.NewRemains(trim)
			if err := begun[plane].SetPixel(of.Stages[len(of.Stages)-1].OutPixel); err != nil {
				return err
			}
		}
		begun[plane].Add(y, rows, of.Output.PixelBytes(), of.Output.Alpha)
		if y+len(rows) == of.Output.Height {
			if crop, ok := begun[plane].Crop(); ok {
				crops[plane] = crop
			}
			delete(begun, plane)
		}
		return nil
	}, nil)
}

// cropsOfVolumes is cropsOf for trim:over=volume. Each time and channel has its own border, but all
// planes of a series get the same crop, so that they stay one array.
func cropsOfVolumes(ctx context.Context, p *recipe.Image, t Thread, trim string) (crops []string, _ error) {
	type volume struct{ series, time, channel int }
	s := p.Stack
	places, seriesOf := s.Result.Places(), s.Result.SeriesOfPlanes()
	remains := make(map[volume]*kernels.Remains)
	forms := make(map[volume]*recipe.Image)
	err := t.All(ctx, p, func(y int, rows [][]byte) error {
		plane := s.Out.PlaneAt(y)
		at, of := places[plane], s.Plane(s.Source(plane))
		v := volume{seriesOf(plane), at.T, at.C}
		if forms[v] = cmp.Or(forms[v], of); forms[v] != of {
			return nil // Describe refuses a volume whose planes differ
		}
		if remains[v] == nil {
			remains[v] = kernels.NewRemains(trim)
			if err := remains[v].SetPixel(lastStage(of).OutPixel); err != nil {
				return err
			}
		}
		remains[v].AddPlane(at.Z, y-s.Out.Top(plane), rows, of.Output.PixelBytes(), of.Output.Alpha)
		return nil
	}, nil)
	if err != nil {
		return nil, err
	}

	for v, own := range remains {
		remains[volume{series: v.series}].Join(own)
	}
	seriesOf = s.Input.SeriesOfPlanes()
	for plane := range s.Input.Count {
		crop, ok := remains[volume{series: seriesOf(plane)}].Crop()
		if !ok {
			crop = "crop"
		}
		crops = append(crops, crop)
	}
	return crops, nil
}
