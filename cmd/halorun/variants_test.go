package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// The law of readers for HEIC and AVIF, which need halorun-codec. The tests of that program check the pixels of these
// files. Package ranks has the law for all other formats.
func TestRanksAndCropsOfHEIF(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	for _, name := range strings.Fields(`plain.heic alpha.heic alphatiles.heic tiles.heic deep.heic grey.heic halfchroma.heic
		limited.heic turned.heic plain.avif alpha.avif deep.avif grain.avif multiplied.avif turned.avif`) {
		dir := t.TempDir()
		convert := func(flags, in, out string, ops ...string) []byte {
			cmd := exec.Command(harness.Built(t), slices.Concat(strings.Fields("convert --overwrite "+flags), []string{in, out}, ops)...)
			cmd.Dir = dir
			if said, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v: %v: %s", cmd.Args, err, said)
			}
			result, _ := os.ReadFile(filepath.Join(dir, out))
			return result
		}

		const alone, ranks, crop = "-n 1 --threads 1", "-n 3 --tile-rows 5", "crop:21x11+9+17"
		in := filepath.Join(harness.Root, "cmd/halorun-codec/testdata", name)
		whole := convert(alone, in, "whole.pam")
		if !bytes.Equal(convert(ranks, in, "got.pam"), whole) {
			t.Errorf("%s: three ranks read other samples", name)
		}
		if !bytes.Equal(convert(ranks, in, "got.pam", crop), convert(alone, "whole.pam", "want.pam", crop)) {
			t.Errorf("%s: a crop has other samples", name)
		}
	}
}
