package scaling

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"halorun/bench"
	"halorun/internal/readable"
)

// fit finds the coefficients that rows were made of, and never returns negative ones.
func TestFit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, b := rapid.Float64Range(0, 5).Draw(t, "a"), rapid.Float64Range(0, 5).Draw(t, "b")
		var u, v, y []float64
		for p := 1; p <= 1<<rapid.IntRange(1, 5).Draw(t, "points"); p *= 2 {
			u, v = append(u, 1), append(v, 1/float64(p))
			y = append(y, a+b/float64(p))
		}
		if ga, gb := fit(u, v, y); math.Abs(ga-a) > 1e-6 || math.Abs(gb-b) > 1e-6 {
			t.Fatalf("%v and %v, want %v and %v", ga, gb, a, b)
		}
		noise := rapid.SliceOfN(rapid.Float64Range(-3, 3), len(y), len(y)).Draw(t, "noise")
		if a, b := fit(u, v, noise); a < 0 || b < 0 {
			t.Fatalf("%v and %v", a, b)
		}
	})
	if a, b := fit([]float64{1}, []float64{0.5}, []float64{3}); a != 0 || b != 6 {
		t.Errorf("a single row: %v and %v", a, b)
	}
	if a, b := fit(nil, nil, nil); a != 0 || b != 0 {
		t.Errorf("no row: %v and %v", a, b)
	}
}

func TestFitNetwork(t *testing.T) {
	const latency, rate = 20e-6, 1.5e9
	var links []Link
	for _, n := range []float64{8, 4096, 65536, 1 << 20} {
		links = append(links, Link{n, latency + n/rate})
	}
	n := fitNetwork(links)
	if math.Abs(n.Latency-latency) > 1e-10 || math.Abs(n.BytesPerSecond-rate) > 1 || *n.Error > 1e-6 {
		t.Errorf("%+v", n)
	}
}

// The network between hosts has the medians of all pairs, and no error of a fit.
func TestPairsNetwork(t *testing.T) {
	n := pairsNetwork([]Pair{{"a", "b", 2e-4, 1e9}, {"b", "a", 4e-4, 3e9}, {"a", "c", 9e-4, 2e9}})
	if n.Kind != "hosts" || n.Latency != 2e-4 || n.BytesPerSecond != 2e9 || n.Error != nil || len(n.Pairs) != 3 {
		t.Errorf("%+v", n)
	}
}

// world is a simulated machine that follows the model exactly.
type world struct {
	launch, begin             float64
	readSerial, readDivided   float64
	compute                   float64
	writeSerial, writeDivided float64
	shared, halo              float64
	network                   Network
	threads, cores            int
	weak                      bool
}

// study simulates measurements with some numbers of ranks.
func (w *world) study(ranks ...int) (*Study, []Empty) {
	s := &Study{Mode: Strong, Threads: w.threads, Repeat: 1, Machine: Machine{Machine: bench.Machine{Cores: w.cores}}}
	if w.weak {
		s.Mode = Weak
	}
	var empty []Empty
	for _, n := range ranks {
		p := Point{Place: Place{Ranks: n}, Input: Image{Width: 1000, Height: 1000}}
		p.Count(make([]int, n), []Host{{Cores: w.cores}}, w.threads)
		size := 1.0
		if w.weak {
			size = float64(n)
			p.Input.Height *= n
		}
		crowd := max(1, float64(n*w.threads)/float64(p.Cores))
		r := Run{Ranks: n, Checksum: fmt.Sprint(p.Input.Height)}
		r.slowest.Read = size * (w.readSerial + w.readDivided/float64(n))
		r.slowest.Compute = size * w.compute / float64(n)
		r.slowest.Write = size * (w.writeSerial + w.writeDivided/float64(n))
		r.Wall = w.launch + w.begin*float64(n) + size*(w.readSerial+w.writeSerial) + crowd*size*(w.readDivided+w.compute+w.writeDivided)/float64(n)
		for _, v := range r.slowest.Steps() {
			*v *= crowd
		}
		if n > 1 {
			bytes := size*w.shared*(1-1/float64(n)) + w.halo
			r.mostBytes = int64(bytes)
			r.Wall += w.network.seconds(bytes) + w.together(n)
		}
		p.Runs = []Run{r}
		s.Points = append(s.Points, p)
		empty = append(empty, Empty{p.Place, spreadOf([]float64{w.launch + w.begin*float64(n) + w.together(n)})})
	}
	s.settle()
	return s, empty
}

