package recipe

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"iter"

	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// Computed returns the rows that are computed for a region: all that its chunk rows are made from.
func (s *Stack) Computed(r regions.Region) kernels.Rows {
	shape := s.Out.Of(r.Plane)
	needs := func(y int) kernels.Rows {
		return kernels.Rows(shape.Needs(cascade.ChunkRow{Row: y / shape.Chunk.Height}))
	}
	return kernels.Rows{Lo: needs(r.Lo).Lo, Hi: needs(r.Hi - 1).Hi}
}

// passes returns the rows of its plane that a region reads, once for each time.
func (s *Stack) passes(r regions.Region) []kernels.Rows {
	p := s.Plane(r.Plane).InOrder()
	first, rows := p.Stages[0], s.Computed(r)
	if len(p.Stages) > 1 {
		rows = kernels.Rows{Hi: first.Out.Height}
	}
	if p.HasTable() && !first.Measures() && p.TableLayout().Bands > 0 {
		return []kernels.Rows{first.InRows(rows), {Hi: first.In.Height}}
	}
	return []kernels.Rows{first.InRows(rows)}
}

// Reads returns the numbers of a Strip that a lane reads for runs of one form, in the order in which it does. They may repeat.
func (s *Stack) Reads(runs []kernels.Rows) (all []kernels.Rows) {
	for r := range s.Regions(runs) {
		for _, rows := range s.passes(r) {
			for run := range s.stripOf(r.Plane).Runs(r.Plane, rows) {
				all = appendRun(all, run)
			}
		}
	}
	return all
}

// appendRun extends the last run if it can.
func appendRun(all []kernels.Rows, run kernels.Rows) []kernels.Rows {
	if n := len(all) - 1; n >= 0 && all[n].Hi == run.Lo {
		all[n].Hi = run.Hi
	} else if run.Lo < run.Hi {
		all = append(all, run)
	}
	return all
}

// HeldBytes returns about how much decoded input waits for one lane, since the planes of a layer take turns.
func (s *Stack) HeldBytes() (most int64) {
	for i, strip := range s.strips {
		if strip == nil {
			continue
		}
		rows, plane := strip.Height, s.Input.Forms[i].Plane
		if s.Volumes != nil { // a box needs the chunks before and after it, too
			rows = min(s.Order.First(0).Len()+2*rows, strip.Down*rows) * 2
		} else if strip.Depth > 1 {
			rows = min(s.passes(s.Order.First(plane))[0].Len()+2*rows, strip.Down*rows)
		}
		most = max(most, int64(rows)*int64(strip.Depth)*int64(s.Plane(plane).Stages[0].In.RowBytes()))
	}
	return most
}

// Regions yields those of some runs.
func (s *Stack) Regions(runs []kernels.Rows) iter.Seq[regions.Region] {
	return func(yield func(regions.Region) bool) {
		for _, run := range runs {
			for r := range s.Order.Regions(run) {
				if !yield(r) {
					return
				}
			}
		}
	}
}

// Feed gives a lane the input of its regions.
type Feed struct {
	Planes *raster.Stack
	Memory int64 // for decoding a plane by itself; 0 is raster.Options.Memory
	// Tall reads by the numbers of a Strip, and gets exactly those of Stack.Reads. If it is nil, Stack.Fed sets it for
	// planes that have a Strip.
	Tall kernels.Reader
	// Copied says that the latest region was not computed, but came from PageFiles.
	Copied bool

	skipped [][]byte
}

// Fed is Regions for a lane that calls Compute for each. Unless f has a Tall, the lane decodes their chunks by itself.
func (s *Stack) Fed(f *Feed, runs []kernels.Rows) iter.Seq[regions.Region] {
	if f.Tall != nil {
		return s.Regions(runs)
	}
	return func(yield func(regions.Region) bool) {
		var part []kernels.Rows // has planes of one form
		first := 0
		for _, run := range runs {
			for r := range s.Order.Regions(run) {
				if part != nil && s.stripOf(r.Plane) != s.stripOf(first) {
					if !s.feed(f, first, part, yield) {
						return
					}
					part = nil
				}
				if part == nil {
					first = r.Plane
				}
				part = appendRun(part, kernels.Rows{Lo: run.Lo, Hi: run.Lo + r.Len()})
				run.Lo += r.Len()
			}
		}
		if part != nil {
			s.feed(f, first, part, yield)
		}
	}
}

// feed yields the regions of runs whose planes have the Strip of the given one. It reports whether yield wants more.
func (s *Stack) feed(f *Feed, plane int, runs []kernels.Rows, yield func(regions.Region) bool) bool {
	if s.stripOf(plane) != nil {
		defer s.decode(f, plane, s.Reads(runs))()
	}
	for r := range s.Regions(runs) {
		if !yield(r) {
			return false
		}
	}
	return true
}

// decode gives f a Tall for some numbers of a plane's Strip, until done is called.
func (s *Stack) decode(f *Feed, plane int, reads []kernels.Rows) (done func()) {
	strip, p := s.stripOf(plane), s.Plane(plane)
	cache, closePlanes := f.Planes.Cache(strip, Spans(reads), p.Columns, cmp.Or(f.Memory, 2*p.Least+mostHeld))
	cache.Only(s.Sparse(strip))
	f.Tall, f.skipped = cache.Ranger(Spans(rowset.Union(reads))), nil
	return func() {
		f.Tall = nil
		cache.Close(fs.ErrClosed)
		closePlanes()
	}
}

