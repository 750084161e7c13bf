package main

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
)

// TestServeTellsOfSamples checks that what the ranks find in the samples reaches the client.
func TestServeTellsOfSamples(t *testing.T) {
	t.Parallel()
	s := harness.Serve(t, t.TempDir(), "-n", "1")
	for op, noticed := range map[string]bool{"calc:expr=1000-b1&op=colormap": true, "calc:expr=b1/255&op=colormap": false} {
		answer, err := http.Post(strings.TrimSuffix(s.URL, "/")+"/v1/convert?op="+op, "image/x-portable-pixmap", bytes.NewReader(harness.NoisyImage(8, 8, 1)))
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if notices := answer.Header.Get("Halorun-Notices"); answer.StatusCode != http.StatusOK || strings.Contains(notices, "autocontrast") != noticed {
			t.Errorf("%s: %s, notices %s", op, answer.Status, notices)
		}
	}
}