// together returns the network time of n ranks in any job: four one-way messages for each doubling
// of the ranks that know something, and for each 32 simultaneous connections six for the handshakes
// of TCP and comm, and two for TLS between hosts.
func (w *world) together(n int) float64 {
	oneWay := 4 * map[int]float64{1: 0, 2: 1, 4: 2, 8: 3, 33: 6, 34: 6}[n]
	connect := 6.0
	if w.network.Kind == "hosts" {
		connect = 8
	}
	switch {
	case n > 33:
		oneWay += 2 * connect
	case n > 1:
		oneWay += connect
	}
	return oneWay * w.network.Latency
}

// The model finds the parameters of simulated machines, without an error.
func TestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func(name string, lo, hi float64) float64 { return rapid.Float64Range(lo, hi).Draw(t, name) }
		w := &world{
			launch: draw("launch", 0.02, 0.2), begin: draw("begin", 0.001, 0.02), readSerial: draw("readSerial", 0, 0.5), readDivided: draw("readDivided", 0.01, 2),
			compute: draw("compute", 0.1, 10), writeSerial: draw("writeSerial", 0, 0.5), writeDivided: draw("writeDivided", 0.01, 2),
			shared: draw("shared", 1e3, 1e9), halo: draw("halo", 0, 1e6), network: Network{Kind: rapid.SampledFrom([]string{"loopback", "hosts"}).Draw(t, "kind"), Latency: draw("latency", 0, 1e-3), BytesPerSecond: 1e9},
			threads: rapid.IntRange(1, 3).Draw(t, "threads"), cores: rapid.IntRange(1, 16).Draw(t, "cores"), weak: rapid.Bool().Draw(t, "weak"),
		}
		s, empty := w.study(1, 2, 4, 8, 33, 34)
		m := fitModel(s, empty, w.network)
		if m.Mean > 1e-3 {
			t.Fatalf("errors %+v of %+v", m.Errors, w)
		}
		got := []float64{m.Launch, m.Begin, m.Steps[0].Serial, m.Steps[0].Divided, m.Steps[1].Serial, m.Steps[1].Divided, m.Steps[3].Serial, m.Steps[3].Divided}
		want := []float64{w.launch, w.begin, w.readSerial, w.readDivided, 0, w.compute, w.writeSerial, w.writeDivided}
		for i := range want {
			if math.Abs(got[i]-want[i]) > 1e-6*max(1, want[i]) {
				t.Fatalf("term %d is %v, want %v", i, got[i], want[i])
			}
		}
		if rate := 1 / (w.compute * float64(w.threads)); math.Abs(m.Steps[1].Rate-rate) > 1e-6*rate {
			t.Fatalf("%v Mpixel/s, want %v", m.Steps[1].Rate, rate)
		}
		// For many ranks, the time depends only on the terms.
		last := m.Points[len(m.Points)-1]
		size := 1.0
		if w.weak {
			size = mostForecast
		}
		divided := size * (w.readDivided + w.compute + w.writeDivided) / mostForecast
		if last.Ranks != mostForecast || math.Abs(last.Parts.Divided-divided) > 1e-6*divided || math.Abs(last.Parts.sum()-last.Wall) > 1e-9 {
			t.Fatalf("%+v, divided %v", last, divided)
		}
	})
}

// With a single number of ranks the model names its uncertain assumption.
func TestModelOfOnePoint(t *testing.T) {
	w := &world{launch: 0.1, compute: 1, threads: 1, cores: 2, network: Network{Latency: 1e-5, BytesPerSecond: 1e9}}
	s, empty := w.study(1)
	m := fitModel(s, empty, w.network)
	if m.Mean > 1e-9 || math.Abs(m.Launch-0.1) > 1e-9 || m.Begin != 0 || m.Steps[1].Divided != 1 {
		t.Errorf("%+v", m)
	}
	if len(m.Assuming) < 3 {
		t.Errorf("nothing is said about one point: %q", m.Assuming)
	}
}

