package cluster

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
)

// installed reports whether a program is installed.
func installed(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}

// BenchmarkStart times small jobs on this machine. For comparison, it times libvips, and MPICH with
// as many processes that do nothing.
//
//	go test -run xxx -bench Start ./cmd/tests/cluster
func BenchmarkStart(b *testing.B) {
	dir := b.TempDir()
	exe := harness.Built(b)
	run := func(command string) {
		c := exec.Command("sh", "-c", "exec "+command)
		c.Dir = dir
		if out, err := c.CombinedOutput(); err != nil {
			b.Fatalf("%s: %v: %s", command, err, out)
		}
	}
	photo, err := filepath.Abs("../../../testdata/rocket.jpg")
	if err != nil {
		b.Fatal(err)
	}
	for name, size := range map[string]string{"tiny.png": "64x64", "2.jpg": "1600x1250", "12.jpg": "4000x3000"} {
		width, height, _ := strings.Cut(size, "x")
		run(fmt.Sprintf("vips thumbnail %s %s %s --height %s --size force", photo, name, width, height))
	}
	for _, c := range []struct{ name, halorun, peer, other string }{
		{"4 ranks", "run --quiet -n 4 tiny.png out.png invert", "mpich", "mpirun.mpich -n 4 true"},
		{"2 megapixels, blur", "run --quiet 2.jpg out.jpg blur", "vips", "vips gaussblur 2.jpg vips.jpg 5"},
		{"2 megapixels, invert", "run --quiet 2.jpg out.jpg invert", "vips", "vips invert 2.jpg vips.jpg"},
		{"12 megapixels, blur", "run --quiet 12.jpg out.jpg blur", "vips", "vips gaussblur 12.jpg vips.jpg 5"},
	} {
		b.Run(c.name, func(b *testing.B) {
			commands := map[string]string{"halorun": exe + " " + c.halorun}
			if installed(strings.Fields(c.other)[0]) {
				commands[c.peer] = c.other
			}
			harness.Alternate(b, 21, commands, run)
		})
	}
}

// BenchmarkLaunch times an empty job on 4 and 16 hosts, including the head. For comparison, it
// times ssh alone and the installed MPI implementations. It needs root.
//
//	go test -run xxx -bench Launch ./cmd/tests/cluster
func BenchmarkLaunch(b *testing.B) {
	for _, n := range []int{4, 16} {
		b.Run(fmt.Sprintf("hosts=%d", n), func(b *testing.B) {
			l := harness.NewLab(b, n)
			l.Write(l.Shared("tiny.pgm"), harness.Image(8, 8, 1), 0o644)
			var hosts, ssh []string
			for i := range n {
				h := fmt.Sprintf("h%d", i+1)
				hosts = append(hosts, h)
				if i > 0 {
					ssh = append(ssh, "ssh -o BatchMode=yes "+h+" true </dev/null &")
				}
			}
			l.Write(l.Shared("hostfile"), []byte(strings.Join(hosts, "\n")+"\n"), 0o644)
			commands := map[string]string{
				"ssh":     strings.Join(ssh, " ") + " wait",
				"halorun": fmt.Sprintf("%s run --quiet --hostfile %s %s /tmp/out.pgm invert", l.Exe, l.Shared("hostfile"), l.Shared("tiny.pgm")),
			}
			if installed("mpirun.mpich") {
				commands["mpich"] = fmt.Sprintf("mpirun.mpich -f %s -n %d true", l.Shared("hostfile"), n)
			}
			if installed("mpirun.openmpi") {
				commands["openmpi"] = fmt.Sprintf("mpirun.openmpi --allow-run-as-root --oversubscribe --hostfile %s -n %d true", l.Shared("hostfile"), n)
			}
			harness.Alternate(b, 5, commands, func(command string) { l.Run("h1", "sh", "-c", command) })
		})
	}
}
