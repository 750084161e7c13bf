package raster

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"halorun/internal/raster/mosaic"
)

func TestVRTsThatMultiplyAreRefused(t *testing.T) {
	t.Parallel()
	from := func(name, more string, from, at, size int) string {
		return fmt.Sprintf(`<SimpleSource><SourceFilename relativeToVRT="1">%s</SourceFilename>%s<SrcRect xOff="0" yOff="0" xSize="%d" ySize="100"/>`+
			`<DstRect xOff="%d" yOff="0" xSize="%d" ySize="100"/></SimpleSource>`, name, more, from, at, size)
	}
	const copies, side = 10, 100
	for name, c := range map[string]struct {
		levels, growth int
		layer          func(inner string, i, width int) string
		refused        bool
	}{
		"piled":   {7, 1, func(inner string, _, w int) string { return from(inner, "", w, 0, w) }, true},
		"shallow": {3, 1, func(inner string, _, w int) string { return from(inner, "", w, 0, w) }, false},
		"shrunk":  {7, 1, func(inner string, i, w int) string { return from(inner, "", w, i*w/copies, w/copies) }, true},
		"tiled":   {5, copies, func(inner string, i, w int) string { return from(inner, "", w, i*w, w) }, false},
		"respelt": {7, 1, func(inner string, i, w int) string { return from(strings.Repeat("./", i)+inner, "", w, 0, w) }, true},
		"hidden": {7, 1, func(inner string, _, w int) string {
			return from(inner, `<SourceProperties RasterXSize="100" RasterYSize="100"/>`, w, 0, w)
		}, false},
	} {
		s, inner, width := &linkedFiles{files: map[string][]byte{}}, "source.tif", side
		for level := range c.levels {
			text := fmt.Sprintf(`<VRTDataset rasterXSize="%d" rasterYSize="100"><VRTRasterBand dataType="Byte" band="1">`, width*c.growth)
			for i := range copies {
				text += c.layer(inner, i, width)
			}
			inner, width = fmt.Sprint(level, ".vrt"), width*c.growth
			for dots := range copies * c.levels {
				s.files[strings.Repeat("./", dots)+inner] = []byte(text + "</VRTRasterBand></VRTDataset>")
			}
		}
		if _, err := ScopeOf(s.root(inner)); c.refused && !errors.Is(err, mosaic.ErrMultiplies) || !c.refused && err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
