package recipe

import (
	"cmp"
	"math"
	"slices"

	"halorun/internal/colour"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// canvas describes an image for the operations.
func (r Recipe) canvas(in raster.Info, chain kernels.Chain) kernels.Canvas {
	f := raster.Named(r.Format)
	// Programs that read arrays rely on their shape.
	c := kernels.Canvas{Colours: in.Channels, In: in.Space, KeepsGrey: f.Writes.Channels == 1 || f.Data && f.Writes.Channels == 0}
	c.Pixel = kernels.Pixel{Type: in.Type, Alpha: in.Alpha, Nodata: in.Nodata}
	c.Measurements, c.Labels, c.Names = in.Kind == metadata.Measurements, in.Kind == metadata.Labels, in.Names()
	c.Lossy, c.LikeLabels = in.HasNoClasses(), in.LikeLabels
	c.AlphaHides = in.Mask == metadata.MaskIsAlpha || r.Read.Nodata == raster.NodataAlpha
	c.With, c.World = in.With, in.World(chain.Units())
	c.NoMissing, c.Mask.HasNodata = r.Read.Nodata == raster.NodataNone, in.Nodata != ""
	c.Mask.Zero, c.Mask.Step = storedZero(in)
	c.Behind = r.Read.Background
	if in.Narrowed {
		c.Names = in.AllNames
	}
	if in.Alpha {
		c.Colours--
		if slices.Contains(r.flattensLast(chain), in.Type) {
			c.Background = cmp.Or(r.Read.Background, &colour.White)
		}
	}
	if r.Read.KeepsProfile() {
		c.Out = in.Space.Within(f.Writes.Meta)
		c.Out.AdobeRGB = c.Out.AdobeRGB && !r.Read.Strip // EXIF names it
	}
	return c
}

// storedZero returns the sample that stands for a real 0, and how far others may lie from it. step is 0 if only 0 does.
func storedZero(in raster.Info) (zero, step float64) {
	if band := in.FirstBand(); band.Offset != 0 {
		return band.Zero(), 1
	} else if band := in.FileBand(0); in.Unscaled && band.Offset != 0 && math.Abs(band.Scale) < 0.01 {
		return 0, math.Abs(band.Scale)
	}
	return 0, 0
}

// flattensLast returns the types of samples for which the background replaces alpha after the
// operations instead of before them, because they add transparent pixels or a canvas that shows
// through. It returns nil if the options do not ask for that.
func (r Recipe) flattensLast(chain kernels.Chain) []dtype.Type {
	onCanvas := slices.ContainsFunc(chain, fillsCanvas)
	needsAlpha := func(t dtype.Type) bool { return onCanvas || chain.AddsTransparencyTo(t) }

	byOptions := r.Read.Alpha == raster.AlphaKeep && r.Read.Background != nil
	asked := onCanvas || byOptions || (r.laysOnWhite(chain) && needsAlpha(dtype.Uint8))
	if !asked || r.Format == "" || raster.HoldsAlpha(r.alphaFormat()) {
		return nil
	}
	return slices.DeleteFunc(dtype.All(), func(t dtype.Type) bool { return !needsAlpha(t) })
}

// restoresAlpha reports whether the pixels that option nodata=alpha has made missing become transparent
// again, because OUTPUT has no other way to mark them.
func (q Request) restoresAlpha(in raster.Info) bool {
	out := raster.Named(q.alphaFormat()).Writes
	wanted := q.Read.Nodata == raster.NodataAlpha && q.Read.Background == nil && q.Read.Alpha != raster.AlphaDrop
	return wanted && out.Alpha && !out.AnyBands && in.Palette == nil && !q.stacked
}

// noteColours adds the notices and corrections for added colours and for alpha.
func (p *Image) noteColours(adapted kernels.Adaptation) {
	notices := &p.Input.Notices
	out := raster.Named(p.Output.Format)
	if adapted.Coloured != "" {
		p.addCorrection("colours on grey")
		if p.Output.Channels >= 3 {
			notices.Add(notice.Of("the grey image became RGB for the colours of %s", adapted.Coloured).
				Advise("end the chain with gray to keep one channel"))
		}
	}
	if adapted.Greyed != "" {
		notices.Addf("the colours of %s became grey: a grey image keeps one channel in %s", adapted.Greyed, out.Title)
	}
	if adapted.Converted {
		p.addCorrection("profile of overlay")
	}
	if adapted.Unconverted {
		notices.Addf("the colours of overlay were not converted: its profile or the image's is damaged or unsupported")
	}
	if p.Input.Alpha && !p.Output.Alpha {
		p.addCorrection("background of added pixels")
	}
	if p.Output.Alpha && out.Writes.OneBitAlpha {
		p.addCorrection("transparency of " + out.Title)
		if p.Input.Format != out.Name {
			notices.Addf("%s has no partial transparency: pixels with alpha below 128 became transparent, all others opaque", out.Title)
		}
	}
}
