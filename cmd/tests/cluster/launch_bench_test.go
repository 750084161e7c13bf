package cluster

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"halorun/bench"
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
		{"2 megapixels, blur", "run --quiet --quality 95 2.jpg out.jpg blur", "vips", "vips gaussblur 2.jpg vips.jpg 5"},
		{"2 megapixels, invert", "run --quiet --quality 95 2.jpg out.jpg invert", "vips", "vips invert 2.jpg vips.jpg"},
		{"12 megapixels, blur", "run --quiet --quality 95 12.jpg out.jpg blur", "vips", "vips gaussblur 12.jpg vips.jpg 5"},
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

// BenchmarkManyHosts prints what the head pays for a tiny job on many hosts. It needs root.
func BenchmarkManyHosts(b *testing.B) {
	const some, all = 64, 250
	l := harness.NewLab(b, 1+all)
	l.Write(l.Shared("tiny.pgm"), harness.Image(8, 8, 1), 0o644)
	job := func(hosts int, flags string) string {
		return fmt.Sprintf("%s run --quiet --host 'h[2-%d]' --report %s %s %s /tmp/out.pgm invert", l.Exe, 1+hosts, l.Shared("r.json"), flags, l.Shared("tiny.pgm"))
	}
	cpu := func(command string) float64 {
		cmd := l.Command("h1", "sh", "-c", command)
		if out, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("%s: %v: %s", command, err, out)
		}
		return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	}
	ratio := func(ours, theirs string) float64 {
		var ratios []float64
		for range 5 {
			ratios = append(ratios, cpu(ours)/cpu(theirs))
			cpu("rm -rf /tmp/results /tmp/copy")
		}
		return bench.Median(ratios)
	}
	fmt.Println("\n| on the head | figure |\n| --- | --- |")

	cpu(job(some, ""))
	program := 0
	for _, h := range l.Report().Hosts {
		program = max(program, h.SentBytes)
	}
	fmt.Printf("| bytes sent to %d fresh hosts ÷ the compressed program | %.1f |\n", some, float64(sentBy(l, "h1"))/float64(program))

	ssh := fmt.Sprintf("for i in $(seq 2 %d); do ssh h$i true </dev/null & done; wait", 1+some)
	fmt.Printf("| CPU time for %d hosts ÷ `ssh HOST true` to all | %.2f |\n", some, ratio(job(some, ""), ssh))
	fmt.Printf("| … if the head makes all logins | %.2f |\n", ratio(job(some, fmt.Sprint("--fanout ", some)), ssh))

	cpu("mkdir /tmp/tiny")
	for i := range 20_000 {
		l.Write(l.Path("h1", fmt.Sprintf("/tmp/tiny/%d.pgm", i)), harness.Image(32, 32, 1), 0o644)
	}
	folder := l.Exe + " run --quiet --host 'h[2-5]' /tmp/tiny /tmp/results/ invert"
	fmt.Printf("| CPU time for 20,000 files of 1 KB that only the head has ÷ `cp -r`, in memory | %.1f |\n", ratio(folder, "cp -r /tmp/tiny /tmp/copy"))

	for i := some; i < all; i++ {
		l.Install(fmt.Sprint("h", i+2))
	}
	seconds := cpu(job(all, ""))
	r := l.Report()
	fmt.Printf("| %d hosts: start and end of the job; the head's CPU time | %.1f s; %.1f s |\n", r.Size, r.WallSeconds, seconds)
	fmt.Printf("| … memory of the launcher; of the process for INPUT and OUTPUT | %d MiB; %d MiB |\n", r.Launcher.MaxRSSBytes>>20, r.Head.MaxRSSBytes>>20)
}
