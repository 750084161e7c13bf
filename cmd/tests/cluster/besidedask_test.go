package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"halorun/bench"
	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// BenchmarkBesideDask prints the times of two jobs on 1 to 8 hosts of 0.2 cores each, without their
// start, for Halorun and dask.distributed. It needs root and two idle cores. PEER_DASK names an
// environment with dask.
func BenchmarkBesideDask(b *testing.B) {
	l, python, script := newDaskLab(b, 8)
	all := strings.Fields("h1 h2 h3 h4 h5 h6 h7 h8")
	for _, host := range all {
		l.Throttle(host, 0.2)
	}

	run := func(head, program string, args ...string) (out string, seconds float64) {
		cmd, began := l.Throttled(head, program, args...), time.Now()
		text, err := cmd.Output()
		if failed, ok := errors.AsType[*exec.ExitError](err); ok {
			b.Errorf("%v: %s", err, failed.Stderr)
		}
		return string(text), time.Since(began).Seconds()
	}
	convert := func(hosts []string, suffix string) (seconds [2]float64) {
		for job, op := range []string{"blur:size=17,sigma=2", daskFunction + script} {
			of := func(input string) float64 {
				output := l.Shared(input + hosts[0] + ".zarr")
				defer os.RemoveAll(output)
				_, took := run(hosts[0], l.Exe, "convert", "--host", strings.Join(hosts, ","), "--launch-timeout", "1m", "--python", python,
					l.Shared(input+".zarr"), output, op)
				return took
			}
			start := min(of("tiny"), of("tiny"))
			seconds[job] = of(strings.ToLower(daskJobs[job])+suffix) - start
		}
		return seconds
	}
	var control runs
	for range daskRounds {
		control.add(slowest(all, func(host string) [2]float64 { return convert([]string{host}, "-eighth") }))
	}
	own := onOneToEight(all, func(hosts []string) [2]float64 { return convert(hosts, "") })
	dask := onOneToEight(all, func(hosts []string) (seconds [2]float64) {
		args := []string{script, "run", "gaussian,function"}
		for _, host := range hosts {
			args = append(args, l.Address(host))
		}
		out, _ := run(hosts[0], python, args...)
		if _, err := fmt.Sscan(out, &seconds[0], &seconds[1]); err != nil {
			b.Error(err)
		}
		return seconds
	})
	if !b.Failed() {
		showBesideDask(own, dask, control)
	}
}

// newDaskLab returns hosts with dask, its script and the inputs.
func newDaskLab(b *testing.B, hosts int) (l *harness.Lab, python, script string) {
	testsample.Need(b, cmp.Or(os.Getenv("PEER_DASK"), "PEER_DASK")+"/bin/python")
	l = harness.NewInstalledLab(b, hosts)
	python, script = l.Shared("env/bin/python"), l.Shared("distributed_dask.py")
	// The hosts do not see this machine's home folder.
	share := `cp -al "$PEER_DASK" "$0/env" || cp -aT "$PEER_DASK" "$0/env"; cp ../../../bench/scripts/peers/distributed_dask.py "$0"`
	if out, err := exec.Command("sh", "-ec", share, l.Dir).CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	l.Run("h1", python, script, "write", fmt.Sprint(scaledRows(24576)))
	return l, python, script
}

const daskFunction = "python:function=median,block=1024,halo=1,file=@"

var daskJobs = [2]string{"Gaussian", "function"}

const daskRounds = 3

// runs has the seconds of each of daskJobs, by round.
type runs [2][]float64

func (r *runs) add(seconds [2]float64) {
	for job := range r {
		r[job] = append(r[job], seconds[job])
	}
}

// slowest measures all hosts at once.
func slowest(hosts []string, measure func(host string) [2]float64) (most [2]float64) {
	results := make(chan [2]float64)
	for _, host := range hosts {
		go func() { results <- measure(host) }()
	}
	for range hosts {
		for job, seconds := range <-results {
			most[job] = max(most[job], seconds)
		}
	}
	return most
}

// onOneToEight measures on 1, 2, 4 and 8 hosts. The first three run side by side.
func onOneToEight(hosts []string, measure func(hosts []string) [2]float64) (all [4]runs) {
	for range daskRounds {
		var running sync.WaitGroup
		for i := range 3 {
			running.Go(func() { all[i].add(measure(hosts[1<<i : 2<<i])) })
		}
		running.Wait()
		all[3].add(measure(hosts))
	}
	return all
}

func showBesideDask(own, dask [4]runs, control runs) {
	fmt.Println("\n| job | 1 host | 2 hosts | 4 hosts | 8 hosts | speed-up | time ratio on 8 |\n| --- | --- | --- | --- | --- | --- | --- |")
	for job, name := range daskJobs {
		add := func(program string, seconds [4]runs, ratio string) {
			fmt.Printf("| %s, %s", name, program)
			for _, s := range seconds {
				fmt.Print(" | ", spread(s[job]))
			}
			fmt.Printf(" | %.1f | %s |\n", bench.Median(seconds[0][job])/bench.Median(seconds[3][job]), ratio)
		}
		add("Halorun", own, "")
		add("dask", dask, fmt.Sprintf("%.2f", bench.Median(own[3][job])/bench.Median(dask[3][job])))
		fmt.Printf("| %s, control | | | | %s | %.1f | |\n", name, spread(control[job]), bench.Median(own[0][job])/bench.Median(control[job]))
	}
}
