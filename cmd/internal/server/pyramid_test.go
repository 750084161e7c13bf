package server

import (
	"bytes"
	"testing"
)

// Results in blocks have the bytes of 'halorun run', and previews. Formats of many files are refused.
func TestResultsInBlocks(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	in := testImage(t, 1)
	id := s.upload("a.png", in, len(in))
	for format, name := range map[string]string{"cog": "picture.tif", "ome-tiff": "picture.ome.tif"} {
		a := s.do("POST", "/v1/convert?format="+format, in).want(t, 200)
		if !bytes.Equal(a.body, expectedResult(t, in, format)) || a.Header.Get("Content-Disposition") != "attachment; filename="+name {
			t.Errorf("%s: %d bytes, %v", format, len(a.body), a.Header)
		}
	}
	for _, query := range []string{"format=cog", "block=16&pyramid=true&pyramid-filter=mode", "format=cog&compression=jpeg"} {
		s.do("POST", "/v1/convert?"+query, in).want(t, 200)
		s.do("GET", "/v1/uploads/"+id+"/preview?"+query, nil).want(t, 200)
	}
	for query, fact := range map[string]string{
		"format=dzi": "Deep Zoom", "format=ome-zarr": "Zarr", "format=zarr": "Zarr", "format=png&pyramid=true": "pyramid", "pyramid-filter=mode": "pyramid-filter", "block=7": "block",
	} {
		s.do("POST", "/v1/convert?"+query, in).want(t, 400, fact)
	}
}
