package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"halorun/kernels"
	"halorun/kernels/dtype"
)

// FiguresConfig configures MeasureFigures.
type FiguresConfig struct {
	Rounds int
	Ranks  int // ranks of whole jobs
	// size of the image for operations; whole jobs use three times as many pixels
	Width, Height int
	Timeout       time.Duration
	Dir           string // folder for the files of whole jobs; "" for $TMPDIR
	Halorun       string // path of the program
	Version       string // version of Halorun
	// Suspend receives a function when the measurement is suspended. The function returns when the
	// measurement continues.
	Suspend <-chan func()
	// Progress is called for each round.
	Progress func(text string)
}

// figureJobs lists the whole jobs: format of INPUT, format of OUTPUT, and operation.
var figureJobs = [...][3]string{
	{"ppm", "ppm", "invert"}, {"ppm", "ppm", "blur"}, {"ppm", "pgm", "edges"}, {"ppm", "ppm", "equalize"},
	{"png", "png", "blur"}, {"jpg", "jpg", "blur"}, {"tif", "tif", "blur"},
}

// MeasureFigures measures operations in memory and some whole jobs. It works in rounds, so that
// slow changes of the machine appear as noise in all series, not as a difference in some.
func MeasureFigures(ctx context.Context, c FiguresConfig) (*Figures, error) {
	machine := ThisMachine()
	f := &Figures{Schema: FiguresSchema, Date: time.Now().Format(time.RFC3339), Version: c.Version, Machine: &machine}
	image, err := Photo(c.Width, c.Height)
	if err != nil {
		return nil, err
	}
	subjects, err := Operations()
	if err != nil {
		return nil, err
	}
	chain, err := kernels.Parse([]string{"blur:size=5", "edges"})
	if err != nil {
		return nil, err
	}
	subjects = append(subjects, Subject{"blur:size=5 edges", chain})
	dir, err := workFolder(c.Dir, "halorun-figures-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	jobs := &jobFigures{FiguresConfig: c, dir: dir, figures: f}
	if err := jobs.images(ctx); err != nil {
		return nil, err
	}
	for round := range c.Rounds + 1 { // the first round is a warm-up
		if c.Progress != nil {
			c.Progress(fmt.Sprintf("round %d of %d", round, c.Rounds))
		}
		sticks, err := f.operations(ctx, c, subjects, image, round > 0)
		if err != nil {
			return nil, err
		}
		if err := jobs.round(ctx, round > 0); err != nil {
			return nil, err
		}
		sticks = append(sticks, yardstick(machine.Cores))
		if round > 0 {
			f.add(Series{Name: yardstickName, Unit: "ms", LowerIsBetter: true, Values: []float64{Median(sticks)}})
		}
	}
	return f, nil
}

// operations measures each operation once. It returns the times of the yardstick, measured in
// between.
func (f *Figures) operations(ctx context.Context, c FiguresConfig, subjects []Subject, image [][]byte, keep bool) (sticks []float64, err error) {
	for i, s := range subjects {
		if i%8 == 0 {
			sticks = append(sticks, yardstick(f.Machine.Cores))
		}
		select {
		case pause := <-c.Suspend:
			pause()
		default:
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		k, err := Kernels([]Subject{s}, image, dtype.Uint8, 3, 1, 3)
		if err != nil {
			return nil, err
		}
		if keep {
			k[0].RunsMS = nil // the median of three is the value of a round
			f.add(k[0].series())
		}
	}
	return sticks, nil
}

// add appends values to the series with the same name.
func (f *Figures) add(s Series) {
	for i := range f.Series {
		if f.Series[i].Name == s.Name {
			f.Series[i].Values = append(f.Series[i].Values, s.Values...)
			return
		}
	}
	f.Series = append(f.Series, s)
}

// jobFigures measures whole jobs.
type jobFigures struct {
	FiguresConfig
	dir     string
	figures *Figures
}

// images creates the inputs.
func (j *jobFigures) images(ctx context.Context) error {
	ppm, size := filepath.Join(j.dir, "in.ppm"), Size{2 * j.Width, 3 * j.Height / 2}
	if err := size.Outline(ppm); err != nil {
		return err
	}
	if err := size.Paint(ctx, ppm); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(j.dir, "small.ppm"), append([]byte("P6\n8 8\n255\n"), make([]byte, 192)...), 0o644); err != nil {
		return err
	}
	for _, ext := range []string{"png", "jpg", "tif"} {
		if _, _, err := j.run(ctx, "in.ppm", "in."+ext, "blur:size=1"); err != nil {
			return err
		}
	}
	return nil
}

func (j *jobFigures) round(ctx context.Context, keep bool) error {
	add := func(name string, seconds float64, rss int64) {
		if !keep {
			return
		}
		j.figures.add(Series{Name: "jobs/" + name, Unit: "s", LowerIsBetter: true, Values: []float64{seconds}})
		j.figures.add(Series{Name: "memory/" + name, Unit: "MB", LowerIsBetter: true, Values: []float64{float64(rss) / 1e6}})
	}
	for _, job := range figureJobs {
		seconds, rss, err := j.run(ctx, "in."+job[0], "out."+job[1], job[2])
		if err != nil {
			return err
		}
		add(fmt.Sprintf("%s/%s to %s/%dx%d/%d", job[2], job[0], job[1], 2*j.Width, 3*j.Height/2, j.Ranks), seconds, rss)
	}
	seconds, rss, err := j.run(ctx, "small.ppm", "out.ppm", "invert")
	if err != nil {
		return err
	}
	add(fmt.Sprintf("start/8x8/%d", j.Ranks), seconds, rss)
	return nil
}

// run runs a job, again if it was suspended, and returns its time and the resident size of its
// largest rank.
func (j *jobFigures) run(ctx context.Context, in, out, op string) (seconds float64, rss int64, err error) {
	took, suspended := Cost{}, true
	for suspended && ctx.Err() == nil {
		took, err = j.attempt(ctx, in, out, op)
		suspended = took.Suspended
	}
	if err != nil {
		return 0, 0, err
	}
	return took.Seconds, took.RSS, context.Cause(ctx)
}

func (j *jobFigures) attempt(ctx context.Context, in, out, op string) (took Cost, err error) {
	report := filepath.Join(j.dir, "report.json")
	if err := os.Remove(filepath.Join(j.dir, out)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Cost{}, err
	}
	settle(j.dir)
	ctx, cancel := context.WithTimeoutCause(ctx, j.Timeout, fmt.Errorf("a job took longer than --timeout %v", j.Timeout))
	defer cancel()
	args := []string{"halorun", "convert", "-n", strconv.Itoa(j.Ranks), "--quiet", "--report", report, in, out, op}
	args = append(args, map[string][]string{".jpg": {"--quality", "95"}, ".tif": {"--compression", "none"}}[filepath.Ext(out)]...)
	took, err = Command{Path: j.Halorun, Dir: j.dir, Suspend: j.Suspend, Args: args}.Run(ctx)
	if err != nil {
		return took, fmt.Errorf("%s of %s to %s: %w", op, in, out, err)
	}
	b, err := os.ReadFile(report)
	if err != nil {
		return took, err
	}
	var r struct {
		Ranks []struct {
			RSS int64 `json:"max_rss_bytes"`
		}
	}
	if err := json.Unmarshal(b, &r); err != nil {
		return took, fmt.Errorf("report.json: %w", err)
	}
	took.RSS = 0 // replace the launcher's size by that of the ranks
	for _, rank := range r.Ranks {
		took.RSS = max(took.RSS, rank.RSS)
	}
	return took, nil
}
