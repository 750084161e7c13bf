package scaling

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"halorun/bench"
	"halorun/internal/readable"
	"halorun/job"
)

// Model is a forecast for more ranks than were measured. The time of a job with p ranks is
//
//	launch + reach·(hosts−1) + begin·m + max(w·(Σ serial + Σ divided/p) + repeated, head, disk) + transfer(p)
//		+ agreement·⌈log₂p⌉ + connect·⌈(p−1)/32⌉
//
// where m is the number of ranks on the fullest host, and w the size of the image relative to
// that of one point. The serial part of a step is the time that its slowest rank needs for any
// number of ranks: Amdahl's law, with a term for each step.
type Model struct {
	Launch   float64 `json:"launch_seconds"`            // time of a job without work
	Begin    float64 `json:"begin_seconds_per_rank"`    // time for each further rank on a host
	Reach    float64 `json:"reach_seconds_per_host"`    // time for each further host
	Repeated float64 `json:"repeated_seconds_per_rank"` // work that each further rank adds
	Head     float64 `json:"head_cpu_seconds"`          // time of the head's processor to serve all rows, for w = 1
	Disk     float64 `json:"head_disk_seconds"`         // time that the head waits for its disk, for w = 1
	Steps    []Term  `json:"steps"`
	Network  Network `json:"network"`
	// Bytes of the rank that sends and receives most: those that grow with the image, and the
	// halo rows.
	Shared   float64    `json:"shared_bytes"`
	Halo     float64    `json:"halo_bytes"`
	Empty    []Empty    `json:"empty_jobs"`
	Points   []Forecast `json:"points"` // for powers of two
	Errors   []Residual `json:"errors"` // for the measured numbers of ranks
	Mean     float64    `json:"mean_error"`
	Fastest  int        `json:"fastest"` // number of ranks with the largest speed-up
	Assuming []string   `json:"assuming"`
	Costs    []Cost     `json:"costs,omitempty"`

	threads, hostCores int
	slots              int     // ranks of a host, if jobs ran on several
	unit               float64 // pixels of an image with w = 1
	base               int
	weak               bool
	spread             bool // jobs ran on several hosts
	together           int  // number of points with more than one rank
}

// Term is the time of a step.
type Term struct {
	Name string `json:"name"`
	// independent of the number of ranks, for w = 1
	Serial float64 `json:"serial_seconds"`
	// total time of the part that ranks share, for w = 1
	Divided float64 `json:"divided_seconds"`
	Rate    float64 `json:"mpixel_per_s_of_one_thread"` // speed of the shared part
}

// Empty is the time of a job with a tiny image.
type Empty struct {
	Place
	Wall Spread `json:"wall_seconds"`
}

// Forecast is the model's result for a number of ranks.
type Forecast struct {
	Ranks      int     `json:"ranks"`
	Wall       float64 `json:"wall_seconds"`
	Speedup    float64 `json:"speedup"`
	Efficiency float64 `json:"efficiency"`
	Parts      Parts   `json:"seconds"`
}

// Parts are the terms of a forecast, in seconds.
type Parts struct {
	Launch    float64 `json:"launch"`
	Begin     float64 `json:"begin"`
	Connect   float64 `json:"connect"`
	Serial    float64 `json:"serial"`
	Divided   float64 `json:"divided"`
	Transfer  float64 `json:"transfer"`
	Agreement float64 `json:"agreement"`
	// Head and Disk are the time by which the head's processor and disk outlast the work.
	Head float64 `json:"head_cpu"`
	Disk float64 `json:"head_disk"`
}

func (p Parts) sum() float64 {
	return p.Launch + p.Begin + p.Connect + p.Serial + p.Divided + p.Transfer + p.Agreement + p.Head + p.Disk
}

// Residual is the model's error for a measured number of ranks.
type Residual struct {
	Ranks    int     `json:"ranks"`
	Measured float64 `json:"measured_seconds"`
	Modelled float64 `json:"modelled_seconds"`
	Error    float64 `json:"error"` // (modelled − measured) / measured
}

const (
	mostForecast = 1024
	// trips is the number of one-way messages for a new connection: two of TCP's handshake, and
	// four of comm's, which prove the key.
	trips = 6
	// encryptTrips is the number of further messages for encryption between hosts: TLS 1.3's
	// handshake.
	encryptTrips = 2
	// dials is the number of connections that comm opens at the same time.
	dials = 32
	// agreements is the number of collective exchanges in a job: the plan, the members, the end,
	// and its confirmation.
	agreements = 4
	// emptyJobs is the largest number of runs of each empty job.
	emptyJobs = 5
)

