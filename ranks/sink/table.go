package sink

import (
	"cmp"
	"context"
	"io"

	"halorun/internal/recipe/compute"
	"halorun/internal/recipe/objects"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// Table is the sink of a job's table. It is a stream in order: the head merges the lines of all
// members, and writes the whole table again in any epoch.
type Table struct {
	File  File
	Stage int // whose decision has the lines
	Fsync bool
	Life  context.Context // of the file, which outlasts epochs
	Probe meter.Probe
}

// Merge is called by all members, each with the lines of its rows. The head gets those of all.
func (t Table) Merge(ctx context.Context, g *group.Group, mine compute.Lines) ([]objects.Source, error) {
	tag := g.Tag()
	if !g.IsHead() {
		return nil, mine.Send(func(piece []byte) error {
			t.Probe.Step("table", t.Stage)
			return g.Send(ctx, g.Head, tag, piece)
		})
	}
	sources, err := mine.Sources()
	for m := range g.Size() {
		if m != g.Head {
			sources = append(sources, func([]byte) ([]byte, error) { return g.RecvBytes(ctx, m, tag, group.MaxValue) })
		}
	}
	return sources, err
}

// Replace replaces the content of the file by what fill writes.
func (t Table) Replace(ctx context.Context, fill func(io.Writer) error) error {
	failure := func(err error) error {
		if err == nil {
			return nil
		}
		return cmp.Or(context.Cause(ctx), t.File.failure(err))
	}
	f, err := t.File.Store.Write(t.Life, t.File.Path)
	if err != nil {
		return failure(err)
	}
	var at int64
	if err = failure(f.Reset(t.Life)); err == nil { // an earlier epoch may have begun
		err = fill(writerFunc(func(b []byte) (int, error) {
			t.Probe.Step("table", t.Stage)
			err := cmp.Or(context.Cause(ctx), t.Probe.Fail("table"))
			if err == nil {
				err = f.WriteAt(t.Life, at, b)
			}
			at += int64(len(b))
			return len(b), failure(err)
		}))
	}
	if err == nil && t.Fsync {
		err = failure(f.Sync(t.Life))
	}
	return cmp.Or(err, failure(f.Close()))
}

type writerFunc func([]byte) (int, error)

func (w writerFunc) Write(b []byte) (int, error) { return w(b) }
