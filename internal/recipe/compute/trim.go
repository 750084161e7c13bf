package compute

import (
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
		ofPolygons, err := first.DrawCutouts(polygons, in)
		if err != nil {
			return nil, nil, err
		}
		notices.Add(ofPolygons...)

		before, err := first.Describe(in.Info(), in.Reading())
		if err != nil {
			return nil, nil, err
		}
		found, err := cropsOf(ctx, before, in, op)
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
func cropsOf(ctx context.Context, p *recipe.Image, in *raster.Reader, trim string) ([]string, error) {
	if err := machine.CheckAddresses(MemoryOfAll(p)); err != nil {
		return nil, err
	}
	var crops []string
	for range p.Planes {
		crops = append(crops, "crop")
	}
	begun := make(map[int]*kernels.Remains)
	return crops, All(ctx, p, in, func(y int, rows [][]byte) error {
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
	})
}
