package bench

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/storage/local"
	"halorun/kernels"
)

// Settings for all programs where a format has several; Halorun's defaults.
const (
	peerQuality     = 95 // quality of JPEGs, with 4:2:0 subsampling
	peerCompression = 1  // compression level of PNGs
)

// peerGrace is the time that a program has to clean up after SIGTERM.
const peerGrace = 5 * time.Second

// PeersConfig configures Peers.
type PeersConfig struct {
	Input   string   // a PNG, JPEG, TIFF or PNM, or synthetic:WIDTHxHEIGHT
	Ops     []string // the chain, one operation each, such as blur:size=5
	Format  string   // format of the outputs: png, jpeg, tiff or pnm; "" for INPUT's
	Ranks   int      // processes or threads of each program
	Decides bool     // Halorun decides itself how many ranks it starts, up to Ranks
	Repeat  int      // rounds after the warm-up
	Timeout time.Duration
	Dir     string // folder for copies of INPUT and the outputs; "" for $TMPDIR
	Halorun string // path of the program
	Version string // version of Halorun
	// Suspend receives a function when the measurement is suspended. The function returns when the
	// measurement continues.
	Suspend <-chan func()
	// Progress is called for each run.
	Progress func(text string)
}

// States of a program in a comparison.
const (
	Measured = "measured"
	Absent   = "absent" // not installed
	Unable   = "unable" // lacks an operation
	Failed   = "failed"
)

// PeerResult is the result of one program.
type PeerResult struct {
	Program  string     `json:"program"`
	Version  string     `json:"version,omitempty"`
	State    string     `json:"state"`
	Reason   string     `json:"reason,omitempty"` // for all states except measured
	Commands [][]string `json:"commands,omitempty"`
	Env      []string   `json:"env,omitempty"`

	Seconds []float64 `json:"seconds,omitempty"` // one for each round
	Median  float64   `json:"median_seconds,omitempty"`
	Min     float64   `json:"min_seconds,omitempty"`
	Max     float64   `json:"max_seconds,omitempty"`
	// of all its processes, one for each round
	CPUSeconds []float64 `json:"cpu_seconds,omitempty"`
	CPU        float64   `json:"median_cpu_seconds,omitempty"`
	MPixelPerS float64   `json:"mpixel_per_s,omitempty"`  // of INPUT, at the median
	MaxRSS     int64     `json:"max_rss_bytes,omitempty"` // of the largest process
	RSSBound   bool      `json:"max_rss_bound,omitempty"` // MaxRSS is only an upper bound
	PSS        int64     `json:"pss_bytes,omitempty"`     // of all processes together, in the warm-up
	// ratio of the medians; above 1 is slower than Halorun
	Ratio       float64     `json:"ratio_to_halorun,omitempty"`
	OutputBytes int64       `json:"output_bytes,omitempty"`
	Pixels      *Difference `json:"pixels,omitempty"` // compared with Halorun's output
}

// PeersReport is the result of Peers.
type PeersReport struct {
	Date     string       `json:"date"`
	Machine  Machine      `json:"machine"`
	Input    string       `json:"input"`
	Width    int          `json:"width"`
	Height   int          `json:"height"`
	Channels int          `json:"channels"`
	Format   string       `json:"format"` // format of the outputs
	Ops      []string     `json:"ops"`    // with all parameters
	Ranks    int          `json:"ranks"`
	Repeat   int          `json:"repeat"`
	Programs []PeerResult `json:"programs"` // Halorun first
	Notes    []string     `json:"notes"`
}

// plan holds the commands with which a program does the job.
type plan struct {
	commands [][]string        // run one after the other
	files    map[string]string // contents of files that the commands read, by name
	env      []string
	notes    []string
}