// model measures empty jobs and links, and makes the forecast.
func (p *Plan) model(ctx context.Context, w *workFolder, s *Study) error {
	p.say("measuring empty jobs and links for the model")
	empty, err := p.empty(ctx, w)
	if err != nil {
		return err
	}
	network := Network{}
	if len(p.Pairs) > 0 {
		network = pairsNetwork(p.Pairs)
	} else {
		links, err := loopback(ctx)
		if err != nil {
			return err
		}
		network = fitNetwork(links)
	}
	s.Model = fitModel(s, empty, network)
	if len(p.Prices) > 0 {
		disk, err := w.diskSpeed()
		if err != nil {
			return fmt.Errorf("measure the disk for the costs: %w", err)
		}
		s.Model.price(s, p.Prices, disk)
	}
	return nil
}

// empty measures jobs with a tiny image, which only start and end.
func (p *Plan) empty(ctx context.Context, w *workFolder) ([]Empty, error) {
	in := w.file("empty.ppm")
	if err := (bench.Size{Width: 8, Height: 8}).Outline(in); err != nil {
		return nil, err
	}
	jobs, o := p.Jobs, p.Jobs.Options
	jobs.Options = job.Request{
		Output: in, Ops: []string{"invert"},
		Store: o.Store, Network: o.Network, Threads: o.Threads, Checkpoint: o.Checkpoint,
		Suspend: o.Suspend,
	}
	all := make([]Empty, len(p.Places))
	walls := make([][]float64, len(all))
	for range 1 + min(p.Repeat, emptyJobs) {
		for i, place := range p.Places {
			run, _, err := jobs.timed(ctx, w, place.Ranks, input{in, true})
			if err != nil {
				return nil, err
			}
			walls[i] = append(walls[i], run.Wall)
		}
	}
	for i, place := range p.Places {
		all[i] = Empty{place, spreadOf(walls[i][1:])}
	}
	return all, nil
}

// fitModel fits the model to the measurements.
func fitModel(s *Study, empty []Empty, network Network) *Model {
	m := &Model{Network: network, Empty: empty, threads: s.Threads, base: s.Base, weak: s.Mode == Weak, hostCores: s.Machine.Cores}
	for _, h := range s.Hosts {
		m.hostCores = max(1, h.Cores) // the model assumes hosts like the last one
	}
	if last := s.Points[len(s.Points)-1]; last.Hosts > 1 {
		m.slots = last.Fullest
	}
	m.unit = s.Points[0].Input.pixels()
	if m.weak {
		m.unit /= float64(s.Base)
	}
	m.fitLaunch()
	m.Launch += max(0, s.Points[0].Lost.Start-empty[0].Wall.Median) // an empty job loads no code and lists no files
	m.fitSteps(s)
	m.fitBytes(s)
	m.fitHosts(s)
	for _, p := range s.Points {
		modelled := m.parts(p.Place).sum()
		e := Residual{p.Ranks, p.Wall.Median, modelled, modelled/p.Wall.Median - 1}
		m.Errors = append(m.Errors, e)
		m.Mean += math.Abs(e.Error) / float64(len(s.Points))
	}
	law, t0, best := s.law(), m.parts(m.like(m.base)).sum(), 0.0
	for ranks := 1; ranks <= mostForecast; ranks *= 2 {
		f := Forecast{Ranks: ranks, Parts: m.parts(m.like(ranks))}
		f.Wall = f.Parts.sum()
		f.Speedup, f.Efficiency, _ = law(m.base, ranks, t0, f.Wall)
		m.Points = append(m.Points, f)
		if f.Speedup > best {
			best, m.Fastest = f.Speedup, ranks
		}
	}
	m.assume(s)
	return m
}

// fitLaunch splits the time of empty jobs into a constant and a part for each rank on a host.
// Connections and agreement have terms of their own. If all jobs have equally full hosts, or there
// is only one job, everything counts as constant.
func (m *Model) fitLaunch() {
	var u, v, y []float64
	for _, e := range m.Empty {
		u, v, y = append(u, float64(e.Fullest)), append(v, 1), append(y, max(0, e.Wall.Median-m.connect(e.Ranks)-m.agreement(e.Ranks)))
	}
	// Among jobs with equally full hosts, the differences are due to the number of hosts.
	var hosts, times []float64
	for i, e := range m.Empty {
		if e.Fullest == m.Empty[len(m.Empty)-1].Fullest {
			hosts, times = append(hosts, float64(e.Hosts-1)), append(times, y[i])
		}
	}
	m.Reach, _ = fit(hosts, v, times)
	for i, e := range m.Empty {
		y[i] = max(0, y[i]-m.Reach*float64(e.Hosts-1))
	}
	m.Begin, m.Launch = fit(u, v, y)
}

