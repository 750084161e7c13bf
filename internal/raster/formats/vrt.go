package formats

import (
	"cmp"
	"io"

	"halorun/internal/codec/vrt"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/mosaic"
	"halorun/internal/raster/source"
	"halorun/kernels/dtype"
)

var _ = raster.Register(raster.Format{
	Name: "vrt", Title: "VRT", Others: []string{"vrt"}, Order: 38,
	Reads: raster.Decoding{
		Code:  raster.Code{Codec: "halorun/vrt", Doc: "GDAL's mosaics and stacks of bands, as gdalbuildvrt writes them, with nearest, bilinear, cubic or average resampling"},
		Bands: true, Scale: true, Becomes: "tiff", Recognise: vrt.Is, Parse: parseVRT, Explains: true,
		Refers: raster.Linking{Scope: vrtScope, Listed: listedVRTs},
	},
})

// parseVRT reads the XML. It opens no source.
func parseVRT(src *io.SectionReader, o raster.Options) (*source.Header, error) {
	d, err := vrt.Parse(src, src.Size())
	if err != nil {
		return nil, err
	}
	h := mosaic.Describe(d, vrtMembers{}, o.Request, o.Mosaic)
	h.Notices.Add(surprisesOf(d)...)
	return h, nil
}

// vrtMembers implements mosaic.Formats.
type vrtMembers struct{ raster.Members }

func (vrtMembers) HasChunks(name string) bool { return raster.ByExtension(name).Name == "tiff" }

// surprisesOf returns notices about the layers whose samples can differ from GDAL's, or from what users expect.
// It opens no source.
func surprisesOf(d *vrt.Dataset) (notices notice.List) {
	const halves = 1.5 // GDAL reads a copy of half the size only for greater reductions
	var inner, shrunk, mixed *vrt.Layer
	for _, l := range d.Layers {
		if d.MixesNodata(l) {
			mixed = cmp.Or(mixed, l)
		}
		switch format := raster.ByExtension(l.File.Name).Name; {
		case l.Area.Empty():
		case format == "vrt" && !d.LinesUp(l):
			inner = cmp.Or(inner, l)
		case l.Resampling != "":
		case format == "tiff" && d.Type == dtype.Uint8 && d.Bands[0].Palette == nil && d.Reduction(l) > halves:
			shrunk = cmp.Or(shrunk, l)
		}
	}
	if inner != nil {
		notices.Add(notice.Of("the pixels of the inner VRT %.200s do not line up with the mosaic's, so GDAL may give other samples", inner.File.Name).
			Advise("one VRT of all files avoids that"))
	}
	if shrunk != nil {
		notices.Add(notice.Of("sources such as %.200s shrink: if they have JPEG compression and no overviews, GDAL gives smoother samples", shrunk.File.Name).
			Advise("gdaladdo makes both agree"))
	}
	if mixed != nil {
		notices.Add(notice.Of("as in GDAL, the average of %.200s includes its nodata samples", mixed.File.Name).
			Advise("to leave them out, change SimpleSource or AveragedSource to ComplexSource in the VRT"))
	}
	return notices
}
