package recipe

import (
	"context"
	"slices"
	"strconv"

	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/kernels"
)

// Trim puts a crop in the place of each trim, or sets Crops for a stack. The size of a result must be known
// before ranks can share the work, so this reads the input once for each trim and computes the
// operations before it.
func (r *Recipe) Trim(ctx context.Context, in *raster.Reader) (notices notice.List, err error) {
	var crops [][]string
	for i, op := range r.Ops {
		if kernels.NewRemains(op) == nil {
			continue
		}
		before, err := r.part(r.Ops[:i], crops, in).Describe(in.Info(), in.Reading())
		if err != nil {
			return nil, err
		}
		found, err := before.crops(ctx, in, op)
		if err != nil {
			return nil, err
		}
		crops = append(crops, make([][]string, len(found)-len(crops))...)
		for plane, crop := range found {
			crops[plane] = append(crops[plane], crop)
		}
		if slices.Contains(found, "crop") {
			notices.Addf("the whole image is like its top left pixel, so nothing was trimmed")
		}
	}
	if in.Stack() != nil {
		r.Crops = crops
	} else if crops != nil {
		r.Ops = withCrops(r.Ops, crops[0])
	}
	return notices, nil
}

// crops returns for each plane of the result the crop that a trim makes of it.
func (p *Picture) crops(ctx context.Context, in *raster.Reader, trim string) ([]string, error) {
	if err := machine.CheckAddresses(p.AloneMemory()); err != nil {
		return nil, err
	}
	crops, begun := make([]string, 1), make(map[int]*kernels.Remains)
	if p.Stack != nil {
		crops = make([]string, p.Stack.Input.Count)
	}
	return crops, p.Alone(ctx, in, func(y int, rows [][]byte) error {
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
			crops[plane] = "crop"
			if crop, ok := begun[plane].Crop(); ok {
				crops[plane] = crop
			}
			delete(begun, plane)
		}
		return nil
	}, nil)
}

// withCrops returns the operations in which each trim is the next of crops, as far as there are any.
func withCrops(ops, crops []string) []string {
	ops = slices.Clone(ops)
	for i, op := range ops {
		if len(crops) > 0 && kernels.NewRemains(op) != nil {
			ops[i], crops = crops[0], crops[1:]
		}
	}
	return ops
}

// describeWithPartners describes the result of the first operations of a chain, whose rows keep the partners.
func (r Recipe) describeWithPartners(ops []string, in *raster.Reader) (*Picture, error) {
	q := r.part(ops, nil, in)
	q.passOn = true
	return q.Describe(in.Info(), in.Reading())
}

// part returns the Request for the first operations of a chain. crops are those of each plane, or nil.
func (r Recipe) part(ops []string, crops [][]string, in *raster.Reader) Request {
	chain := r.Chain()
	holes := r.holes(in.Info(), chain)
	// TIFF holds all samples. Without metadata, added colours are those of sRGB.
	r = Recipe{Ops: ops, Format: "tiff", Read: raster.Options{Strip: true}, Crops: crops, KeepAll: strconv.FormatBool(r.keepsAll(chain))}
	if in.Stack() == nil && crops != nil {
		r.Ops = withCrops(ops, crops[0])
	}
	return Request{Recipe: r, ofWhole: holes}
}
