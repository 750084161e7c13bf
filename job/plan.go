package job

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"halorun/internal/files"
	"halorun/internal/pythonenv"
	"halorun/internal/recipe"
	"halorun/job/listing"
	"halorun/launcher/observe/messages"
	"halorun/ranks"
	"halorun/ranks/folder"
)

// Plan describes what Run would do. Scripts rely on its JSON names.
type Plan struct {
	Input  ImageReport     `json:"input"`
	With   []PartnerReport `json:"with,omitempty"`
	Mask   *MaskReport     `json:"mask,omitempty"`
	Output ImageReport     `json:"output"`
	Ops    []string        `json:"ops"`
	Size   int             `json:"size"`
	Plan   ranks.Outline   `json:"plan"` // assumes that all ranks can open the files

	InProcess bool `json:"-"` // this process computes the image itself, without ranks

	Stack *recipe.Stack `json:"-"` // nil unless INPUT is one
	// Many lists the planes of a stack. For many images, it is set instead of the other fields.
	Many *ManyPlan `json:"-"`
}

// ManyPlan describes what Run would do with many images.
type ManyPlan struct {
	Images  int            `json:"pictures"`
	Bytes   int64          `json:"bytes"` // of all inputs
	Ops     []string       `json:"ops"`
	Size    int            `json:"size"`
	Outputs []PlannedImage `json:"outputs"`
}

// PlannedImage is one of many images.
type PlannedImage struct {
	Input  string `json:"input"`
	Page   int    `json:"page,omitempty"` // if each page is an image
	Output string `json:"output"`         // relative to OUTPUT
	Bytes  int64  `json:"bytes"`          // of the input

	Files []string `json:"files,omitempty"` // of a group, in the order of its planes
	Axes  string   `json:"axes,omitempty"`  // along which they lie, with their sizes

	With []PartnerReport `json:"with,omitempty"`
	Mask *MaskReport     `json:"mask,omitempty"` // with Blocks only for the planes of a stack
}

// MakePlan returns what Run would do, without doing it.
func MakePlan(ctx context.Context, request Request) (*Plan, error) {
	o := request.withDefaults()
	compares := o.Checkpoint.Resume || (o.Many != nil && o.Many.Update)
	if pythonenv.NamesNeeds(o.PythonEnv) && !compares && !headNeedsPython(o) {
		o.PythonEnv = "" // the plan does not depend on the packages
	}
	r := newRun(o, nil)
	defer func() { r.releaseEnv() }()
	job, err := r.inspect(ctx)
	if err != nil {
		return nil, err
	}
	plan, err := job.plan(ctx)
	return plan, job.end(ctx, err)
}

// plan implements prepared.
func (j *imageJob) plan(context.Context) (_ *Plan, err error) {
	img, report := j.img, j.report
	img.job.Output, img.job.Ranks = ranks.File{Name: j.Output, Path: j.Output}, img.ranks
	if files.IsStream(j.Output) {
		img.job.Output.FD = firstFD
		if j.code != nil && img.Stack == nil { // its results then need one more stage
			if img.Image, err = img.job.DescribeAgain(img.Image, nil); err != nil {
				return nil, &OptionError{Err: err}
			}
		}
	}

	plan := &Plan{
		Input: report.Input, With: report.With, Mask: report.Mask, Output: report.Output, Ops: report.Ops, Size: img.ranks,
		Plan: img.job.Outline(img.Image, len(j.Launch.Hosts)), InProcess: img.inProcess, Stack: img.Stack,
	}
	if img.Stack != nil {
		plan.Many = j.planPlanes(img)
	}
	return plan, nil
}

// planImages lists the images to be done and the names of their outputs. With Many.Update, identify must come first.
func (b *batch) planImages(ctx context.Context, s selector) (_ *Plan, err error) {
	journal := &imageJournal{id: b.id}
	defer func() { journal.close() }()
	if b.Many.Update {
		if err := b.readUpdateJournal(ctx, journal); err != nil {
			return nil, err
		}
		if journal.earlier.Len() == 0 {
			journal = cmp.Or(formerJournal(ctx, b), journal)
		}
	}
	p := &ManyPlan{Ops: b.report.Ops, Size: len(b.Launch.Placement), Outputs: []PlannedImage{}}
	l := newListPass(ctx, b.inputs, b.conversion, journal.earlier)
	defer l.close()
	add := func(path, name string) error {
		for entries, err := range l.lister.Add(path, name) {
			if clash, ok := errors.AsType[*listing.Clash](err); ok && clash.Isolated {
				b.Log.Error(messages.OneLine(clash.Error()))
				return nil
			}
			if err := cmp.Or(context.Cause(ctx), err); err != nil {
				return err
			}
			p.add(slices.DeleteFunc(entries, func(e *folder.Entry) bool { return !s.wants(ctx, l, e) }), l.catalog)
		}
		return l.outputsError()
	}
	err = s.each(ctx, l, add, func(path string, err error) error {
		b.Log.Error(messages.OneLine(path + ": " + unreadableReason(err)))
		return nil
	})
	if err := l.jobError(err); err != nil {
		return nil, err
	}
	l.logOmitted()
	l.logOutside()
	return &Plan{Ops: p.Ops, Size: p.Size, Many: p}, nil
}

// add adds pages of one file.
func (p *ManyPlan) add(pages []*folder.Entry, catalog *listing.Catalog) {
	for _, e := range pages {
		if p.Images == 0 || p.Outputs[p.Images-1].Input != e.In {
			p.Bytes += e.Size
		}
		p.Images++
		with := e.With.Options()
		own := PlannedImage{Input: e.In, Page: e.Page, Output: e.Out, Bytes: e.Size, With: partnerReports(with), Mask: maskReport(with, recipe.Blocks{})}
		if g := catalog.Group(e.In); g != nil {
			own.Files, own.Axes = g.Members, g.Files.AxesText()
		}
		p.Outputs = append(p.Outputs, own)
	}
}
