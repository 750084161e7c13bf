package main

import (
	"errors"
	"fmt"
	"os"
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
