package scaling

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"halorun/bench"
	"halorun/bench/prices"
	"halorun/internal/readable"
	"halorun/job"
)

// Plan configures a measurement.
type Plan struct {
	Version   string
	Command   []string
	Jobs      Runner
	Places    []Place // in ascending order of ranks
	Threads   int     // threads of each rank
	Hosts     []Host
	Cores     int // cores of this machine
	Input     string
	Synthetic *bench.Size // used instead of Input, if set
	Tiled     bool        // Synthetic is a TIFF of JPEG tiles
	Weak      bool
	Repeat    int
	Model     bool
	Prices    []prices.Size // for which the model forecasts costs
	// measured between hosts; if empty, the model measures links within this machine
	Pairs []Pair
	Out   string       // folder for the results
	Say   func(string) // called with progress messages
}

func (p *Plan) say(format string, args ...any) {
	if p.Say != nil {
		p.Say(fmt.Sprintf(format, args...))
	}
}

// Measure runs the jobs: a warm-up, and then rounds in which each number of ranks runs once. Each
// round begins with another number, so that changes of the machine affect all numbers alike.
func (p *Plan) Measure(ctx context.Context) (study *Study, err error) {
	began := time.Now()
	study = &Study{
		Version: p.Version, Command: p.Command, Began: began.Round(time.Second), Machine: Here(p.Cores), Hosts: p.Hosts, Mode: Strong, Input: p.Input,
		Flags: append([]string{}, p.Jobs.Flags...), Threads: p.Threads, Repeat: p.Repeat, Warnings: []string{},
	}
	if study.Hosts == nil {
		study.Hosts = []Host{}
	}
	if p.Weak {
		study.Mode = Weak
	}
	w, err := newWorkFolder(p.Out)
	if err != nil {
		return nil, err
	}
	defer func() {
		if cerr := w.close(); err == nil && cerr != nil {
			err = fmt.Errorf("remove %s: %w", w.dir, cerr)
		}
	}()
	// A measurement that was killed has left its outputs.
	if err := w.diverted(ctx, p.Jobs.Options, func(job.Request, outputs) error { return nil }); err != nil {
		return nil, err
	}
	inputs, err := p.images(ctx, w)
	if err != nil {
		return nil, err
	}
	if err := p.warmUp(ctx, w, study, inputs); err != nil {
		return nil, err
	}
	p.say("warmed up")
	for round := range p.Repeat {
		if err := p.round(ctx, w, study, inputs, round); err != nil {
			return nil, err
		}
	}
	study.settle()
	if p.Model {
		err := p.model(ctx, w, study)
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if err != nil { // the measurements are still useful
			study.Warnings = append(study.Warnings, fmt.Sprintf("no forecast: %v", err))
		}
	}
	study.Seconds = time.Since(began).Seconds()
	return study, nil
}

// warmUp runs each job once, and takes the fields from its report that are the same in all runs.
func (p *Plan) warmUp(ctx context.Context, w *workFolder, study *Study, inputs []input) error {
	study.Points = make([]Point, len(p.Places))
	for i, place := range p.Places {
		point := &study.Points[i]
		point.Place = place
		warm, report, err := p.run(ctx, w, place.Ranks, inputs[i])
		if err != nil {
			return err
		}
		point.WarmUp = &warm
		point.Input, point.Output, study.Ops = imageOf(report.Input), imageOf(report.Output), report.Ops
		study.output = strings.TrimPrefix(filepath.Base(p.Jobs.Options.Output), ".")
		if report.Images != nil && !p.Weak {
			point.Input.Count = report.Images.Done
			point.Input.Pixels = float64(report.Pixels)
		}
		if other := p.other(i); p.Weak && other > 0 {
			check, _, err := p.run(ctx, w, other, inputs[i])
			if err != nil {
				return err
			}
			point.Check = &check
		}
	}
	return nil
}

// round runs each job once.
func (p *Plan) round(ctx context.Context, w *workFolder, study *Study, inputs []input, round int) error {
	var times []string
	for i := range p.Places {
		i = (i + round) % len(p.Places)
		run, _, err := p.run(ctx, w, p.Places[i].Ranks, inputs[i])
		if err != nil {
			return err
		}
		run.Round = round + 1
		study.Points[i].Runs = append(study.Points[i].Runs, run)
		times = append(times, fmt.Sprintf("%s %s", readable.Count(run.Ranks, "rank"), bench.SecondsText(run.Wall)))
	}
	p.say("round %d of %d: %s", round+1, p.Repeat, strings.Join(times, ", "))
	return nil
}

// other returns another number of ranks for the image of place i, to compare the outputs; 0 if
// there is none.
func (p *Plan) other(i int) int {
	switch {
	case i > 0:
		return p.Places[i-1].Ranks
	case len(p.Places) > 1:
		return p.Places[1].Ranks
	}
	return 0
}

func (p *Plan) run(ctx context.Context, w *workFolder, ranks int, in input) (Run, *job.Report, error) {
	run, report, err := p.Jobs.timed(ctx, w, ranks, in)
	if in.own && errors.Is(err, os.ErrNotExist) && ctx.Err() == nil {
		err = fmt.Errorf("%w; another process has deleted files in %s", err, w.dir)
	}
	return run, report, err
}
