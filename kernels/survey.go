package kernels

import (
	"encoding/binary"
	"sync"

	"halorun/kernels/stats"
)

// SurveyStages returns the stages whose result is one row of bytes: a stats.Band for each band of the
// picture, with alpha, in little-endian order.
func SurveyStages(in Shape, p Pixel) []Stage {
	bands := in.Channels / p.Type.Bytes()
	first := stats.New(p.Type, bands, p.Nodata)
	s := survey{in: in, pixel: p, results: bands * binary.Size(stats.Band{}), forgets: first.Last(), tallyBytes: first.TallyBytes()}
	rows := s.OutShape(in)
	out := Shape{s.results, 1, 1}
	return []Stage{
		{Steps: []Step{{s, in, rows}}, In: in, Out: rows, InPixel: p},
		{Steps: []Step{{firstBytes{n: s.results}, rows, out}}, In: rows, Out: out},
	}
}

// Forgets reports whether the stage's decision only counts rows. Its Local does not work, so a new plan must
// compute all rows again.
func (s Stage) Forgets() bool {
	g, ok := s.Global().(survey)
	return ok && g.forgets
}

// survey is a Global whose final rows begin with the statistics of the picture. It has no Reference; package
// stats is tested by itself.
type survey struct {
	Op
	in         Shape
	pixel      Pixel
	results    int  // bytes
	forgets    bool // one pass is enough
	tallyBytes int
}

// OutShape implements Op. Narrow rows are padded to hold the results.
func (s survey) OutShape(in Shape) Shape { return Shape{max(in.RowBytes(), s.results), in.Height, 1} }
func (survey) InRows(out Rows) Rows      { return out }
func (survey) Border() Border            { return BorderNone }
func (survey) Bind(Shape) Applier        { return keep{} }

// samples implements sampler. Counting has no vector instructions.
func (survey) samples() int { return 32 }

// keepsRows implements rowKeeper, for a lane's tally and the buffers that add up those of all ranks.
func (s survey) keepsRows() int { return 3*s.tallyBytes/stride(s.in.RowBytes()) + 1 }

// DecisionBytes implements Global.
func (s survey) DecisionBytes(in Shape) int64 {
	if s.forgets {
		return 0
	}
	return keep{}.DecisionBytes(in)
}

// Decide implements Global.
func (s survey) Decide(in Shape, runs []Rows, room Room) (Decision, error) {
	if s.forgets {
		runs = nil
	}
	rows, err := keep{}.Decide(in, runs, room)
	if err != nil {
		return nil, err
	}
	return &surveyDecision{Kept: rows.(*Kept), op: s, state: stats.New(s.pixel.Type, s.in.Channels/s.pixel.Type.Bytes(), s.pixel.Nodata)}, nil
}

// surveyDecision makes the first pass while rows arrive, and any others over the rows that it has kept.
type surveyDecision struct {
	*Kept
	op    survey
	state *stats.Survey

	mu   sync.Mutex
	free []stats.Tally // of the first pass; each Put takes one for itself
}

func (d *surveyDecision) take() stats.Tally {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.free) == 0 {
		return d.state.NewTally()
	}
	t := d.free[0]
	d.free = append(d.free[:0], d.free[1:]...)
	return t
}

// Put implements Decision.
func (d *surveyDecision) Put(y int, row []byte) error {
	t := d.take()
	d.state.Count(t, row[:d.op.in.RowBytes()])
	d.mu.Lock()
	d.free = append(d.free, t)
	d.mu.Unlock()
	if d.op.forgets {
		return nil
	}
	return d.Kept.Put(y, row)
}

// Resolve implements Decision.
func (d *surveyDecision) Resolve(peers Peers) error {
	sum := d.take()
	for _, t := range d.free {
		for i, n := range t {
			sum[i] += n
		}
	}
	d.free = nil
	row := make([]byte, d.op.in.RowBytes())
	for {
		if err := peers.Sum(sum); err != nil {
			return err
		}
		d.state.Finish(sum)
		if d.state.Done() {
			return nil
		}
		sum = d.state.NewTally()
		for _, run := range d.runs {
			for y := run.Lo; y < run.Hi; y++ {
				if err := d.Area(Area{Rows{y, y + 1}, Rows{0, len(row)}}, [][]byte{row}); err != nil {
					return err
				}
				d.state.Count(sum, row)
			}
		}
	}
}

// Row implements Decision.
func (d *surveyDecision) Row(_ int, dst []byte) error {
	_, err := binary.Encode(dst, binary.LittleEndian, d.state.Bands())
	return err
}

// firstBytes is the op whose result is the first n bytes of a picture.
type firstBytes struct {
	Op
	n int
}

func (f firstBytes) OutShape(Shape) Shape { return Shape{f.n, 1, 1} }
func (firstBytes) InRows(out Rows) Rows   { return out }
func (firstBytes) Border() Border         { return BorderNone }
func (firstBytes) Bind(Shape) Applier     { return keep{} }
