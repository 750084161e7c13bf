package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// The law of readers for HEIC and AVIF, which need halorun-codec. The tests of that program check
// the pixels of these files. Package ranks has the law for all other formats.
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
			result, err := os.ReadFile(filepath.Join(dir, out))
			if err != nil {
				t.Fatal(err)
			}
			return result
		}

		const alone, ranks = "-n 1 --threads 1", "-n 3 --tile-rows 5"
		in := filepath.Join(harness.Root, "cmd/halorun-codec/testdata", name)
		whole := convert(alone, in, "whole.pam")
		if !bytes.Equal(convert(ranks, in, "got.pam"), whole) {
			t.Errorf("%s: three ranks read other samples", name)
		}

		var width, height int
		if _, err := fmt.Sscanf(string(whole), "P7\nWIDTH %d\nHEIGHT %d", &width, &height); err != nil {
			t.Fatal(err)
		}
		crop := fmt.Sprintf("crop:%dx%d+%d+%d", width/2, height/3, width/3, height/2)
		if !bytes.Equal(convert(ranks, in, "got.pam", crop), convert(alone, "whole.pam", "want.pam", crop)) {
			t.Errorf("%s: a crop has other samples", name)
		}
	}
}
