package objects

import (
	"sync"
	"sync/atomic"

	"halorun/internal/scratch"
	"halorun/kernels"
)

// mostRuns is how many runs are merged at a time.
const mostRuns = 128

// Pages has what the threads of a process have measured: runs of records, each sorted by label, and cut into pieces.
type Pages struct {
	layout *Layout
	spill  *scratch.Spill
	count  atomic.Int64 // of pieces so far

	mu        sync.Mutex
	runs      []run // that belong to no subtotal
	subtotals map[kernels.Rows][]run
}

// run has the numbers of its pieces in the spill buffer.
type run []int

// NewPages returns empty Pages that use a scratch file beyond budget bytes.
func (l *Layout) NewPages(budget int64, create scratch.Maker) *Pages {
	return &Pages{layout: l, spill: scratch.NewSpill(budget, create), subtotals: make(map[kernels.Rows][]run)}
}

// Close removes the scratch file.
func (p *Pages) Close() { p.spill.Close() }

// appender returns a function that keeps pieces. An empty one ends their run, which is then appended to runs.
func (p *Pages) appender(runs *[]run) func(piece []byte) error {
	var r run
	return func(piece []byte) error {
		if len(piece) > 0 {
			r = append(r, int(p.count.Add(1)))
			return p.spill.Put(r[len(r)-1], piece)
		}
		if r != nil {
			*runs, r = append(*runs, r), nil
		}
		return nil
	}
}

// source returns the pieces of a run. Unless stay is set, each piece is dropped when it is read.
func (p *Pages) source(r run, stay bool) Source {
	return func(dst []byte) ([]byte, error) {
		if len(r) == 0 {
			return nil, nil
		}
		number := r[0]
		r = r[1:]
		if !stay {
			defer p.spill.Drop(number)
		}
		return p.spill.Read(dst, number, 0)
	}
}

// Sources returns all runs, after all threads have finished. It first merges some of them if they are many. Only
// subtotals can be read again.
func (p *Pages) Sources() (all []Source, _ error) {
	for _, runs := range p.subtotals {
		for _, r := range runs {
			all = append(all, p.source(r, true))
		}
	}
	for {
		for _, r := range p.runs {
			all = append(all, p.source(r, false))
		}
		p.runs = nil
		if len(all) <= mostRuns {
			return all, nil
		}
		n := min(mostRuns, len(all)-mostRuns+1)
		if err := mergeTo(&runWriter{put: p.appender(&p.runs)}, all[:n]); err != nil {
			return nil, err
		}
		all = all[n:]
	}
}

// Send merges all runs into one, for another process. It calls send with the pieces of that run,
// and then with an empty piece.
func (p *Pages) Send(send func(piece []byte) error) error {
	sources, err := p.Sources()
	if err != nil {
		return err
	}
	return mergeTo(&runWriter{put: send}, sources)
}