// fitSteps splits the time of each working step into a serial and a divided part. Computing and
// checkpoints are entirely divided. If there are more threads than cores, threads take turns, so a
// step's time includes waits for other threads.
func (m *Model) fitSteps(s *Study) {
	names := stepNames()
	for k, name := range names {
		codec := name == "read" || name == "write"
		if !codec && name != "compute" && name != "checkpoint" {
			continue
		}
		var u, v, y []float64
		for _, p := range s.Points {
			w := p.Input.pixels() / m.unit
			u, v = append(u, 0), append(v, w/float64(p.Ranks))
			if codec {
				u[len(u)-1] = w
			}
			y = append(y, *p.Slowest.Steps()[k]/m.crowd(p.Place))
		}
		t := Term{Name: name}
		if t.Serial, t.Divided = fit(u, v, y); t.Divided > 0 {
			t.Rate = m.unit / 1e6 / (t.Divided * float64(m.threads))
		}
		m.Steps = append(m.Steps, t)
	}
}

// crowd returns the number of threads for each core, at least 1.
func (m *Model) crowd(p Place) float64 {
	return max(1, float64(p.Ranks*m.threads)/float64(max(1, p.Cores)))
}

// fitBytes splits the moved bytes into a part that grows with the image and the halo rows. With a
// single number of ranks, everything counts as the former.
func (m *Model) fitBytes(s *Study) {
	var u, v, y []float64
	for _, p := range s.Points {
		if p.Ranks > 1 {
			u, v = append(u, 1), append(v, p.Input.pixels()/m.unit*(1-1/float64(p.Ranks)))
			y = append(y, float64(p.MostBytes))
		}
	}
	m.together = len(y)
	m.Halo, m.Shared = fit(u, v, y)
}

// connect returns the time in which the ranks connect to each other. A rank opens several
// connections at the same time.
func (m *Model) connect(ranks int) float64 {
	n := trips
	if m.Network.Kind != "loopback" {
		n += encryptTrips
	}
	return float64(n*((ranks-1+dials-1)/dials)) * m.Network.Latency
}

// agreement returns the time of the collective exchanges.
func (m *Model) agreement(ranks int) float64 {
	return agreements * rounds(ranks) * m.Network.Latency
}

// rounds returns the number of rounds until n ranks know what one rank knows, if each informs one
// other rank in each round.
func rounds(n int) float64 { return math.Ceil(math.Log2(float64(n))) }

// parts returns the model's terms for a placement.
func (m *Model) parts(p Place) Parts {
	n, w := float64(p.Ranks), 1.0
	if m.weak {
		w = n
	}
	t := Parts{
		Launch: m.Launch + m.Reach*float64(p.Hosts-1), Begin: m.Begin * float64(p.Fullest),
		Connect: m.connect(p.Ranks), Agreement: m.agreement(p.Ranks),
	}
	for _, s := range m.Steps {
		t.Serial += w * s.Serial
		t.Divided += w * s.Divided / n * m.crowd(p)
	}
	if p.Ranks > 1 {
		if bytes := w*m.Shared*(1-1/n) + m.Halo; bytes > 0 {
			t.Transfer = m.Network.seconds(bytes)
		}
	}
	t.Divided += (m.Repeated*(n-1) + m.moving(p, w)) / n * m.crowd(p)
	work := t.Serial + t.Divided
	t.Head = max(0, m.moving(p, w)-work)
	t.Disk = max(0, w*m.Disk-work-t.Head)
	if m.spread { // the work includes the processors' part of transfers, and the network runs beside them
		t.Transfer = max(0, t.Transfer-work-t.Head-t.Disk)
	}
	return t
}

// like returns the placement of ranks on hosts like the measured one, or the last of several, with
// a core for each thread.
func (m *Model) like(ranks int) Place {
	full := min(ranks, max(1, m.hostCores/m.threads), cmp.Or(m.slots, ranks))
	return Place{Ranks: ranks, Cores: ranks * m.threads, Fullest: full, Hosts: (ranks + full - 1) / full}
}

func (m *Model) assume(s *Study) {
	say := func(format string, args ...any) { m.Assuming = append(m.Assuming, fmt.Sprintf(format, args...)) }
	say("each thread has a core, on enough hosts of %s like the measured one", readable.Count(m.hostCores, "core"))
	say("the files are where they were in the measured jobs, and as much of them is cached")
	if m.Network.Kind == "loopback" {
		say("links between hosts are as fast as the measured ones within this machine; with a slower network, transfer, agreement and connect take proportionally longer")
	}
	if len(s.Points) < 3 {
		say("serial and divided parts are right, although %s of ranks cannot separate them well; measure 3 or more", readable.Count(len(s.Points), "number"))
	}
	for _, p := range s.Points {
		if p.Oversubscribed {
			say("threads took turns if there were more ranks than cores")
			break
		}
	}
}
