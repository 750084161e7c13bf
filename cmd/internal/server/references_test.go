package server

import (
	"fmt"
	"strings"
	"testing"
)

// No route follows the references of an upload, although they lead to an image.
func TestReferencesAreNotFollowed(t *testing.T) {
	t.Parallel()
	dir, index := scenes(t)
	s := searching(t, index, nil)
	for _, in := range []struct{ name, title, content string }{
		{"a.vrt", "VRT", fmt.Sprintf(`<VRTDataset rasterXSize="8" rasterYSize="8"><VRTRasterBand dataType="Byte" band="1"><SimpleSource>
			<SourceFilename relativeToVRT="0">%s/1.ppm</SourceFilename><SourceBand>1</SourceBand></SimpleSource></VRTRasterBand></VRTDataset>`, dir)},
		{"a.dzi", "Deep Zoom", `<Image xmlns="http://schemas.microsoft.com/deepzoom/2008" Format="png" Overlap="0" TileSize="8"><Size Width="8" Height="8"/></Image>`},
		{".zarray", "Zarr", `{"zarr_format": 2, "shape": [8, 8], "chunks": [4, 4], "dtype": "|u1", "compressor": null, "fill_value": 0, "order": "C", "filters": null}`},
	} {
		b := []byte(in.content)
		id := s.upload(in.name, b, len(b))
		for _, path := range []string{"/v1/convert?op=invert", "/v1/convert?page=all&format=tiff", "/v1/find"} {
			s.do("POST", path, b).want(t, 422, in.title)
		}
		for path, body := range map[string][]byte{"/v1/jobs": b, "/v1/jobs?upload=" + id: nil} {
			var j jobView
			s.do("POST", path, body).want(t, 202).json(t, &j)
			if p := s.waitFor(j.ID).Images[0]; !strings.Contains(p.Error, in.title) {
				t.Errorf("%s: %+v", path, p)
			}
		}
		for _, view := range []string{"thumbnail", "size", "preview"} {
			s.do("GET", "/v1/uploads/"+id+"/"+view, nil).want(t, 422, in.title)
		}
	}
}
