package raster

import (
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/kernels/dtype"
)

func TestAutoScaleSpansTheValidSamplesOfAllPlanes(t *testing.T) {
	floats := func(samples string) tinyFile { return tinyTIFF{samples: samples, kind: dtype.Float32} }
	checkReadings(t, tinyFiles{
		"a.tif":      tinyTIFF{samples: "10 10 61 61 20 9", nodata: "9"},
		"z.nii":      tinyScan{samples: "10 10 20 | 20 61 61"},
		"deep.zarr":  tinyZarr{samples: "10 10 20 | 20 61 61", deep: true},
		"bands.tif":  tinyTIFF{samples: "10,61 10,61"},
		"rare.tif":   tinyTIFF{samples: strings.Repeat("5 ", 400) + "8"},
		"flat.tif":   tinyTIFF{samples: "5 5"},
		"close.tif":  floats("16777000 16777000 16777002 16777002"),
		"void.tif":   floats("nan nan"),
		"types.zarr": tinySeries{{samples: "1 2"}, {samples: "3 4", kind: dtype.Int16}},
		"colour.tif": tinyTIFF{samples: "0", palette: metadata.Palette{metadata.Opaque([3]byte{1, 2, 3})}},
	}, []readingCase{
		{of: "scale=auto a.tif", want: "1 1 255 255 50 _", notices: "0 1; scale=auto 10,61", faults: true},
		{of: "scale=auto z.nii", want: "0 0 50 | 50 255 255", notices: "scale=auto 10,61", faults: true},
		{of: "scale=auto deep.zarr", want: "0 0 50 | 50 255 255", notices: "scale=auto 10,61", faults: true},
		{of: "scale=auto bands.tif", want: "0,255 0,255", notices: "10,61 each-band=true"},
		{of: "scale=auto rare.tif", want: strings.Repeat("0 ", 400) + "255", notices: "5,8"},
		{of: "scale=auto flat.tif", want: "0 0", notices: "5,6"},
		{of: "scale=auto close.tif", want: "0 0 255 255", notices: "scale=auto", states: "range=1.6777e+07,1.6777002e+07"},
		{of: "scale=auto void.tif", want: "0 0", notices: "0,1"},
		{of: "scale=auto types.zarr", refused: "scale 1 2 MIN,MAX"},
		{of: "scale=auto colour.tif", refused: "scale bands=1"},
	})
}
