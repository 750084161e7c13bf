package progress

import (
	"time"

	"halorun/internal/rankstats"
	"halorun/launcher/observe"
)

// Standing is the progress of a job at one time.
type Standing struct {
	Time     time.Time
	State    string
	Waiting  string // for what the job waits, or ""
	Elapsed  time.Duration
	Fraction float64       // 0 to 1; 1 only when the job is done, below 0 if unknown
	Left     time.Duration // estimated time until the end; below 0 if unknown
	Writing  bool          // everything is computed, but OUTPUT is not in place yet
	// For a single image: its size, and the speed, which counts all stages alike.
	Megapixels, MegapixelsPerSecond float64
	// For a batch. The speed does not count images of earlier attempts.
	Images          *observe.Images
	ImagesPerSecond float64
	Ranks           []Rank // in rank order
	Hosts           []Host // in rank order; the head's host is first
	Fleet           []observe.Host
}

// Rank is the state of a rank.
type Rank struct {
	*observe.Rank
	rankstats.Part
	// time since the last report; stops when the job begins to put OUTPUT in place
	Silent time.Duration
	Gone   bool // the other ranks continue in a later epoch without this one
	Rates
}

// Rates are amounts per second.
type Rates struct {
	Megapixels, Images float64
	CPU                float64 // processor seconds
	Sent, Received     float64 // bytes
}

// Host sums up the ranks of a host.
type Host struct {
	Name     string
	Ranks    int
	Resident int64 // bytes
	Silent   time.Duration
	Rates
}

const (
	// window is the time over which speeds are averaged: long enough for steady numbers, short
	// enough to follow changes.
	window = 15 * time.Second
	// spacing is the time between two samples of each rank's counters, and remembered the number of
	// samples.
	spacing    = time.Second
	remembered = 4
	// carried is the part of the window that is kept when the number of ranks changes.
	carried = time.Second
	// almost is the largest fraction before OUTPUT is in place.
	almost = 0.999
	// pixelsPerFile take about as long as opening and creating the files of an image.
	pixelsPerFile = 20_000
)

// Meter computes the progress of a job from successive snapshots.
type Meter struct {
	shown   float64 // the largest fraction so far
	epoch   uint32
	size    int      // number of ranks
	moments []moment // within the window
	details []detail
	gap     time.Duration // shortest time between two snapshots
	written time.Time     // when OUTPUT should be written; zero while ranks compute
}

// moment is the amount of finished work at one time.
type moment struct {
	at     time.Time
	rows   float64 // finished rows of all stages together
	images float64
	pixels float64 // of those
}

// detail holds the counters of all members at one time.
type detail struct {
	at time.Time
	of map[uint32]rankstats.Part
}

// Take returns the progress. Call it with successive snapshots of one job.
func (m *Meter) Take(s *observe.Status) Standing {
	st := Standing{
		Time: s.Time, State: s.State, Elapsed: max(0, s.Time.Sub(s.Began)), Fraction: -1, Left: -1, Images: s.Images, Fleet: s.Fleet,
		Megapixels: float64(s.Image.Width) * float64(s.Image.Height) / 1e6, Waiting: s.Waiting,
	}
	if s.End != nil {
		st.Elapsed = max(0, s.End.Time.Sub(s.Began))
	}
	st.Ranks = ranksOf(s)
	now, all := moment{at: s.Time}, 0.0
	if p := s.Images; p != nil {
		now.images, now.pixels = float64(p.Done+p.Failed)+p.Begun, p.PixelsDone
		if p.Listed {
			all = float64(p.All)
			st.Fraction = 1
			if p.All > 0 {
				st.Fraction = (now.images + float64(p.Resumed)) / all
			}
		}
	} else if rows, done, epoch, ok := rankstats.RowsOf(partsOf(st.Ranks, s.Lost)); ok {
		all, now.rows = rows, done
		st.Fraction = done / rows
		planned := m.epoch > 0 && s.Last != nil && s.Last.Planned()
		if epoch != m.epoch && !planned {
			m.moments = nil // rows were lost with a rank; without this the speed would be negative
		}
		m.epoch = epoch
	}
	m.remember(now)
	if s.Size != m.size {
		m.size = s.Size
		m.forget(now.at.Add(-carried))
	}
	m.rate(&st, now, all, unwritten(s, st.Ranks, all))
	m.countDown(&st, s)
	m.share(&st, s, all)
	switch {
	case s.State == observe.Done:
		st.Fraction, st.Left = 1, 0
	case st.Fraction >= 0:
		m.shown = max(m.shown, min(st.Fraction, almost))
		st.Fraction = m.shown
	}
	if s.End != nil && s.State != observe.Done {
		st.Left = -1
	}
	return st
}

// ranksOf decodes the reports of all ranks.
func ranksOf(s *observe.Status) []Rank {
	var all []Rank
	latest := uint32(0)
	until := s.Time
	if s.Committing != nil {
		until = *s.Committing
	}
	for i := range s.Ranks {
		r := Rank{Rank: &s.Ranks[i], Part: s.Ranks[i].Part}
		r.Silent = max(0, until.Sub(r.Heard))
		latest = max(latest, r.Epoch)
		all = append(all, r)
	}
	for i := range all {
		all[i].Gone = all[i].Epoch < latest && s.Time.Sub(all[i].Heard) > silence
	}
	return all
}

// partsOf returns the results of present and former ranks.
func partsOf(ranks []Rank, former []observe.Rank) []rankstats.Part {
	parts := make([]rankstats.Part, 0, len(ranks)+len(former))
	for _, r := range ranks {
		parts = append(parts, r.Part)
	}
	for i := range former {
		parts = append(parts, former[i].Part)
	}
	return parts
}

