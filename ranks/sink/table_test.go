package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/raster"
	"halorun/internal/recipe/compute"
	"halorun/internal/recipe/objects"
	"halorun/internal/rowset"
	"halorun/internal/testutil/testfacts"
	"halorun/ranks/group"
)

func TestPlaneIsNotDoneWithoutItsTable(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		play(t, s.onHosts("ab"), func(j *job) {
			j.on(1, "measure", func() error { return errSkip })
			if err := j.run(allTiles); !testfacts.States(j.members[0].err, "4") {
				j.t.Errorf("the error does not name the plane: %v", err)
			}
			j.hook = nil
			j.finish()
			j.equal("done", j.opened.Done, rowset.Set{{Hi: 4 * chunkRows}})
		})
	}, "stack with tables", "only tables")
}

func TestTableOfAnImageNeedsNoRows(t *testing.T) {
	play(t, setup{out: imageIn(raster.NoImage)}, func(j *job) {
		j.finish()
		j.finish()
		j.equal("computed rows", j.computed, 0)
		j.equal("messages", j.count(anyone, "send", "Open"), 0)
	})
}

func TestTableIsReplaced(t *testing.T) {
	for _, c := range []struct {
		fails, cancels string
		fsync          bool
		want           error
	}{
		{fsync: true}, {fails: "sync"},
		{fails: "sync", fsync: true, want: errBroken},
		{fails: "create", want: errBroken}, {fails: "reset", want: errBroken}, {fails: "close", want: errBroken},
		{fails: "write", fsync: true, want: errBroken}, {fails: "probe table", want: errBroken},
		{cancels: "reset", want: errEnded}, {cancels: "write", fails: "write", want: errEnded}, {cancels: "close"},
	} {
		play(t, kinds["rows in a file"].onHosts("a"), func(j *job) {
			j.must(os.WriteFile(j.draft, []byte("the lines of an earlier epoch"), 0o666))
			ctx, cancel := context.WithCancelCause(j.t.Context())
			defer cancel(nil)
			j.hook = func(_ *process, e event, _ int) error {
				if e.op == c.cancels {
					cancel(errEnded)
				}
				if e.op == c.fails {
					return errBroken
				}
				return nil
			}

			p := j.members[0]
			err := Table{File: p.File, Fsync: c.fsync, Life: p.Life, Probe: p.Probe}.Replace(ctx, func(w io.Writer) error {
				_, err := io.Copy(w, iotest.OneByteReader(strings.NewReader("a,b")))
				return err
			})
			if !errors.Is(err, c.want) {
				j.t.Fatalf("%+v: %v", c, err)
			}
			j.equal("the error names the file", testfacts.States(err, outputName), c.want == errBroken)
			if err == nil {
				j.equal("table", string(j.written()[""]), "a,b")
			}
		})
	}
}

// oneLine is the part of a table that one member has.
type oneLine struct {
	compute.Lines
	text []byte
	err  error
}

func (l oneLine) Send(send func([]byte) error) error { return cmp.Or(send(l.text), l.err) }

func (l oneLine) Sources() ([]objects.Source, error) {
	return []objects.Source{func([]byte) ([]byte, error) { return l.text, nil }}, l.err
}

func TestHeadGetsTheLinesOfAllMembers(t *testing.T) {
	for _, failure := range []error{nil, errBroken} {
		synctest.Test(t, func(t *testing.T) {
			commtest.Run(t, 3, commtest.Options{Memory: true}, func(ctx context.Context, w *comm.World) error {
				sources, err := Table{}.Merge(ctx, &group.Group{World: w, Head: 1}, oneLine{text: fmt.Append(nil, w.Rank()), err: failure})
				if err != failure {
					t.Errorf("got %v, want %v", err, failure)
				}
				got := ""
				for _, next := range sources {
					line, err := next(nil)
					if err != nil {
						return err
					}
					got += string(line)
				}
				if want := []string{"", "102", ""}[w.Rank()]; got != want {
					t.Errorf("member %d gets %q, want %q", w.Rank(), got, want)
				}
				return w.Barrier(ctx)
			})
		})
	}
}
