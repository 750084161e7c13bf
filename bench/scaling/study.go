package scaling

import (
	"cmp"
	"math"
	"slices"
	"time"

	"halorun/bench"
	"halorun/internal/rankstats"
	"halorun/job"
)

// Study holds all results, and is saved as scaling.json. Scripts rely on its names.
type Study struct {
	Version   string    `json:"version"` // of Halorun
	Command   []string  `json:"command"`
	Began     time.Time `json:"began"`
	Seconds   float64   `json:"seconds"` // duration of the measurement
	Machine   Machine   `json:"machine"`
	Hosts     []Host    `json:"hosts"` // empty if all ranks ran on this machine
	Mode      string    `json:"mode"`  // strong or weak
	Input     string    `json:"input"` // as typed
	Ops       []string  `json:"ops"`   // normalised
	Flags     []string  `json:"flags"` // flags of the jobs
	Threads   int       `json:"threads"`
	Repeat    int       `json:"repeat"`
	Base      int       `json:"base"` // number of ranks that speed-up refers to
	Points    []Point   `json:"points"`
	Identical bool      `json:"identical"` // all outputs of an image are identical
	Differ    []string  `json:"differ"`    // differing outputs
	Warnings  []string  `json:"warnings"`
	Model     *Model    `json:"model,omitempty"`

	output string // the last part of the name of OUTPUT
}

// Host is a host with ranks.
type Host struct {
	Host        string `json:"host"`
	Slots       int    `json:"slots"`
	Cores       int    `json:"cores"` // as reported by the host; otherwise its slots
	Arch        string `json:"arch"`
	MemoryBytes uint64 `json:"memory_bytes"`
}

// Image is a job's input or output.
type Image struct {
	Width    int    `json:"width"`
	Height   int    `json:"height"`
	Channels int    `json:"channels"`
	Depth    int    `json:"depth"`
	Format   string `json:"format"`
	Codec    string `json:"codec"`
	// Count and Pixels are set for many images or planes, whose sizes may differ.
	Count  int     `json:"count,omitempty"`
	Pixels float64 `json:"pixels,omitempty"`
}

func (p Image) pixels() float64 { return cmp.Or(p.Pixels, float64(p.Width)*float64(p.Height), 1) }

// bytes returns the size of the decoded image.
func (p Image) bytes() float64 { return p.pixels() * float64(p.Channels*max(1, p.Depth/8)) }

// Point holds the measurements for one number of ranks.
type Point struct {
	Place
	Input      Image    `json:"input"`
	Output     Image    `json:"output"`
	Wall       Spread   `json:"wall_seconds"`
	Speedup    float64  `json:"speedup"`
	Efficiency float64  `json:"efficiency"`
	Serial     *float64 `json:"serial_fraction"` // null for the base
	MPixelPerS float64  `json:"mpixel_per_s"`
	// Steps has the seconds that a thread spent in each step, averaged over ranks, and Slowest the
	// maximum of all ranks. Both are from the run whose time is closest to the median.
	Steps   Steps `json:"seconds"`
	Slowest Steps `json:"slowest_seconds"`
	// Timeline and Lost are from that run, too.
	Timeline []job.Span `json:"timeline"`
	Lost     Lost       `json:"lost_seconds"`
	// median over runs of (maximum / mean of the ranks' compute times) - 1
	Imbalance float64 `json:"imbalance"`
	Bytes     int64   `json:"bytes_moved"`
	MostBytes int64   `json:"most_bytes_of_a_rank"` // of the rank that sent and received most
	// CPU and MostCPU are medians of the CPU seconds of all ranks, and of the busiest one.
	CPU     float64 `json:"cpu_seconds"`
	MostCPU float64 `json:"most_cpu_seconds_of_a_rank"`
	Ceiling float64 `json:"ceiling"` // the speed-up that MostCPU allows
	Work    float64 `json:"work"`    // CPU for each pixel, relative to the base
	// of the outputs; a single one if all are identical
	Checksums []string `json:"checksums"`
	WarmUp    *Run     `json:"warm_up,omitempty"` // run before the measured ones
	Runs      []Run    `json:"runs"`
	// in weak scaling, a run on the same image with another number of ranks
	Check *Run `json:"check,omitempty"`

	typical Run // whose time is closest to the median
}

