package sink

import (
	"context"
	"io"

	"golang.org/x/sync/errgroup"

	"halorun/internal/raster/cascade"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/group"
	"halorun/ranks/plan"
)

// onlyTables is the sink of a job without an image as its result. A single image needs no rows, so its plans have
// only the stages for its Table. A plane of a stack is done when a member has its table.
type onlyTables struct{ *levels }

// Open implements Sink.
func (s onlyTables) Open(ctx context.Context, g *group.Group, resumed bool) (o plan.Output, err error) {
	s.group = g
	tables, err := s.survey(ctx, resumed && s.Table != nil)
	if err != nil {
		return o, err
	}
	s.todo = s.cascade.Missing(func(cascade.Key) bool { return true })
	for plane := range s.cascade.Count() {
		if s.complete || s.Table == nil || tables.Has(rowset.One(s.TableAt(plane))) {
			o.Done = o.Done.With(kernels.Rows{Lo: s.cascade.Top(plane), Hi: s.cascade.Top(plane + 1)})
		}
	}
	return o, nil
}

// KeepTable implements Tables.
func (s onlyTables) KeepTable(plane int, fill func(io.Writer) error) error {
	err := s.levels.KeepTable(plane, fill)
	if err == nil {
		s.Ledger.SaveItems(true)
	}
	return err
}

// Write implements Sink.
func (onlyTables) Write(ctx context.Context, start Threads) error {
	threads, ctx := errgroup.WithContext(ctx)
	start(ctx, threads, func(_ int, _ kernels.Rows, rows [][]byte) ([][]byte, error) { return rows, nil })
	return threads.Wait()
}

// Finish implements Sink.
func (s onlyTables) Finish(ctx context.Context) error {
	if !s.complete && s.Table != nil {
		if err := s.joinTables(ctx); err != nil {
			return err
		}
		s.finished = s.group.IsHead()
	}
	s.step("finish")
	return nil
}
