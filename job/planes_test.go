package job

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/rowset"
	"halorun/internal/testutil/testfacts"
	"halorun/launcher/roster"
	"halorun/ranks"
	"halorun/ranks/folder"
)

func TestFailedPlanes(t *testing.T) {
	in := &raster.StackInfo{Arrangement: &raster.Arrangement{Count: 6, Chosen: []int{10, 11, 12, 13, 14, 15}, Layer: []int{0, 0, 1, 2, 1, 2}}}
	for message, want := range map[string]rowset.Set{
		"a.zarr: page 11: python failed":            {{Lo: 0, Hi: 1}},
		"a.zarr: pages 11 to 12: damaged Zarr":      {{Lo: 0, Hi: 2}},
		"a.zarr: pages 13, 15: damaged Zarr":        {{Lo: 2, Hi: 3}, {Lo: 4, Hi: 5}},
		"a.zarr: pages 11 and 12 differ: in a way":  nil,
		"a.zarr: page 10: before this range":        nil,
		"a.zarr: page 17: not a page of this range": nil,
	} {
		if got := failedPlanes(in, errors.New(message)); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", message, got, want)
		}
	}
}

// The log has the planes that are done, were resumed or have failed, and no others.
func TestPlanesOfAFailedStack(t *testing.T) {
	s := newImageSite(t)
	s.write("in.zarr/.zarray", `{"zarr_format":2,"shape":[4,2,2],"chunks":[1,2,2],
		"dtype":"|u1","compressor":null,"fill_value":0,"order":"C"}`)
	s.write("in.zarr/.zattrs", `{"_ARRAY_DIMENSIONS":["z","y","x"]}`)
	s.Input, s.Output, s.ImagesLog = s.path("in.zarr"), s.path("out.tif"), s.path("log.jsonl")
	report, _ := s.attempt(func(_ context.Context, j *imageJob) error {
		j.report.processes = []process{{Result: ranks.Result{Resumed: rowset.Set{rowset.One(0)}, Finished: rowset.Set{{Lo: 0, Hi: 2}}}}}
		return &roster.RankFailed{Status: StatusFailed, UserCode: true, Message: "page 3: python failed"}
	})
	if got := report.Images; got == nil || got.Resumed != 1 || got.Done != 1 || got.Failed != 1 {
		t.Errorf("the report has %+v", got)
	}
	lines := strings.Split(strings.TrimSpace(s.read("log.jsonl")), "\n")
	if !testfacts.StateEach(lines, `"resumed"`, `"done"`, `"failed" "`+folder.CodeFailed+`"`) {
		t.Errorf("the log has %q", lines)
	}

	s.ImagesLog = s.path("none/log.jsonl")
	if _, err := s.attempt(failHalfDone); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a folder for the log: %v", err)
	}
}

// A stack keeps its depth, so the operations in its report must not have the defaults for 8 bits.
func TestReportedOpsOfAStackGiveItsResult(t *testing.T) {
	s := newImageSite(t)
	s.write("in.zarr/.zarray", `{"zarr_format":2,"shape":[2,1,2],"chunks":[2,1,2],
		"dtype":"<u2","compressor":null,"fill_value":0,"order":"C"}`)
	s.write("in.zarr/.zattrs", `{"_ARRAY_DIMENSIONS":["z","y","x"]}`)
	s.write("in.zarr/0.0.0", "\x00\x01\x00\xf0\x10\x00\x00\x70")
	s.Input, s.Output, s.Ops, s.Read.Planes = s.path("in.zarr"), s.path("first.tif"), []string{"threshold"}, raster.MainPlanes
	s.Ops, s.Output = s.finish().Ops, s.path("second.tif")
	s.finish()
	if s.read("first.tif") != s.read("second.tif") {
		t.Errorf("%q give another result", s.Ops)
	}
}
