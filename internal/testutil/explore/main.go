// Explore looks for failures that CI's fixed seeds do not find. It divides some minutes among the
// fuzz functions, tests with new seeds and tests under the race detector, and prints the command
// that repeats each failure. 'make explore' runs it.
//
//	go list ─► trials, in random order ─► go test ─► commands that repeat the failures
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"time"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("explore: ")
	given := flag.String("minutes", "60", "total time, including compilation")
	only := flag.String("only", "", "a regular expression for METHOD FOLDER TEST, as in 'fuzz ./comm FuzzSpan'")
	flag.Parse()
	wanted, err := regexp.Compile(*only)
	if err != nil {
		log.Fatalf("ONLY: %v", err)
	}
	minutes, _ := strconv.ParseFloat(*given, 64) // 0 after an error
	if !(minutes > 0 && minutes <= 1e6) {
		log.Fatalf("MINUTES is %q; use a number above 0, up to a million", *given)
	}

	trials, err := listTrials(wanted)
	if err != nil {
		log.Fatal(err)
	}
	if len(trials) == 0 {
		log.Fatalf("ONLY=%q matches no test; it is compared with lines like 'fuzz ./comm FuzzSpan'", *only)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	e := explorer{out: os.Stdout, run: goTest}
	e.explore(ctx, trials, time.Duration(minutes*float64(time.Minute)))
	if len(e.failures) > 0 {
		os.Exit(1)
	}
}

// A method is a way to look for failures.
type method struct {
	name  string
	share int // of the time
}

var (
	fuzz  = method{"fuzz", 3}
	seeds = method{"seeds", 1}
	race  = method{"race", 1}
)

type explorer struct {
	out      io.Writer
	run      func(context.Context, trial) (output string, err error)
	failures []string // the commands that repeat them
}

// explore gives each method its share of the time, and prints a summary.
func (e *explorer) explore(ctx context.Context, trials map[method][]trial, total time.Duration) {
	shares := 0
	for m := range trials {
		shares += m.share
	}

	summary := "\n"
	for _, m := range []method{fuzz, seeds, race} {
		if len(trials[m]) == 0 {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, total/time.Duration(shares)*time.Duration(m.share))
		runs := e.spend(ctx, trials[m])
		cancel()
		summary += fmt.Sprintf("%s: %d of %d trials finished\n", m.name, min(runs, len(trials[m])), len(trials[m]))
	}

	fmt.Fprintf(e.out, "%s%d failed\n", summary, len(e.failures))
	for _, command := range e.failures {
		fmt.Fprintf(e.out, "    %s\n", command)
	}
}

// spend runs rounds of all trials until the deadline, and returns the number of finished runs. A
// trial that has failed is left out of later rounds.
func (e *explorer) spend(ctx context.Context, trials []trial) (runs int) {
	deadline, _ := ctx.Deadline()
	for len(trials) > 0 {
		// Heavy trials come last, where they can make up for the time that compiling has taken.
		rand.Shuffle(len(trials), func(i, j int) { trials[i], trials[j] = trials[j], trials[i] })
		if time.Until(deadline) > time.Duration(len(trials))*10*time.Second {
			slices.SortStableFunc(trials, func(a, b trial) int { return a.weight() - b.weight() })
		}

		var passed []trial
		for i, t := range trials {
			t.seed = 2 + rand.IntN(1e9)
			t.fuzzTime = firstShare(trials[i:], time.Until(deadline))
			if e.try(ctx, t) {
				passed = append(passed, t)
			}
			if ctx.Err() != nil {
				return runs
			}
			runs++
		}
		trials = passed
	}
	return runs
}

// firstShare divides the time by weight, and returns the share of the first trial. A tenth is
// kept for compiling.
func firstShare(trials []trial, left time.Duration) time.Duration {
	weights := 0
	for _, t := range trials {
		weights += t.weight()
	}
	share := (left - left/10) / time.Duration(weights) * time.Duration(trials[0].weight())
	return max(share.Truncate(time.Second), 2*time.Second)
}

// try runs a trial, prints its result, and reports whether it has passed.
func (e *explorer) try(ctx context.Context, t trial) bool {
	start := time.Now()
	output, err := e.run(ctx, t)
	took := time.Since(start).Round(time.Second)

	failed := failedTests(output)
	switch {
	case err == nil || endOfFuzzTime.MatchString(output):
		fmt.Fprintf(e.out, "ok    %s (%s%s)\n", t, took, inputsTried(output))
		return true
	case len(failed) == 0 && ctx.Err() != nil:
		fmt.Fprintf(e.out, "cut   %s (%s%s): the time is up\n", t, took, inputsTried(output))
		return false
	case len(failed) > 0: // otherwise the process has crashed, and any of its tests may be the cause
		t.tests = failed
	}
	fmt.Fprintf(e.out, "%sFAIL  %s (%s): %v; to repeat it:\n    %s\n", progress.ReplaceAllString(output, ""), t, took, err, t.repeat())
	e.failures = append(e.failures, t.repeat())
	return false
}
