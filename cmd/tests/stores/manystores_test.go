//go:build services

package stores

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/storage/cloud/cloudtest"
	"halorun/internal/storage/web/webtest"
	"halorun/job"
)

// TestServiceUpdate converts a prefix through a proxy with faults, and then only what has changed.
func TestServiceUpdate(t *testing.T) {
	t.Parallel()
	cloudtest.Each(t, func(t *testing.T, s *cloudtest.Store) {
		images := map[string][]byte{"large.ppm": harness.Image(300, 200, 3), "a b+%20/ü.ppm": harness.Image(9, 9, 3), "[1]*.ppm": harness.Image(8, 9, 3)}
		for i := range 4 {
			images[fmt.Sprint(i, ".ppm")] = harness.Image(20+i, 20, 3)
		}
		for name, content := range images {
			s.Put("in/"+name, content)
		}
		update := func(proxy *webtest.Server, done int) {
			t.Helper()
			path := filepath.Join(t.TempDir(), "report.json")
			err := badDay{t, s}.run(s.Behind(proxy).Env(), "--update", "--split-pixels", "10000", "--report", path, s.Address("in"), s.Address("out/"), "invert")
			var report job.Report
			if b, _ := os.ReadFile(path); err != nil || json.Unmarshal(b, &report) != nil || *report.Images != (job.ImagesReport{Done: done, Resumed: len(images) - done}) {
				t.Fatalf("%v: %+v, want %d done", err, report.Images, done)
			}
			for name, content := range images {
				if !bytes.Equal(s.Get("out/"+name), inverted(content)) {
					t.Errorf("%s is wrong", name)
				}
			}
		}
		update(&webtest.Server{Seed: 1, Rate: 0.05}, len(images))

		quiet := new(webtest.Server)
		update(quiet, 0)
		if i := slices.IndexFunc(quiet.Log(), func(r webtest.Request) bool { return strings.HasSuffix(r.Path, ".ppm") }); i >= 0 {
			t.Errorf("nothing has changed, but there is the request %+v", quiet.Log()[i])
		}

		images["1.ppm"] = inverted(images["1.ppm"]) // of the same size
		s.Put("in/1.ppm", images["1.ppm"])
		s.Put("out/2.ppm", images["2.ppm"])
		s.Remove("out/3.ppm")
		update(new(webtest.Server), 3)
	})
}
