package kernels

import (
	"encoding/binary"
	"sync"

	"halorun/kernels/internal/vec"
	"halorun/kernels/stats"
)

// SurveyStages returns the stages whose result is one row of bytes: a stats.Band for each band of the
// image, with alpha, in little-endian order.
func SurveyStages(in Shape, p Pixel) []Stage {
	return SurveyGroups(in, p, 1, func(int) (group, width int) { return 0, in.Width })
}

// SurveyGroups returns the stages that compute a stats.Band for each band in each group of rows. of
// returns the group of a row, and how many of its pixels count. The rows of the result have the
// bands of one group after the other, and may end with empty ones.
func SurveyGroups(in Shape, p Pixel, groups int, of func(y int) (group, width int)) []Stage {
	// Kept rows are as wide as those of the result, so these have as few groups as possible.
	perRow := (groups-1)/in.Height + 1
	height, bands := (groups-1)/perRow+1, perRow*in.Channels/p.Type.Bytes()
	first := stats.New(p.Type, height*bands, p.Nodata)
	s := survey{in: in, pixel: p, of: of, bands: height * bands, results: bands * binary.Size(stats.Band{}), forgets: first.Last(), tallyBytes: first.TallyBytes()}
	rows := s.OutShape(in)
	out := Shape{s.results, height, 1}
	return []Stage{
		{Steps: []Step{{Op: s, In: in, Out: rows}}, In: in, Out: rows, InPixel: p},
		{Steps: []Step{{Op: firstBytes{out: out}, In: rows, Out: out}}, In: rows, Out: out},
	}
}

// Forgets reports whether the stage's decision only counts rows. Its Local does not work, so a new plan must
// compute all rows again.
func (s Stage) Forgets() bool {
	g, ok := s.last().(survey)
	return ok && g.forgets
}

// survey is a Global whose first final rows begin with the statistics of the image. It has no Reference; package
// stats is tested by itself.
type survey struct {
	Op
	in         Shape
	pixel      Pixel
	of         func(y int) (group, width int)
	bands      int  // of all groups
	results    int  // bytes in a row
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

// keepsRows implements rowKeeper, for a thread's tally and the buffers that add up the tallies of
// all ranks.
func (s survey) keepsRows() int { return 3*s.tallyBytes/vec.Stride(s.in.RowBytes()) + 1 }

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
	return &surveyDecision{Kept: rows.(*Kept), op: s, state: stats.New(s.pixel.Type, s.bands, s.pixel.Nodata)}, nil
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

func (d *surveyDecision) count(t stats.Tally, y int, row []byte) {
	group, width := d.op.of(y)
	bands := d.op.in.Channels / d.op.pixel.Type.Bytes()
	d.state.CountBands(t, group*bands, bands, row[:width*d.op.in.Channels])
}

// Put implements Decision.
func (d *surveyDecision) Put(y int, row []byte) error {
	t := d.take()
	d.count(t, y, row)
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
				d.count(sum, y, row)
			}
		}
	}
}

// Row implements Decision.
func (d *surveyDecision) Row(y int, dst []byte) error {
	n := d.op.results / binary.Size(stats.Band{})
	_, err := binary.Encode(dst, binary.LittleEndian, d.state.Bands()[y*n:][:n])
	return err
}

// firstBytes is the op whose result is the top left bytes of an image.
type firstBytes struct {
	Op
	out Shape
}

func (f firstBytes) OutShape(Shape) Shape { return f.out }
func (firstBytes) InRows(out Rows) Rows   { return out }
func (firstBytes) Border() Border         { return BorderNone }
func (firstBytes) Bind(Shape) Applier     { return keep{} }
