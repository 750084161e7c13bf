// Package traffic times messages and collective calls among ranks, for 'halorun bench comm'.
// ../../bench/peers/traffic.c does the same with MPI, so change both together.
package traffic

import (
	"context"
	"fmt"
	"slices"
	"time"

	"halorun/comm"
)

// The names of the tests.
const (
	PingPong  = "ping-pong"
	Barrier   = "barrier"
	Broadcast = "broadcast"
	Scatter   = "scatter"
	Gather    = "gather"
	Allreduce = "allreduce"
	Halo      = "halo"
)

// Case is a test at one size.
type Case struct {
	Test  string `json:"test"`
	Bytes int    `json:"bytes"` // of a message; for scatter and gather, of all parts together
}

// Plan says what to measure.
type Plan struct {
	Cases    []Case        `json:"cases"`
	Duration time.Duration `json:"duration"` // for which each case is repeated
}

// hostBytes limits the messages of all ranks on a host together. Their buffers take three times as much.
const hostBytes = 256 << 20

// Cases returns the cases for a number of ranks, of which at most perHost share a host.
func Cases(ranks, perHost int) (cases []Case) {
	for _, test := range []string{PingPong, Barrier, Broadcast, Scatter, Gather, Allreduce, Halo} {
		switch {
		case test == Barrier:
			cases = append(cases, Case{Test: test})
		case ranks > 1 || test != PingPong && test != Halo:
			for _, bytes := range []int{8, 4 << 10, 64 << 10, 1 << 20, 16 << 20} {
				if bytes*perHost <= hostBytes {
					cases = append(cases, Case{test, bytes})
				}
			}
		}
	}
	return cases
}

// Measured is the result of a rank.
type Measured struct {
	Transport    string    `json:"transport"`
	Cores        int       `json:"cores"`        // of the rank's host
	Boot         string    `json:"boot"`         // the ID of the kernel; containers with the same ID share cores
	Microseconds []float64 `json:"microseconds"` // the median of each case
}

// Run measures all cases, and returns their medians in microseconds. All ranks must call it.
func (p Plan) Run(ctx context.Context, w *comm.World) (medians []float64, err error) {
	most := 0
	for _, c := range p.Cases {
		most = max(most, c.Bytes/8+w.Size())
	}
	out, in := make([]float64, most), make([]float64, most)
	for _, c := range p.Cases {
		median, err := p.measure(ctx, w, newTest(w, c, out, in))
		if err != nil {
			return nil, fmt.Errorf("%s of %d bytes: %w", c.Test, c.Bytes, err)
		}
		medians = append(medians, median)
	}
	return medians, nil
}

// A case gets leastSamples calls, unless these take more than patience times Plan.Duration.
const leastSamples, patience = 9, 10

// measure returns the median time of a call. The time of a call is that of its slowest rank.
func (p Plan) measure(ctx context.Context, w *comm.World, t test) (float64, error) {
	if err := t.verify(ctx); err != nil { // also warms up
		return 0, err
	}
	var samples []float64
	for began := time.Now(); ; {
		// The last element is the time so far, so that all ranks stop after the same batch.
		batch := make([]float64, len(samples)/4+2)
		last := len(batch) - 1
		for i := range last {
			if t.afterBarrier {
				if err := w.Barrier(ctx); err != nil {
					return 0, err
				}
			}
			start := time.Now()
			if err := t.call(ctx); err != nil {
				return 0, err
			}
			batch[i] = float64(time.Since(start)) / 1e3 * t.weight
		}
		batch[last] = float64(time.Since(began)) / float64(p.Duration)
		if err := comm.Allreduce(ctx, w, batch, comm.Max); err != nil {
			return 0, err
		}
		samples = append(samples, batch[:last]...)
		if spent := batch[last]; spent >= patience || spent >= 1 && len(samples) >= leastSamples {
			slices.Sort(samples)
			return samples[len(samples)/2], nil
		}
	}
}
