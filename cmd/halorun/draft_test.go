package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
)

// With the default checkpoints, a compressed file is continued in its draft, up to the first
// damage.
func TestResumeFromDraft(t *testing.T) {
	t.Parallel()
	const width, height, tileRows = 256, 8192, 16
	image := harness.Image(width, height, 3)
	want := harness.ResultOf(t, image, "jpg", "invert")
	for name, damaged := range map[string]bool{"whole": false, "damaged": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFaultyJob(t, "jpg")
			f.in, f.want = f.dir+"/in.ppm", want
			if err := os.WriteFile(f.in, image, 0o666); err != nil {
				t.Fatal(err)
			}
			args := []string{"run", "--resume", "--report", "r.json", "--checkpoint-dir", f.ledger(), "--tile-rows", fmt.Sprint(tileRows), f.in, f.out, "invert"}

			// The pauses of 160 tiles last beyond the first seconds, which get no checkpoint.
			f.command(append(args, "-n", "1", "--max-restarts", "0", "--inject", "slow:at=compute", "--inject", "kill:at=compute,tile=160")...)
			drafts := harness.Temporaries(t, f.dir)
			if len(drafts) != 1 {
				t.Fatalf("drafts %q: %s", drafts, f.stderr)
			}
			least, most := int64(140), int64(160)
			if damaged {
				draft, err := os.ReadFile(drafts[0])
				draft[len(draft)/2]++
				if err := errors.Join(err, os.WriteFile(drafts[0], append(draft, want...), 0o666)); err != nil {
					t.Fatal(err)
				}
				least, most = 60, 100
			}

			status, r := f.command(append(args, "-n", "3")...)
			f.mustBeDone(status)
			kept := int64(height / tileRows)
			for _, rank := range r.Ranks {
				kept -= rank.Tiles
			}
			if kept < least || kept > most {
				t.Errorf("%d tiles were kept, want %d to %d", kept, least, most)
			}
		})
	}
}

// The files in the draft of a Zarr are its checkpoint. Those that are lost or damaged are computed
// again.
func TestResumeFromFolderDraft(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "jpg")
	f.out = f.dir + "/out.zarr"
	f.in = f.dir + "/in.ppm"
	image := harness.Image(32, 1024, 3)
	clear(image[len(image)-32*32*3:])
	if err := os.WriteFile(f.in, image, 0o666); err != nil {
		t.Fatal(err)
	}
	job := func(words ...string) []string {
		flags := strings.Fields("run --resume --report r.json --format ome-zarr-0.4 --block 32 --tile-rows 32")
		return slices.Concat(flags, []string{"--checkpoint-dir", f.ledger(), f.in}, words, []string{"exec:command=cat,block=32"})
	}
	f.command(job("want.zarr", "-n", "1")...)
	f.command(job(f.out, "-n", "1", "--max-restarts", "0", "--inject", "kill:at=compute,tile=24")...)

	chunks, _ := filepath.Glob(f.dir + "/.*/0/0/[37]/0")
	if len(chunks) != 2 {
		t.Fatalf("the draft has the chunks %q: %s", chunks, f.stderr)
	}
	if err := errors.Join(os.Remove(chunks[0]), os.WriteFile(chunks[1], make([]byte, 4096), 0o666)); err != nil {
		t.Fatal(err)
	}
	// A model has found something in the last chunk, and will not again.
	if err := os.CopyFS(filepath.Join(chunks[1], "../../31"), os.DirFS(filepath.Dir(chunks[1]))); err != nil {
		t.Fatal(err)
	}

	status, r := f.command(job(f.out, "-n", "3")...)
	_ = os.Remove(f.out + "/0/0/31") // an empty folder may stay
	if diff, err := exec.Command("diff", "-r", f.dir+"/want.zarr", f.out).CombinedOutput(); status != 0 || err != nil {
		t.Fatalf("status %d: %s%s", status, f.stderr, diff)
	}
	var computed int64
	for _, rank := range r.Ranks {
		computed += rank.Tiles
	}
	if computed >= 32 {
		t.Errorf("all %d tiles were computed again", computed)
	}
}
