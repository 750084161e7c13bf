package ranks_test

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"halorun/internal/platform"
	"halorun/internal/rankstats"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
	"halorun/ranks/meter"
)

// On several hosts, each byte of a compressed OUTPUT is written once. Ranks that can open it
// write their bytes themselves.
func TestRanksWriteTheirParts(t *testing.T) {
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 700, 1800, 3, 1)
	for format, compression := range map[string]string{"tiff": "zstd", "png": "", "jpeg": "", "bmp": ""} {
		job := ranks.Job{Input: ranks.File{Path: in}, Recipe: recipe.Recipe{Format: format, Compression: compression}}
		l := layout{setup: setup{size: 3, head: 3, threads: 2}, block: 1000, hosts: []string{"a", "b", "c", "d"}, lacks: []bool{false, true, false, false}}
		got, writes := runLayout(t, job, l)
		slices.SortFunc(writes, func(a, b write) int { return cmp.Compare(a.From, b.From) })
		written := make([]int, 4)
		for i, w := range writes {
			written[w.member] += int(w.To - w.From)
			if i > 0 && w.From != writes[i-1].To {
				t.Fatalf("%s: %+v follows %+v", format, w, writes[i-1])
			}
		}
		if !bytes.Equal(got, run(t, job, setup{size: 1})) || min(written[0], written[2]) < len(got)/5 || written[1] > 0 {
			t.Errorf("%s: other bytes, or members wrote %v of %d", format, written, len(got))
		}
	}
}

// Many ranks on one host also write their own parts, unless nobody knows whether the disk has room for them.
func TestManyRanksSpareTheHead(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ppm, png := filepath.Join(dir, "in.ppm"), filepath.Join(dir, "in.png")
	testImage(t, ppm, 700, 1800, 3, 1)
	if err := os.WriteFile(png, run(t, ranks.Job{Input: ranks.File{Path: ppm}, Recipe: recipe.Recipe{Format: "png"}}, setup{size: 1}), 0o666); err != nil {
		t.Fatal(err)
	}
	if disk, _ := platform.DiskAt(dir); disk.InMemory || disk.Remote {
		testsample.Skip(t, "temporary files are not on a local disk")
	}
	for _, in := range []string{ppm, png} {
		job := ranks.Job{Input: ranks.File{Path: in}, Recipe: recipe.Recipe{Ops: []string{"sharpen"}, Format: "jpeg"}}
		want := run(t, job, setup{size: 1})
		for folder, joins := range map[string]bool{dir: false, dir + "/missing": true} {
			job.Scratch = folder
			s := setup{size: 6, hosts: 1, reports: make([]*rankstats.Report, 6)}
			if !bytes.Equal(run(t, job, s), want) {
				t.Errorf("%s, scratch %q: other bytes", in, folder)
			}
			if head := s.reports[0]; head.BytesReceived > int64(len(want)/2) != joins || (head.Tiles == 0) != (in == png) {
				t.Errorf("%s, scratch %q: OUTPUT has %d bytes; the head: %+v", in, folder, len(want), head)
			}
		}
	}
}

// A head that alone has the files passes them on as they are, and decodes less than the other ranks.
func TestHeadPassesOnCompressedBytes(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	const width, height = 256, 8192
	ppm := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, ppm, width, height, 3, 1)
	in := inBlocks(t, ppm, blocks{width: 64, height: 64, compression: tiffJPEG})
	job := ranks.Job{Input: ranks.File{Path: in}, Recipe: recipe.Recipe{Ops: []string{"sharpen"}, Format: "jpeg"}}
	s := setup{size: 4, private: true, tileRows: 16, reports: make([]*rankstats.Report, 4)}
	got := run(t, job, s)
	st, err := os.Stat(in)
	if err != nil || !bytes.Equal(got, run(t, job, setup{size: 1})) {
		t.Fatal("other bytes", err)
	}
	// The head's own rows do not travel, but messages about the tiles of the others do.
	head := s.reports[0]
	most := func(file int64) int64 {
		return file - file*head.DecodedPixels/(width*height) + 128*height/int64(s.tileRows)
	}
	travelsOnce := head.BytesSent <= most(st.Size()) && head.BytesReceived <= most(int64(len(got)))
	if !travelsOnce || head.DecodedPixels >= width*height/4 || s.decoded() != width*height {
		t.Errorf("files of %d and %d bytes, %d pixels decoded; the head: %+v", st.Size(), len(got), s.decoded(), head)
	}
}

// Idle ranks take over the rows of a slow one, and no tile is computed twice.
func TestIdleRanksTakeOver(t *testing.T) {
	t.Parallel()
	ppm := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, ppm, 48, 4800, 3, 1)
	in := inBlocks(t, ppm, blocks{width: 16, height: 32})
	for format, op := range map[string]string{"ppm": "blur:size=5", "jpeg": "edges"} {
		job := ranks.Job{Input: ranks.File{Path: in}, Recipe: recipe.Recipe{Ops: []string{op}, Format: format}}
		s := setup{size: 3, tileRows: 16, reports: make([]*rankstats.Report, 3)}
		got := runWorld(t, job, s, func(m int) member {
			return member{host: fmt.Sprint(m), job: func(j ranks.Job) ranks.Job { return j }, probe: meter.Probe{Unit: 256, Gain: 1, At: func(step string, _ int) {
				if m == 1 && step == "compute" {
					time.Sleep(50 * time.Millisecond) // this is the slow host
				}
			}}}
		})
		var all rankstats.Report
		for _, r := range s.reports {
			all.Add(r)
		}
		if !bytes.Equal(got, run(t, job, setup{size: 1})) || s.reports[1].Tiles >= all.Tiles/3 || all.TilesRedone > 0 {
			t.Errorf("%s: other bytes, or the slow rank computed %d tiles: %+v", format, s.reports[1].Tiles, all)
		}
	}
}

// The connections of a job grow with its ranks, not with their square.
func TestOnlyRanksThatTalkConnect(t *testing.T) {
	t.Parallel()
	ppm := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, ppm, 32, 2560, 3, 1)
	job := ranks.Job{Input: ranks.File{Path: inBlocks(t, ppm, blocks{height: 8})}, Recipe: recipe.Recipe{Ops: []string{"blur", "edges"}, Format: "jpeg"}}
	s := setup{size: 40, private: true, ends: new(atomic.Int64)}
	if !bytes.Equal(run(t, job, s), run(t, job, setup{size: 1})) || int(s.ends.Load())/2 > 4*s.size {
		t.Errorf("other bytes, or %d ranks have %d connections", s.size, s.ends.Load()/2)
	}
}

func TestRanksShareLargeStrips(t *testing.T) {
	testsample.Slow(t) // the image has 52 MB
	t.Parallel()
	const width, height = 13000, 4000
	in := blocks{height: 1008}.write(t, make([]byte, width*height), width, height)
	s := setup{size: 2, reports: make([]*rankstats.Report, 2)}
	run(t, ranks.Job{Input: ranks.File{Path: in}, Recipe: recipe.Recipe{Ops: []string{"invert"}, Format: "jpeg"}}, s)
	if s.decoded() != width*height || s.reports[1].DecodedPixels < width*height/3 {
		t.Errorf("%d pixels were decoded, %d by the second rank", s.decoded(), s.reports[1].DecodedPixels)
	}
}