// unwritten returns the work of encoding and writing computed tiles that the head has not written
// yet, as a number of rows that take as long to compute. It is 0 if ranks write OUTPUT themselves:
// then a tile is written right after it is computed.
func unwritten(s *observe.Status, ranks []Rank, all float64) float64 {
	var computed, gathered int64 // rows of OUTPUT
	var writing, busy float64    // seconds
	for _, r := range partsOf(ranks, s.Left) {
		computed += r.Rows - r.TilesRestored*r.TileRows
		for _, tiles := range r.Taken {
			gathered += tiles * r.TileRows
		}
		s := r.Seconds // without Gather, which is mostly waiting
		busy += s.Start + s.Read + s.Scatter + s.Halo + s.Compute + s.Checkpoint + s.Write
		writing += s.Write
	}
	if gathered == 0 || computed <= gathered || busy == 0 || s.Image.Height == 0 {
		return 0
	}
	stages := all / float64(s.Image.Height)
	return float64(computed-gathered) * stages * writing / busy
}

// countDown takes over the remaining time once everything is computed: from then on the speed says
// nothing about the encoding, writing and renaming that is left.
func (m *Meter) countDown(st *Standing, s *observe.Status) {
	st.Writing = s.End == nil && (st.Fraction >= 1 || s.Committing != nil)
	if !st.Writing {
		m.written = time.Time{}
		return
	}
	if m.written.IsZero() {
		m.written = s.Time.Add(max(0, st.Left))
	}
	if st.Left = m.written.Sub(s.Time); st.Left <= 0 || s.Committing != nil {
		st.Left = -1
	}
}

// remember adds a moment and drops those before the window.
func (m *Meter) remember(now moment) {
	if n := len(m.moments); n > 0 {
		gap := now.at.Sub(m.moments[n-1].at)
		if m.gap > 0 && gap > 4*m.gap+2*time.Second {
			m.moments, m.details = nil, nil // the job was suspended, or nobody asked for a while
		}
		if m.gap == 0 || gap > 0 && gap < m.gap {
			m.gap = gap
		}
	}
	m.moments = append(m.moments, now)
	m.forget(now.at.Add(-window))
}

// forget drops the moments that the speed since a time does not need.
func (m *Meter) forget(since time.Time) {
	for len(m.moments) > 2 && !m.moments[1].at.After(since) {
		m.moments = m.moments[1:]
	}
}

// rate sets the speed and the remaining time. OUTPUT's unwritten rows count as further rows to
// compute.
func (m *Meter) rate(st *Standing, now moment, all, unwritten float64) {
	first := m.moments[0]
	took := now.at.Sub(first.at).Seconds()
	rows, images, pixels := now.rows-first.rows, now.images-first.images, now.pixels-first.pixels
	if took < spacing.Seconds()/2 && now.images > 0 {
		took, images, pixels = st.Elapsed.Seconds(), now.images, now.pixels // average since the start
	}
	if took <= 0 {
		return
	}
	left, speed := -1.0, 0.0
	if st.Images != nil {
		st.ImagesPerSecond = max(0, images/took)
		left, speed = all-now.images-float64(st.Images.Resumed), st.ImagesPerSecond
		if st.Images.PixelsLeft > 0 && pixels > 0 { // the largest images start first
			left, speed = st.Images.PixelsLeft+left*pixelsPerFile, pixels/took+speed*pixelsPerFile
		}
	} else if all > 0 {
		speed = max(0, rows/took)
		st.MegapixelsPerSecond = speed / all * st.Megapixels
		left = all - now.rows + unwritten
	}
	if all > 0 && left >= 0 && speed > 0 {
		if seconds := left / speed; seconds < 1e9 {
			st.Left = time.Duration(seconds * float64(time.Second))
		}
	}
}

// share sets the speeds of ranks and hosts.
func (m *Meter) share(st *Standing, s *observe.Status, all float64) {
	if n := len(m.details); n == 0 || s.Time.Sub(m.details[n-1].at) >= spacing {
		d := detail{s.Time, make(map[uint32]rankstats.Part, len(st.Ranks))}
		for _, r := range st.Ranks {
			d.of[r.Member] = r.Part
		}
		m.details = append(m.details, d)
		if len(m.details) > remembered {
			m.details = m.details[1:]
		}
	}
	before := m.details[0]
	took := s.Time.Sub(before.at).Seconds()
	perRow := 0.0
	if all > 0 && s.Images == nil {
		perRow = st.Megapixels / all
	}
	hosts := make(map[string]int)
	for i := range st.Ranks {
		r := &st.Ranks[i]
		if was, ok := before.of[r.Member]; ok && took > 0 {
			r.Rates = Rates{
				Megapixels: max(0, float64(r.Computed-was.Computed)) * perRow / took, Images: max(0, float64(r.Part.Images-was.Images)) / took,
				CPU: max(0, r.CPUSeconds-was.CPUSeconds) / took, Sent: max(0, float64(r.BytesSent-was.BytesSent)) / took,
				Received: max(0, float64(r.BytesReceived-was.BytesReceived)) / took,
			}
		}
		n, ok := hosts[r.Host]
		if !ok {
			n = len(st.Hosts)
			hosts[r.Host] = n
			st.Hosts = append(st.Hosts, Host{Name: r.Host})
		}
		if r.Gone {
			continue
		}
		h := &st.Hosts[n]
		if r.Rank.Rank >= 0 {
			h.Ranks++
		}
		h.Resident += r.ResidentBytes
		h.Silent = max(h.Silent, r.Silent)
		h.Add(r.Rates)
	}
}

// Add adds the rates of o.
func (r *Rates) Add(o Rates) {
	r.Megapixels += o.Megapixels
	r.Images += o.Images
	r.CPU += o.CPU
	r.Sent += o.Sent
	r.Received += o.Received
}