// If all hosts are equally full in all jobs, the time for each rank cannot be separated from the
// constant part, so more ranks must not make a host slower. With one number of ranks above one,
// halo rows cannot be separated from bytes that grow with the image.
func TestModelOfEquallyFull(t *testing.T) {
	w := &world{launch: 0.1, begin: 0.02, compute: 1, shared: 1e6, halo: 1e5, threads: 1, cores: 8, weak: true, network: Network{Kind: "hosts", Latency: 1e-4, BytesPerSecond: 1e9}}
	s, empty := w.study(1, 2)
	for i := range empty {
		empty[i].Fullest = 2
		empty[i].Wall = spreadOf([]float64{0.14 + w.together(empty[i].Ranks)})
	}
	m := fitModel(s, empty, w.network)
	if math.Abs(m.Launch-0.14) > 1e-9 || m.Begin != 0 {
		t.Errorf("launch %v, begin %v", m.Launch, m.Begin)
	}
	if math.Abs(m.Shared-1.1e6) > 2 || m.Halo != 0 {
		t.Errorf("shared %v, halo %v", m.Shared, m.Halo)
	}
	// The moved bytes are then a single number.
	notes := m.terms().Notes
	if moved := notes[len(notes)-1]; !strings.Contains(moved, readable.Bytes(m.Shared)) || strings.Contains(moved, readable.Bytes(m.Halo)) {
		t.Error(moved)
	}
}

// On several hosts, the model finds the time for each host, the repeated work and the head's part.
func TestModelOfHosts(t *testing.T) {
	const stretch, work, repeated, head, reach = 10, 8, 0.1, 0.5, 0.2
	s := &Study{Threads: 1, Hosts: []Host{{Cores: 1}}}
	var empty []Empty
	for _, n := range []float64{1, 2, 4} {
		place := Place{Ranks: int(n), Cores: int(n), Fullest: 1, Hosts: int(n)}
		r := Run{Wall: 1, serving: head * (1 - 1/n), decoded: work + repeated*(n-1)}
		r.CPU = work + repeated*(n-1) + r.serving
		r.busy, r.mostCPU, r.steps.Compute = stretch*r.CPU, r.CPU/n, 1
		s.Points = append(s.Points, Point{Place: place, Input: Image{Width: 1, Height: 1}, Runs: []Run{r}})
		empty = append(empty, Empty{place, Spread{Median: 1 + reach*(n-1)}})
	}
	s.settle()
	m := fitModel(s, empty, Network{})
	for _, f := range m.Points {
		n := float64(f.Ranks)
		serving := head * (1 - 1/n)
		if want := 1 + reach*(n-1) + stretch*max(serving, (work+repeated*(n-1)+serving)/n); math.Abs(f.Wall-want) > 1e-6 {
			t.Errorf("%+v, want %v", f, want)
		}
	}
	if p := s.Points[2]; math.Abs(p.Work-p.CPU/work)+math.Abs(p.Ceiling-4/p.Work) > 1e-9 {
		t.Errorf("%+v", p)
	}
}

// A function that waits uses CPU seconds only to start, once on each rank.
func TestModelOfWaitingFunction(t *testing.T) {
	const calls, start = 8, 0.4
	s := &Study{Threads: 1, Hosts: []Host{{Cores: 1}}}
	var empty []Empty
	for _, n := range []float64{1, 2, 4} {
		place := Place{Ranks: int(n), Cores: int(n), Fullest: 1, Hosts: int(n)}
		r := Run{Wall: 1 + calls/n, CPU: start * n, mostCPU: start, busy: calls, idleCode: calls - start*n, decoded: 1}
		r.steps.Compute = calls / n
		s.Points = append(s.Points, Point{Place: place, Input: Image{Width: 1, Height: 1}, Runs: []Run{r}})
		empty = append(empty, Empty{place, Spread{Median: 1}})
	}
	s.settle()
	if m := fitModel(s, empty, Network{}); m.Mean > 1e-6 {
		t.Errorf("%+v", m.Errors)
	}
}
