package job

import (
	"cmp"
	"context"
	"errors"

	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/ranks"
	"halorun/ranks/sink"
)

// openTable prepares the table of one picture, or returns an output that does nothing. Each attempt
// writes the whole table, so the draft of an earlier one is removed.
func (r *run) openTable(ctx context.Context, p *picture, record *jobRecord) (*output, error) {
	if record.leftover() != "" {
		old := record.oldDrafts()
		if !r.OnlyTable() {
			old = old[1:]
		}
		if err := record.place().RemoveDrafts(ctx, old); err != nil {
			r.Log.Warn("the unfinished table " + err.Error())
		}
	}
	if r.Table == "" {
		return new(output), nil
	}
	o := storage.Options{Type: "text/csv", Private: p.alone && r.Store.FitsPrivate(r.Table, storage.UnknownSize), Draft: r.ownDraft("", r.Table)}
	target, err := r.createOutput(ctx, r.Table, o)
	if errors.Is(err, local.ErrStream) {
		return new(output), mistake("table", "%s is not a regular file; name a file such as objects.csv", r.Table)
	} else if err != nil {
		return new(output), cmp.Or[error](context.Cause(ctx), &sink.Error{Name: r.Table, Err: err})
	}
	return &output{File: ranks.File{Name: r.Table, Path: target.Draft(), Store: r.Store, Private: o.Private}, target: target}, nil
}

// countObjects adds the number of rows of the table, which the head has reported.
func (r *Report) countObjects() {
	r.Objects = new(int64)
	for _, p := range r.processes {
		*r.Objects = max(*r.Objects, p.Objects)
	}
}
