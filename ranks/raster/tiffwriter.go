package raster

import "halorun/internal/codec/tiff"

// tiff returns the picture's description for package tiff.
func (o Output) tiff() tiff.Output {
	t := tiff.Output{
		Width: o.Width, Height: o.Height, Channels: o.Channels, Type: o.Type, Alpha: o.Alpha, Palette: o.Palette,
		Compression: tiff.None, Predictor: o.Predictor, Meta: o.Meta,
	}
	if o.Masked {
		t.Masked = o.Nodata
	}
	if !o.Masked || o.Tagged {
		t.Meta = t.Meta.WithNoData(o.Nodata)
	}
	if o.Compression != "" {
		t.Compression, t.Level = tiff.Compression(o.Compression), o.Level
	}
	return t
}

func tiffHeader(o Output) ([]byte, bool) {
	t := o.tiff()
	if t.Compression != tiff.None || t.Masked != "" {
		return nil, false
	}
	header, _ := t.Layout()
	return header, true
}

func tiffJoiner(o Output, e Encoder, to destination) joiner {
	return anyOrder(o, to, func(f placer) joiner { return e.(*tiff.Encoder).NewWriter(f) })
}
