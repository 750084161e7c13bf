package recipe

import (
	"fmt"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

func TestSwappedImageAndLabels(t *testing.T) {
	for _, c := range []struct {
		image  raster.Info
		labels kernels.Partner
		hint   bool
	}{
		{raster.Info{Image: metadata.Image{Channels: 1, Type: dtype.Uint16}}, kernels.Partner{Bands: 3}, true},
		{raster.Info{Image: metadata.Image{Channels: 3}}, kernels.Partner{Bands: 3}, false},
		{raster.Info{Image: metadata.Image{Channels: 1, Classes: true}}, kernels.Partner{Bands: 1}, true},
		{raster.Info{Image: metadata.Image{Channels: 1, Classes: true}}, kernels.Partner{Bands: 1, Labels: true}, false},
		{raster.Info{Image: metadata.Image{Channels: 1, Type: dtype.Uint32}}, kernels.Partner{Bands: 1, Pixel: kernels.Pixel{Type: dtype.Uint16}}, true},
		{raster.Info{Image: metadata.Image{Channels: 1, Type: dtype.Uint16}}, kernels.Partner{Bands: 1, Pixel: kernels.Pixel{Type: dtype.Uint32}}, false},
	} {
		in := c.image
		in.Width, in.Height, in.Format, in.With = 60, 50, "tiff", kernels.Partners{c.labels}
		p, err := Request{Recipe: Recipe{Format: raster.NoImage}, Table: true}.Describe(in, raster.Reading{})
		said := fmt.Sprint(err)
		if err == nil {
			said = fmt.Sprint(p.Input.Notices)
		}
		if strings.Contains(said, "swap") != c.hint || (err == nil) != (c.labels.Bands == 1) {
			t.Errorf("%d of %v under %+v: %s", in.Channels, in.Type, c.labels, said)
		}
	}
}
