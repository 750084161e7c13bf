package bench

import (
	"time"

	"halorun/kernels"
)

// Kernel is the speed of a chain of operations on a picture in memory.
type Kernel struct {
	Op         string  `json:"op"` // operations, separated by spaces
	Width      int     `json:"width"`
	Height     int     `json:"height"`
	Threads    int     `json:"threads"`
	MedianMS   float64 `json:"median_ms"`
	MPixelPerS float64 `json:"mpixel_per_s"` // of the picture, at the median
	Path       string  `json:"path"`         // instruction set

	RunsMS  []float64 `json:"runs_ms,omitempty"` // all runs, in order
	Machine *Machine  `json:"machine,omitempty"`
}

// Subject is a chain to measure.
type Subject struct {
	Name  string // name in the results
	Chain kernels.Chain
}

// Kernels measures chains on the picture src, whose pixels have the given number of channels. Each result is the median of
// a number of runs after a warm-up. A run computes tile by tile, as a rank does, into memory that
// is allocated before.
func Kernels(subjects []Subject, src [][]byte, channels, threads, runs int) ([]Kernel, error) {
	in := kernels.Shape{Width: len(src[0]) / channels, Height: len(src), Channels: channels}
	results := []Kernel{}
	machine := ThisMachine()
	for _, s := range subjects {
		r, err := s.Chain.NewRunner(in, threads)
		if err != nil {
			return nil, err
		}
		dst, free, err := rows(r.Out().RowBytes(), r.Out().Height)
		if err != nil {
			return nil, err
		}
		runsMS := make([]float64, 0, runs)
		for run := range runs + 1 {
			began := time.Now()
			if err := r.Run(dst, src); err != nil {
				return nil, err
			}
			if run > 0 {
				runsMS = append(runsMS, float64(time.Since(began).Nanoseconds())/1e6)
			}
		}
		median := Median(runsMS)
		results = append(results, Kernel{
			Op: s.Name, Width: in.Width, Height: in.Height, Threads: threads,
			MedianMS: median, MPixelPerS: float64(in.Width) * float64(in.Height) / 1e3 / median, Path: kernels.Path(),
			RunsMS: runsMS, Machine: &machine,
		})
		free()
	}
	return results, nil
}

// Operations returns all operations, most of them with their default parameters.
func Operations() (subjects []Subject, err error) {
	for _, d := range kernels.Definitions() {
		if d.Content {
			continue // it only measures the picture and then crops
		}
		chain, err := kernels.Parse([]string{d.Call()})
		if err != nil {
			return nil, err
		}
		subjects = append(subjects, Subject{d.Name, chain})
	}
	return subjects, nil
}
