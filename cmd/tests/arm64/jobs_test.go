// Package arm64 runs whole jobs with the programs for arm64, under qemu.
package arm64

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/readable"
	"halorun/internal/testutil/testsample"
)

func TestMain(m *testing.M) { harness.Run(m) }

// emulated returns a halorun for arm64. qemu does not follow it into its children, so the two
// programs beside it are scripts that start qemu again.
func emulated(t *testing.T) string {
	testsample.Need(t, "qemu-aarch64")
	built := os.Getenv("HALORUN_TEST_ARM64_PROGRAM")
	if built == "" {
		testsample.Missing(t, "the programs of 'make test-arm64'")
	}
	rank, err := os.ReadFile(built + "-rank")
	if err != nil {
		t.Fatal(err)
	}
	mark := rank[bytes.LastIndex(rank, []byte("halorun build ")):]

	program := filepath.Join(t.TempDir(), "halorun")
	harness.ShareProgram(t, built, program)
	for _, suffix := range []string{"-rank", "-codec"} {
		script := fmt.Appendf(nil, "#!/bin/sh\nexec qemu-aarch64 %s \"$@\"\n%s", readable.Quote(built+suffix), mark)
		harness.WriteProgram(t, program+suffix, script)
	}
	return program
}

// A job has the same bytes on arm64 as on this machine.
func TestSameBytes(t *testing.T) {
	program := emulated(t)
	const patient = " --launch-timeout 5m --heartbeat-timeout 5m "
	for output, line := range map[string]string{
		"edges.png":     "rocket.jpg OUT blur:size=5 edges -n 3 --inject kill:rank=1,at=compute" + patient,
		"small.jpg":     "rocket.jpg OUT thumbnail:200 unsharp",
		"floats.tif":    "rocket.jpg OUT calc:expr=sqrt(b1*b2+b3)/7 blur:sigma=2 rotate:3 --format cog --compression zstd -n 2" + patient,
		"objects.csv":   "rocket.jpg labels.tif gray otsu components --table OUT --overwrite -n 2" + patient,
		"exact.webp":    "rocket.jpg OUT crop:20x32+140+100 --compression lossless", // its bytes change with fused multiply-adds
		"tiles.png":     "tiles.heic OUT",
		"folder/1.jpeg": "photos DIR/folder resize:50% --output-name {stem}.jpeg -n 2" + patient,
	} {
		t.Run(output, func(t *testing.T) {
			t.Parallel()
			f := harness.NewFolder(t, 2)
			f.Check(os.Symlink(harness.Root+"/testdata/rocket.jpg", f.Path("rocket.jpg")))
			f.Check(os.Symlink(harness.Root+"/cmd/halorun-codec/testdata/tiles.heic", f.Path("tiles.heic")))
			into := func(dir string) string {
				f.Check(os.Mkdir(f.Path(dir), 0o777))
				return "convert " + strings.NewReplacer("OUT", dir+"/"+output, "DIR", dir).Replace(line)
			}

			f.Run(0, into("want"))
			c := exec.Command("qemu-aarch64", append([]string{program}, strings.Fields(into("got"))...)...)
			c.Dir = f.Dir
			harness.Follow(t, c).MustExit(0)
			if !bytes.Equal(f.Read("got/"+output), f.Read("want/"+output)) {
				t.Error("the bytes differ")
			}
		})
	}
}