// Compute computes tiles that make up Computed(r), without other ranks. It sets Input, Caller.Page and
// Caller.Plane of the lane.
func (s *Stack) Compute(ctx context.Context, l *Lane, f *Feed, r regions.Region, tiles []kernels.Rows) error {
	finished := s.openPageFile(ctx, r.Plane)
	f.Copied = finished != nil
	if f.Copied {
		return s.copyPageFile(ctx, l, f, r, tiles, finished)
	}
	p := s.Plane(r.Plane).InOrder()
	if l.Table != nil || p.RunsCode() { // the table and the code get the plane's own scale and place
		var err error
		if p, err = p.DescribedBy(f.Planes, r.Plane); err != nil {
			return err
		}
		l.plane, l.Caller.Page, l.Caller.Plane = r.Plane, s.Input.Page(r.Plane), &p.Input.Image
	}
	if f.Tall != nil {
		l.Input = f.input(s.stripNumbers(r.Plane), p.Stages[0].In.RowBytes())
	} else {
		in, err := f.Planes.Plane(r.Plane)
		if err != nil {
			return err
		}
		defer in.Close()
		l.Input = p.inputFrom(in, f.Memory)
	}
	return p.Compute(ctx, l, tiles)
}

// DescribedBy returns a copy of the picture with the metadata of a plane of INPUT.
func (p *Picture) DescribedBy(planes *raster.Stack, plane int) (*Picture, error) {
	described, err := planes.Described(plane)
	if err != nil {
		return nil, err
	}
	defer described.Close()
	own, in := *p, described.Info()
	own.Input.Image, own.Input.WithBands = in.Image, in.WithBands
	own.Input.Properties = in.Properties
	own.Input.Width, own.Input.Height = p.Input.Width, p.Input.Height
	return &own, nil
}

// rowNumbers yields the numbers by which Feed.Tall reads some rows of a plane.
type rowNumbers func(rows chunkrows.Span) iter.Seq[chunkrows.Span]

func (s *Stack) stripNumbers(plane int) rowNumbers {
	return func(rows chunkrows.Span) iter.Seq[chunkrows.Span] { return s.stripOf(plane).Runs(plane, rows) }
}

// input returns the Input of a plane that Tall reads.
func (f *Feed) input(numbers rowNumbers, rowBytes int) Input {
	return func(rows kernels.Rows, _ kernels.Sparse) (kernels.Reader, func() error) {
		return f.reader(numbers, rowBytes, rows)
	}
}

// reader implements Input. Rows that the stages leave out are read, too, since others count on that.
func (f *Feed) reader(numbers rowNumbers, rowBytes int, rows kernels.Rows) (_ kernels.Reader, done func() error) {
	next := rows.Lo
	read := func(dst [][]byte) error {
		for run := range numbers(chunkrows.Span{Lo: next, Hi: next + len(dst)}) {
			n := run.Hi - run.Lo
			if err := f.Tall(run.Lo, dst[:n]); err != nil {
				return err
			}
			next, dst = next+n, dst[n:]
		}
		return nil
	}
	skipTo := func(y int) (err error) {
		const atOnce = 64
		if next < y && f.skipped == nil {
			row := make([]byte, rowBytes)
			for range atOnce {
				f.skipped = append(f.skipped, row)
			}
		}
		for next < y && err == nil {
			err = read(f.skipped[:min(atOnce, y-next)])
		}
		return err
	}
	return func(y int, dst [][]byte) error {
		if y < next {
			return fmt.Errorf("row %d was requested again", y)
		}
		if err := skipTo(y); err != nil {
			return err
		}
		return read(dst)
	}, func() error { return skipTo(rows.Hi) }
}

// alone is Picture.AloneWithTable for all planes.
func (s *Stack) alone(ctx context.Context, l *Lane, in *raster.Stack, put func(y int, rows [][]byte) error, progress func(part float64), table io.Writer) error {
	all, f := []kernels.Rows{{Hi: s.Order.Len()}}, &Feed{Planes: in}
	if table != nil {
		sorted := s.Table("").sortedTo(table)
		defer sorted.spill.Close()
		l.Table = sorted.add
	}
	if s.Volumes != nil {
		return s.aloneVolumes(ctx, l, f, put, progress)
	}
	before := 0
	for r := range s.Fed(f, all) {
		top, stages := s.Out.Top(r.Plane), s.Plane(r.Plane).Stages
		l.Put = func(y int, rows [][]byte) error { return put(top+y, rows) }
		if progress != nil {
			l.Progress = func(part float64) { progress((float64(before) + part*float64(r.Len())) / float64(s.Order.Len())) }
		}
		tiles := rowset.Cut([]kernels.Rows{s.Computed(r)}, tilesize.Rows(stages[len(stages)-1]))
		if err := cmp.Or(context.Cause(ctx), s.Compute(ctx, l, f, r, tiles)); err != nil {
			return err
		}
		before += r.Len()
	}
	return nil
}

// Spans converts rows for package chunkrows.
func Spans(runs []kernels.Rows) []chunkrows.Span {
	all := make([]chunkrows.Span, len(runs))
	for i, run := range runs {
		all[i] = run
	}
	return all
}