// Place describes the placement of a number of ranks.
type Place struct {
	Ranks int `json:"ranks"`
	// cores that the ranks can use: at most one for each thread
	Cores          int  `json:"cores"`
	Fullest        int  `json:"fullest"` // ranks on the fullest host
	Hosts          int  `json:"hosts"`   // number of hosts with ranks
	Oversubscribed bool `json:"more_than_cores"`
}

// Run is one job.
type Run struct {
	Ranks     int     `json:"ranks"`
	Round     int     `json:"round"`        // from 1; 0 for a warm-up or check
	Wall      float64 `json:"wall_seconds"` // duration of the process
	Checksum  string  `json:"checksum"`     // of the output
	Imbalance float64 `json:"imbalance"`
	Restarts  int     `json:"restarts"`
	Bytes     int64   `json:"bytes_moved"`
	CPU       float64 `json:"cpu_seconds"`
	Limit     string  `json:"limit"` // what limited the job's speed
	LimitHost string  `json:"limit_host"`

	timeline       []job.Span
	decoded        float64 // pixels
	mostCPU        float64
	busy           float64 // seconds of all threads
	idleCode       float64 // of those, in which user code needed no processor
	serving        float64 // CPU seconds of the head beyond those for its own rows
	disk           float64 // seconds that the head waited for its disk
	rawBytes       float64 // that decoding INPUT on the head adds to what it sends
	spread         bool    // the ranks were on several hosts
	steps, slowest Steps
	mostBytes      int64
	fileBytes      int64 // of INPUT and OUTPUT
}

// Spread is a median with the minimum and maximum.
type Spread struct {
	Median float64 `json:"median"`
	Min    float64 `json:"min"`
	Max    float64 `json:"max"`
}

func spreadOf(values []float64) Spread {
	return Spread{bench.Median(values), slices.Min(values), slices.Max(values)}
}

// Steps holds the seconds in each step of a job, such as reading, computing and writing.
type Steps struct{ rankstats.Seconds }

// stepNames returns the names for the values of Seconds.Steps.
func stepNames() []string {
	return []string{"start", "read", "scatter", "halo", "compute", "checkpoint", "gather", "write"}
}

// The modes.
const (
	Strong = "strong"
	Weak   = "weak"
)

// law returns the function for the study's mode.
func (s *Study) law() func(base, ranks int, t0, t float64) (speedup, efficiency float64, serial *float64) {
	if s.Mode == Weak {
		return weak
	}
	return strong
}

// walls returns the times of all runs.
func (p *Point) walls() (all []float64) {
	for _, r := range p.Runs {
		all = append(all, r.Wall)
	}
	return all
}

// settle computes the results from the runs.
func (s *Study) settle() {
	slices.SortFunc(s.Points, func(a, b Point) int { return a.Ranks - b.Ranks })
	s.Base = s.Points[0].Ranks
	for i := range s.Points {
		p := &s.Points[i]
		var imbalances, cpu, most []float64
		for _, r := range p.Runs {
			imbalances = append(imbalances, r.Imbalance)
			cpu, most = append(cpu, r.CPU), append(most, r.mostCPU)
		}
		p.Wall, p.Imbalance = spreadOf(p.walls()), bench.Median(imbalances)
		typical := p.Runs[0]
		for _, r := range p.Runs {
			if math.Abs(r.Wall-p.Wall.Median) < math.Abs(typical.Wall-p.Wall.Median) {
				typical = r
			}
		}
		p.Steps, p.Slowest, p.Bytes, p.MostBytes = typical.steps, typical.slowest, typical.Bytes, typical.mostBytes
		p.Speedup, p.Efficiency, p.Serial = s.law()(s.Base, p.Ranks, s.Points[0].Wall.Median, p.Wall.Median)
		p.typical, p.CPU, p.MostCPU = typical, bench.Median(cpu), bench.Median(most)
		base := &s.Points[0]
		size := ratio(p.Input.pixels(), base.Input.pixels())
		p.Ceiling, p.Work = ratio(size*base.MostCPU, p.MostCPU), ratio(p.CPU, size*base.CPU)
		p.Timeline, p.Lost = append([]job.Span{}, typical.timeline...), lostIn(typical)
		p.MPixelPerS = p.Input.pixels() / 1e6 / p.Wall.Median
	}
	s.compare()
	s.doubt()
}