// Peers runs a job with Halorun and with each installed peer, alternating, and compares times and
// results. Problems of a peer are in its result; the error is about INPUT, the chain or Halorun.
func Peers(ctx context.Context, c PeersConfig) (*PeersReport, error) {
	ops := slices.Clone(c.Ops)
	for i, op := range ops {
		if name, given := kernels.Given(op); name == "resize" && len(given) > 0 && given["filter"] == "" {
			ops[i] += ",filter=linear" // all peers have it
		}
	}
	chain, err := kernels.Parse(ops)
	if err != nil {
		return nil, err
	}
	dir, err := workFolder(c.Dir, "halorun-peers-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	r := &peersRun{PeersConfig: c, dir: dir}
	if err := r.input(ctx, chain); err != nil {
		return nil, err
	}
	if err := r.programs(ctx); err != nil {
		return nil, err
	}
	if err := r.measure(ctx); err != nil {
		return nil, err
	}
	if err := r.comparePixels(ctx); err != nil {
		return nil, err
	}
	return r.report(), nil
}

// peersRun is a running comparison.
type peersRun struct {
	PeersConfig
	dir   string
	job   *peerJob
	peers []*peer
	notes []string
}

// peer is a program in a comparison.
type peer struct {
	PeerResult
	plan
	paths  []string // paths of the commands' programs
	output string
	cwd    string
}

// input paints a synthetic INPUT, or links the file into the folder. The name there is simple, so
// that no program mistakes it for an option.
func (r *peersRun) input(ctx context.Context, chain kernels.Chain) error {
	size, ok, err := ParseSynthetic(r.Input)
	if err != nil {
		return err
	}
	if ok {
		return r.make(ctx, chain, size)
	}
	path, err := platform.Abs(r.Input)
	if err != nil {
		return err
	}
	switch st, err := os.Stat(path); {
	case err != nil:
		return &raster.InputError{Name: r.Input, Err: err}
	case !st.Mode().IsRegular():
		return &raster.InputError{Name: r.Input, Err: errors.New("not a regular file; the programs read INPUT several times")}
	}
	image, err := openImage(path)
	if err != nil {
		if e := new(raster.InputError); errors.As(err, &e) {
			e.Name = r.Input
		}
		return err
	}
	info := image.Info()
	image.Close()
	if !slices.Contains([]string{"png", "jpeg", "tiff", "pnm"}, info.Format) {
		return &raster.InputError{Name: r.Input, Err: fmt.Errorf("unsupported format (%s); all programs read PNG, JPEG, TIFF and PNM", info.Format)}
	}
	if info.Depth != 8 {
		r.notes = append(r.notes, fmt.Sprintf("INPUT has %d bits per sample; not all programs reduce them to 8", info.Depth))
	}
	if err := r.plan(chain, kernels.Shape{Width: info.Width, Height: info.Height, Channels: info.Channels}, info.Format); err != nil {
		return err
	}
	r.job.input = "in." + extension(info.Format)
	return os.Symlink(path, filepath.Join(r.dir, r.job.input))
}

// make paints a synthetic INPUT in the format of the outputs.
func (r *peersRun) make(ctx context.Context, chain kernels.Chain, size Size) error {
	if err := r.plan(chain, kernels.Shape{Width: size.Width, Height: size.Height, Channels: 3}, "pnm"); err != nil {
		return err
	}
	r.job.input = "in." + extension(r.job.format)
	r.tell("making %s", r.Input)
	name := filepath.Join(r.dir, r.job.input)
	if r.job.format == "pnm" {
		if err := size.Outline(name); err != nil {
			return err
		}
		return size.Paint(ctx, name)
	}
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	defer f.Close()
	o := raster.Output{
		Width: size.Width, Height: size.Height, Channels: 3,
		Format: r.job.format, Quality: peerQuality,
	}
	if err := o.Check(); err != nil {
		return &raster.InputError{Name: r.Input, Err: err}
	}
	w := raster.NewWriter(context.Background(), local.Of(f), o, false)
	defer w.Abort()
	if err := w.Begin(); err != nil {
		return err
	}
	if err := synthetic(ctx, size, w.WriteRows); err != nil {
		return err
	}
	return errors.Join(w.Finish(), f.Close())
}

func (r *peersRun) plan(chain kernels.Chain, shape kernels.Shape, format string) (err error) {
	if r.job, err = newPeerJob(chain, shape); err != nil {
		return err
	}
	r.job.ranks, r.job.format = r.Ranks, format
	if r.Format != "" {
		r.job.format = r.Format
	}
	if r.job.format == "jpeg" && max(shape.Width, shape.Height) > math.MaxUint16 {
		return &raster.InputError{Name: r.Input, Err: errors.New("a JPEG has at most 65535 pixels a side; use another --format")}
	}
	return nil
}

func (r *peersRun) tell(format string, args ...any) {
	if r.Progress != nil {
		r.Progress(fmt.Sprintf(format, args...))
	}
}

// measure runs all programs in rounds. The first round is a warm-up and finds programs that fail.
// Each round begins with another program, so that no program always runs after the same one.
func (r *peersRun) measure(ctx context.Context) error {
	for round := range r.Repeat + 1 {
		warmUp := round == 0
		for i := range r.peers {
			p := r.peers[(i+round)%len(r.peers)]
			if p.State != Measured {
				continue
			}
			took, err := r.once(ctx, p, warmUp)
			switch {
			case ctx.Err() != nil:
				return context.Cause(ctx)
			case err != nil && p == r.peers[0]:
				return fmt.Errorf("halorun itself failed: %w", err)
			case err != nil:
				p.State, p.Reason = Failed, err.Error()
				r.tell("%s failed: %v", p.Program, err)
				continue
			}
			if warmUp {
				p.PSS = took.PSS
			} else {
				p.Seconds, p.CPUSeconds = append(p.Seconds, took.Seconds), append(p.CPUSeconds, took.CPU)
			}
			if took.RSS >= p.MaxRSS {
				p.MaxRSS, p.RSSBound = took.RSS, took.Bound
			}
			r.tell("round %d of %d: %s %.3f s", round, r.Repeat, p.Program, took.Seconds)
		}
	}
	return nil
}

// once runs a program's commands, and repeats them if they were suspended. With memory it finds
// their PSS.
func (r *peersRun) once(ctx context.Context, p *peer, memory bool) (total Cost, err error) {
	for {
		total, err = r.attempt(ctx, p, memory)
		if !total.Suspended || ctx.Err() != nil {
			return total, err
		}
		r.tell("%s was suspended and starts again", p.Program)
	}
}

func (r *peersRun) attempt(ctx context.Context, p *peer, memory bool) (total Cost, err error) {
	// The old output goes last, since a virtual machine gets memory that was just freed much sooner.
	settle(r.dir)
	out := filepath.Join(r.dir, p.output)
	if err := os.Remove(out); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Cost{}, err
	}

	over := fmt.Errorf("timed out after %v (--timeout)", r.Timeout)
	limited, cancel := context.WithTimeoutCause(ctx, r.Timeout, over)
	defer cancel()
	for i, args := range p.commands {
		took, err := Command{Path: p.paths[i], Args: args, Dir: p.cwd, Env: p.env, Suspend: r.Suspend, Grace: peerGrace, Memory: memory}.Run(limited)
		total.Suspended = total.Suspended || took.Suspended
		if err != nil {
			return total, err
		}
		total.Seconds, total.CPU, total.PSS = total.Seconds+took.Seconds, total.CPU+took.CPU, max(total.PSS, took.PSS)
		if took.RSS >= total.RSS {
			total.RSS, total.Bound = took.RSS, took.Bound
		}
	}
	st, err := os.Stat(out)
	if err != nil {
		return total, errors.New("exit status 0, but no output")
	}
	p.OutputBytes = st.Size()
	r.clean()
	return total, nil
}

