package job

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"halorun/launcher/observe/messages"
	"halorun/ranks"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// Plan describes what Run would do. Scripts rely on its JSON names.
type Plan struct {
	Input  PictureReport `json:"input"`
	Output PictureReport `json:"output"`
	Ops    []string      `json:"ops"`
	Size   int           `json:"size"`
	Plan   ranks.Outline `json:"plan"` // assumes that all ranks can open the files

	Alone bool `json:"-"` // this process computes the picture itself, without ranks

	Many *ManyPlan `json:"-"` // set instead of the other fields for many pictures
}

// ManyPlan describes what Run would do with many pictures.
type ManyPlan struct {
	Pictures int              `json:"pictures"`
	Bytes    int64            `json:"bytes"` // of all inputs
	Ops      []string         `json:"ops"`
	Size     int              `json:"size"`
	Outputs  []PlannedPicture `json:"outputs"`
}

// PlannedPicture is one of many pictures.
type PlannedPicture struct {
	Input  string `json:"input"`
	Page   int    `json:"page,omitempty"` // if each page is a picture
	Output string `json:"output"`         // relative to OUTPUT
	Bytes  int64  `json:"bytes"`          // of the input
}

// MakePlan returns what Run would do, without doing it.
func MakePlan(ctx context.Context, o Options) (*Plan, error) {
	o.setDefaults()
	r := &run{Options: &o, report: o.NewReport()}
	if o.Many != nil {
		f, err := r.newMany()
		if err != nil {
			return nil, err
		}
		many, err := f.plan(ctx)
		return &Plan{Ops: r.report.Ops, Size: len(o.Launch.Placement), Many: many}, err
	}
	p, err := r.inspect(ctx)
	defer p.close()
	if err != nil {
		return nil, err
	}
	size := len(r.Launch.Placement)
	p.job.Output, p.job.Ranks = ranks.File{Name: o.Output, Path: o.Output}, size
	if st, err := os.Stat(o.Output); o.Output == "-" || err == nil && !st.Mode().IsRegular() && !st.IsDir() {
		p.job.Output.FD = firstFD // a stream
		if r.code != nil {        // its results then need one more stage
			if p.Picture, err = p.job.DescribeAgain(p.Picture, nil); err != nil {
				return nil, &OptionError{Err: err}
			}
		}
	}
	return &Plan{Input: r.report.Input, Output: r.report.Output, Ops: r.report.Ops, Size: size, Plan: p.job.Outline(p.Picture, len(r.Launch.Hosts)), Alone: p.alone}, nil
}

// plan lists the pictures to be done and the names of their outputs.
func (f *manyRun) plan(ctx context.Context) (*ManyPlan, error) {
	p := &ManyPlan{Ops: f.report.Ops, Size: len(f.Launch.Placement), Outputs: []PlannedPicture{}}
	if f.one != nil {
		defer f.index.closeOld()
		if err := f.one.prepare(ctx); err != nil {
			return nil, err
		}
	}
	if f.Many.Update {
		if err := f.readUpdates(ctx); err != nil {
			return nil, err
		}
	}
	lister := f.lister(ctx)
	defer f.outputs.Close()
	err := f.each(ctx, lister, func(path, name string) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		entries, err := lister.Add(path, name)
		if clash, ok := errors.AsType[*folder.Clash](err); ok && clash.Alone {
			f.Log.Error(messages.OneLine(clash.Error()))
			return nil
		}
		if err != nil {
			return err
		}
		entries = slices.DeleteFunc(entries, func(e *folder.Entry) bool {
			if f.finished(ctx, e) != nil {
				return true
			}
			err := f.checkEntry(ctx, e)
			if err != nil {
				f.Log.Error(messages.OneLine(e.In + ": " + f.whyNot(err)))
			}
			return err != nil
		})
		if err := f.outputs.Err(); err != nil {
			return &sink.Error{Name: f.Output, Err: err}
		}
		if len(entries) == 0 {
			return nil
		}
		p.Bytes += entries[0].Size
		for _, e := range entries {
			p.Pictures++
			if f.one != nil {
				e.Out = filepath.Base(f.Output)
			}
			p.Outputs = append(p.Outputs, PlannedPicture{e.In, e.Page, e.Out, e.Size})
		}
		return nil
	}, func(path string, err error) error {
		f.Log.Error(messages.OneLine(path + ": " + whyUnreadable(err)))
		return nil
	})
	var clash *folder.Clash
	switch {
	case errors.As(err, &clash):
		return nil, &OptionError{Err: clash}
	case err != nil:
		return nil, err
	case lister.Listed() == 0:
		return nil, f.errNoPictures()
	}
	f.tellForeign()
	return p, nil
}
