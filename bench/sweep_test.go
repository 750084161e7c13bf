package bench

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"halorun/internal/platform"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// sweepCase is an operation on the bare samples in a file.
type sweepCase struct {
	Op, File      string
	Width, Height int
	Type          dtype.Type
	Runs          int
	Enough        time.Duration // no further run begins after this time
}

// BenchmarkSweep serves scripts/sweep. It answers each case on stdin with a line: the seconds, or an error.
func BenchmarkSweep(b *testing.B) {
	for cases := json.NewDecoder(os.Stdin); cases.More(); {
		var c sweepCase
		if err := cases.Decode(&c); err != nil {
			b.Fatal(err)
		}
		samples, err := os.ReadFile(c.File)
		if err != nil {
			b.Fatal(err)
		}
		if took, err := c.fastest(samples); err != nil {
			fmt.Println("refused:", err)
		} else {
			fmt.Println(took.Seconds())
		}
	}
}

// fastest returns the processor time of the fastest run.
func (c sweepCase) fastest(samples []byte) (time.Duration, error) {
	chain, err := kernels.Parse(kernels.SplitChain(c.Op))
	if err != nil {
		return 0, err
	}
	in := kernels.Shape{Width: c.Width, Height: c.Height, Channels: len(samples) / c.Width / c.Height}
	r, err := chain.NewRunnerOf(in, kernels.Pixel{Type: c.Type}, 1)
	if err != nil {
		return 0, err
	}
	result := bytes.Repeat([]byte{1}, r.Out().RowBytes()*r.Out().Height) // touches each page
	src := slices.Collect(slices.Chunk(samples, in.RowBytes()))
	dst := slices.Collect(slices.Chunk(result, r.Out().RowBytes()))

	var times []time.Duration
	for start := platform.OwnCPUTime(); len(times) < c.Runs && platform.OwnCPUTime()-start < c.Enough; {
		before := platform.OwnCPUTime()
		if err := r.Run(dst, src); err != nil {
			return 0, err
		}
		times = append(times, platform.OwnCPUTime()-before)
	}
	return slices.Min(times), nil
}
