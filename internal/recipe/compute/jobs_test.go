package compute

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/table"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// job says what to do with a file.
type job struct {
	ops      string // separated by spaces
	format   string // "" is npy
	settings string // such as "block=16 block-z=2"
	table    bool
	mask     *file
	labels   *file // to measure
	polygons *file // of crop
	code     *code // nil is code that never fails
}

// opened is a job that is ready to be computed.
type opened struct {
	recipe.Request
	in     *raster.Reader
	image  *recipe.Image
	caller Caller
}

// request opens a file, and reads no pixel. The caller closes the reader.
func (j job) request(ctx context.Context, f *file) (o opened, err error) {
	o.Ops, o.Format, o.Table = strings.Fields(j.ops), cmp.Or(j.format, "npy"), j.table
	o.Read.MaxPixels = 1 << 40
	o.caller = Caller{Workers: cmp.Or(j.code, new(code)), Name: "in"}
	for setting := range strings.FieldsSeq(j.settings) {
		name, value, _ := strings.Cut(setting, "=")
		if err := recipe.SettingNamed(name).Parse(&o.Recipe, value); err != nil {
			return o, err
		}
	}

	partner, name := j.mask, raster.MaskName
	if j.labels != nil {
		partner, name = j.labels, "labels"
	} else if j.polygons != nil {
		partner, name = j.polygons, raster.CutlineName
	}
	if partner != nil {
		o.Read.With = []raster.With{{Name: name, File: partner.root, Shown: name}}
		o.Read.OpenPartner = func(ctx context.Context, _ string) (storage.File, error) { return partner.openRoot(ctx) }
	}

	root, err := f.openRoot(ctx)
	if err != nil {
		return o, err
	}
	if o.in, err = raster.Open(root, "in", o.Reading()); err != nil {
		root.Close()
	}
	return o, err
}

// prepare does what every route does before it plans.
func (o *opened) prepare(ctx context.Context) (err error) {
	if o.image, o.Findings, err = Prepare(ctx, o.Request, o.in); err != nil || !o.image.Untried {
		return err
	}
	if o.Results, err = o.caller.Try(ctx, o.Request, o.in); err != nil {
		return err
	}
	o.image, err = Describe(o.Request, o.in)
	return err
}

// unprepared is request for a file that can be opened.
func (j job) unprepared(t testing.TB, f *file) opened {
	t.Helper()
	o, err := j.request(t.Context(), f)
	must(t, err)
	t.Cleanup(func() { o.in.Close() })
	return o
}

func (j job) open(t testing.TB, f *file) opened {
	t.Helper()
	o := j.unprepared(t, f)
	if err := o.prepare(t.Context()); err != nil {
		t.Fatalf("%s: %v", j.ops, err)
	}
	return o
}

func (o opened) thread() Thread { return Thread{Input: o.in, Caller: o.caller} }

func discard(_ Tile, rows [][]byte) ([][]byte, error) { return rows, nil }

// result has the rows of all planes, and the lines of the table.
type result struct {
	rows  [][]byte
	lines bytes.Buffer
}

// put takes rows, each of which must come once.
func (r *result) put(top int, rows [][]byte) error {
	return EachRow(top, rows, func(y int, row []byte) error {
		for len(r.rows) <= y {
			r.rows = append(r.rows, nil)
		}
		if r.rows[y] != nil {
			return fmt.Errorf("row %d came twice", y)
		}
		r.rows[y] = bytes.Clone(row)
		return nil
	})
}

func (r *result) samples() []byte { return bytes.Join(r.rows, nil) }

func (r *result) equals(other *result) bool {
	return bytes.Equal(r.samples(), other.samples()) && r.lines.String() == other.lines.String()
}

// cells returns some columns of the table, with spaces between the cells of a row.
func (r *result) cells(t testing.TB, columns ...string) (all []string) {
	t.Helper()
	text, err := table.CSV(r.lines.Bytes())
	must(t, err)
	rows, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	must(t, err)

	for _, row := range rows[1:] {
		byName := make(map[string]string)
		for i, name := range rows[0] {
			byName[name] = row[i]
		}
		var cells []string
		for _, name := range columns {
			cells = append(cells, byName[name])
		}
		all = append(all, strings.Join(cells, " "))
	}
	return all
}

// run computes the whole job with one thread.
func (o opened) run(t testing.TB, thread Thread) *result {
	t.Helper()
	r := new(result)
	var lines io.Writer
	if o.Table {
		lines = &r.lines
	}
	if err := thread.All(t.Context(), o.image, r.put, lines); err != nil {
		t.Fatalf("%s: %v", o.Ops, err)
	}
	return r
}

func (j job) run(t testing.TB, f *file) *result {
	t.Helper()
	o := j.open(t, f)
	return o.run(t, o.thread())
}

// code stands in for the user's code on grey blocks. It returns
//
//	pixels   the inverse of a block, or of the sum of its frames with the weights 1, 3, 5 and so on
//	labels   1 for each sample above 127
//	rows     one row at the block's corner, with the sum of its samples
type code struct {
	refuse func([]worker.Block) error // may be nil

	mu     sync.Mutex
	trials []worker.Block
	calls  [][]worker.Block
}

func (*code) Start(context.Context, []kernels.UserCode) error { return nil }

func (c *code) Try(_ context.Context, _ kernels.UserCode, b worker.Block) (worker.Result, error) {
	c.trials = append(c.trials, b)
	if c.refuse != nil {
		if err := c.refuse([]worker.Block{b}); err != nil {
			return worker.Result{}, err
		}
	}
	return worker.Result{Type: dtype.Uint8, Bands: 1}, nil
}

func (c *code) Call(_ context.Context, u kernels.UserCode, blocks []worker.Block, results [][]byte) ([]worker.Result, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	kept := slices.Clone(blocks)
	for i := range kept {
		kept[i].Samples = bytes.Clone(kept[i].Samples)
	}
	c.calls = append(c.calls, kept)
	if c.refuse != nil {
		if err := c.refuse(blocks); err != nil {
			return nil, err
		}
	}

	returned := make([]worker.Result, len(blocks))
	for i, b := range blocks {
		switch u.Returns {
		case kernels.ReturnsRows:
			returned[i].Rows = fmt.Appendf(headerWith(u, "sum"), "%s%d\n", strings.Repeat("0,", len(worker.Axes(u))), sum(b.Samples))
		case kernels.ReturnsLabels:
			for at, v := range b.Samples {
				dtype.View[uint32](results[i])[at] = uint32(v / 128)
			}
		default:
			invertFrames(results[i], b.Samples)
		}
	}
	return returned, nil
}

func invertFrames(dst, frames []byte) {
	for at := range dst {
		dst[at] = 255
	}
	for at, v := range frames {
		dst[at%len(dst)] -= v * byte(1+at/len(dst)*2)
	}
}

// headerWith returns the header of rows that have one column of integers after their place.
func headerWith(u kernels.UserCode, column string) []byte {
	return table.AppendHeader(nil, append(worker.PlaceColumns(u), table.Column{Name: column, Type: table.Int64}))
}

func sum(samples []byte) (n int) {
	for _, v := range samples {
		n += int(v)
	}
	return n
}
