package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// BenchmarkLimitedLinks prints the times of two jobs whose files only the head has, without their start.
// dask.distributed runs the function, too. It has the needs of BenchmarkBesideDask.
func BenchmarkLimitedLinks(b *testing.B) {
	l, python, script := newDaskLab(b, 8)
	all := strings.Fields("h1 h2 h3 h4 h5 h6 h7 h8")
	l.Run("h1", "cp", "-r", l.Shared("gaussian.zarr"), l.Shared("function.zarr"), l.Shared("tiny.zarr"), "/tmp")
	run := func(program string, args ...string) (out string, seconds float64) {
		var stderr strings.Builder
		cmd, began := l.Throttled("h1", program, args...), time.Now()
		cmd.Stderr = &stderr
		text, err := cmd.Output()
		if err != nil {
			b.Fatalf("%v: %s", err, &stderr)
		}
		return string(text), time.Since(began).Seconds()
	}
	convert := func(hosts []string, input, op string) float64 {
		of := func(input string) float64 {
			defer l.Run("h1", "rm", "-r", "/tmp/out.zarr")
			_, took := run(l.Exe, "convert", "--host", strings.Join(hosts, ","), "--launch-timeout", "1m", "--python", python,
				"/tmp/"+input, "/tmp/out.zarr", op)
			return took
		}
		start := min(of("tiny.zarr"), of("tiny.zarr"))
		return of(input) - start
	}

	fmt.Println("\n| hosts and links | Gaussian, Halorun | function, Halorun | function, dask |\n| --- | --- | --- | --- |")
	for _, row := range []struct {
		name        string
		hosts, mbit int
	}{{"the head alone", 1, 10000}, {"8 hosts, as in a cloud", 8, 160}, {"8 hosts, as on gigabit Ethernet", 8, 25}} {
		hosts, dask := all[:row.hosts], []string{script, "run", "served"}
		for _, host := range hosts {
			l.Throttle(host, 0.2)
			l.LimitLink(host, row.mbit)
			dask = append(dask, l.Address(host))
		}
		gaussian, function := convert(hosts, "gaussian.zarr", "blur:size=17,sigma=2"), convert(hosts, "function.zarr", daskFunction+script)
		out, _ := run(python, dask...)
		var peer float64
		if _, err := fmt.Sscan(out, &peer); err != nil {
			b.Fatal(err)
		}
		fmt.Printf("| %s | %.1f s | %.1f s | %.1f s |\n", row.name, gaussian, function, peer)
	}
}
