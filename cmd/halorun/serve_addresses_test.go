package main

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/storage/web/webtest"
)

// TestServeOpensNoAddress names a server of the test wherever a request can name something.
func TestServeOpensNoAddress(t *testing.T) {
	t.Parallel()
	bait := &webtest.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(harness.NoisyImage(8, 8, 1)) })}
	origin := bait.Start(t)
	s := harness.NewServer(t, t.TempDir(), "-n", "1")
	s.Cmd.Env = append(s.Cmd.Environ(), "AWS_ENDPOINT_URL="+origin, "AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=key")
	s.Await()
	for _, address := range []string{origin + "/a.ppm", "/vsicurl/" + origin + "/a.ppm", "s3://bucket/a.ppm"} {
		vrt := fmt.Sprintf(`<VRTDataset rasterXSize="8" rasterYSize="8"><VRTRasterBand dataType="Byte" band="1"><SimpleSource>`+
			`<SourceFilename>%s</SourceFilename><SourceBand>1</SourceBand></SimpleSource></VRTRasterBand></VRTDataset>`, address)
		requests := map[string]string{"&op=invert": vrt, "&op=gray": address, "&op=blur": "@" + address}
		for _, parameter := range []string{"name", "url", "input", "upload", "op"} {
			requests["&"+parameter+"="+url.QueryEscape(address)] = ""
		}
		for query, body := range requests {
			if status, b, err := s.Ask("POST", "/v1/convert?format=png"+query, []byte(body)); err != nil || status/100 != 4 {
				t.Errorf("%s with %q: status %d, %v: %s", query, body, status, err, b)
			}
		}
	}
	s.End()
	if len(bait.Log()) > 0 {
		t.Errorf("the server has sent %+v", bait.Log())
	}
}