// settle writes pending data of the folder's disk, so that the next program does not wait for it.
func settle(dir string) { _ = platform.SyncTree(dir) }

// clean removes vips' intermediate files.
func (r *peersRun) clean() {
	// fails only for an invalid pattern
	between, _ := filepath.Glob(filepath.Join(r.dir, "vips*.v"))
	for _, name := range between {
		_ = os.Remove(name)
	}
}

// comparePixels compares the outputs of the peers with Halorun's.
func (r *peersRun) comparePixels(ctx context.Context) error {
	for _, p := range r.peers[1:] {
		if p.State != Measured {
			continue
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		d, err := compare(filepath.Join(r.dir, r.peers[0].output), filepath.Join(r.dir, p.output))
		if err != nil {
			d = Difference{Why: strings.ReplaceAll(err.Error(), r.dir+"/", "")}
		}
		p.Pixels = &d
	}
	return nil
}

func (r *peersRun) report() *PeersReport {
	j := r.job
	report := &PeersReport{Date: time.Now().Format(time.DateOnly), Machine: ThisMachine(), Input: r.Input, Width: j.shape.Width, Height: j.shape.Height,
		Channels: j.shape.Channels, Format: j.extension(), Ranks: r.Ranks, Repeat: r.Repeat, Notes: r.notes, Ops: j.chain.Strings()}
	noisy := []string{}
	for _, p := range r.peers {
		if p.State == Measured {
			p.Median, p.Min, p.Max = Median(p.Seconds), slices.Min(p.Seconds), slices.Max(p.Seconds)
			p.MPixelPerS = float64(j.shape.Width) * float64(j.shape.Height) / 1e6 / p.Median
			p.CPU = Median(p.CPUSeconds)
			p.Ratio = p.Median / r.peers[0].Median
			for _, n := range p.notes {
				if !slices.Contains(report.Notes, n) {
					report.Notes = append(report.Notes, n)
				}
			}
			if s := ScatterOf(p.Seconds); s.Part > Noisy {
				noisy = append(noisy, fmt.Sprintf("%s %v", p.Program, s))
			}
		} else {
			p.Seconds, p.CPUSeconds, p.OutputBytes, p.MaxRSS, p.RSSBound, p.PSS = nil, nil, 0, 0, false, 0
		}
		p.Commands, p.Env = p.plan.commands, p.plan.env
		for _, args := range p.Commands {
			for i := range args {
				args[i] = strings.ReplaceAll(args[i], r.dir+"/", "")
			}
		}
		report.Programs = append(report.Programs, p.PeerResult)
	}
	if len(noisy) > 0 {
		report.Notes = append(report.Notes, Uncertain(noisy))
	}
	if report.Notes == nil {
		report.Notes = []string{}
	}
	return report
}
