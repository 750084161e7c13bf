package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/recipe"
	"halorun/job"
	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/ranks"
)

// dryRun is what --dry-run prints for one image or stack. Scripts rely on its JSON fields.
type dryRun struct {
	Input  job.ImageReport     `json:"input"`
	With   []job.PartnerReport `json:"with,omitempty"`
	Mask   *job.MaskReport     `json:"mask,omitempty"`
	Output job.ImageReport     `json:"output"`
	Ops    []string            `json:"ops"`
	Size   int                 `json:"size"`
	Hosts  []placedHost        `json:"hosts"`
	Plan   ranks.Outline       `json:"plan"`

	*job.ManyPlan // nil unless INPUT is a stack
	stack         *recipe.Stack
	inProcess     bool
}

// printPlan prints which rank would do what on which host.
func (o *runOptions) printPlan(ctx context.Context) error {
	p, err := job.MakePlan(ctx, o.Request)
	if err != nil {
		return asUsageError(err)
	}
	hosts, placement := o.Launch.Hosts, o.Launch.Placement
	if o.Many != nil {
		return o.printFolder(p.Many, placed(hosts, placement))
	}
	d := dryRun{Input: p.Input, With: p.With, Mask: p.Mask, Output: p.Output, Ops: p.Ops, Size: p.Size, Hosts: placed(hosts, placement[:p.Size]), Plan: p.Plan, inProcess: p.InProcess}
	d.ManyPlan, d.stack = p.Many, p.Stack
	if o.json {
		return printJSON(o.answer, d)
	}
	return d.print(o.answer, func(rank int) string { return hosts[placement[rank]].Name })
}

func shapeText(p job.ImageReport) string {
	return fmt.Sprintf("%d × %d%s", p.Width, p.Height, samplesText(p))
}

// samplesText describes samples other than the usual ones, after a comma.
func samplesText(p job.ImageReport) string {
	if p.Assumed || p.Type == dtype.Uint8 && p.Channels <= 4 {
		return ""
	}
	return fmt.Sprintf(", %s of %v", readable.Count(p.Channels, "band"), p.Type)
}

func (d *dryRun) print(to io.Writer, hostOf func(rank int) string) error {
	if err := printHosts(to, d.Hosts); err != nil {
		return err
	}
	input, result := shapeText(d.Input), shapeText(d.Output)
	if d.stack != nil {
		input, result = d.stack.Input.CountText()+" of "+input, d.stack.Result.CountText()+" of "+result
	}
	if d.Output.Format == raster.NoImage {
		result = "a table"
	}
	fmt.Fprintf(to, "\n%s, %s, to %s, %s\n", d.Input.Path, input, d.Output.Path, result)
	if d.With != nil {
		fmt.Fprintln(to, "with", partnersText(d.With))
	}
	if d.Mask != nil {
		fmt.Fprintln(to, "mask", maskText(d.Mask))
	}
	if d.Output.Assumed {
		fmt.Fprintln(to, "the result's type and bands are known only after a trial call, which --dry-run does not make; the plan may change")
	}
	if d.inProcess {
		fmt.Fprintln(to, "a small image: halorun computes it itself and starts no ranks")
	}
	if d.Plan.Sections > 0 {
		fmt.Fprintf(to, "the image is divided into %d sections of columns, and ROWS counts the rows of each one\n", d.Plan.Sections)
	}
	if d.Plan.EmptyRows > 0 {
		planes := cmp.Or(d.ManyPlan, &job.ManyPlan{Images: 1}).Images
		share := 100 * d.Plan.EmptyRows / (planes * d.Output.Height * max(1, d.Plan.Sections))
		fmt.Fprintf(to, "empty space: no rank computes %s (%d %%)\n", readable.Count(d.Plan.EmptyRows, "row"), share)
	}
	if d.stack != nil {
		d.printStack(to)
	}
	for i, stage := range d.Plan.Stages {
		ops := chainText(stage.Ops, ", ")
		switch {
		case ops != "":
		case i == len(d.Plan.Stages)-1:
			ops = "write the result"
		default:
			ops = "keep the rows for the next stage"
		}
		fmt.Fprintf(to, "\nstage %d: %s; %d rows per tile\n", i+1, ops, stage.TileRows)
		if err := d.printShares(to, stage.Ranks, hostOf); err != nil {
			return err
		}
	}
	return nil
}

// printStack says how the tables of a stack are to be read.
func (d *dryRun) printStack(to io.Writer) {
	if len(d.stack.Forms) > 1 {
		fmt.Fprintln(to, "the planes differ in size or samples; the first one is shown above")
	}
	switch volumes := len(d.stack.Volumes); {
	case d.Plan.Page == 0:
	case volumes == 0:
		fmt.Fprintln(to, "the ranks compute one plane after the other; this is the plan of the first one")
		return
	case volumes > 1:
		fmt.Fprintf(to, "the ranks compute %d volumes one after the other; this is the plan of the first one\n", volumes)
	}
	fmt.Fprintln(to, "ROWS counts the rows of all planes")
}

// printShares prints the table of a stage.
func (d *dryRun) printShares(to io.Writer, shares []ranks.Share, hostOf func(rank int) string) error {
	w, all := newColumns(to), 0.0
	for _, s := range shares {
		all += float64(s.Pixels)
	}
	line := func(rows, planes, columns, share string) {
		cells := []string{rows}
		if d.stack != nil {
			cells = append(cells, planes)
		}
		if d.Plan.Sections > 0 {
			cells = append(cells, columns)
		}
		if len(cells) > 1 { // otherwise ROWS shows it
			cells = append(cells, share)
		}
		fmt.Fprintln(w, strings.Join(cells, "\t"))
	}
	line("RANK\tHOST\tROWS\tFROM\tTO\tTILES", "PLANES", "COLUMNS", "SHARE")
	span := func(of [2]int) string { return fmt.Sprintf("%d-%d", of[0], of[1]-1) }
	for rank, s := range shares {
		if s.Rows == 0 {
			line(fmt.Sprintf("%d\t%s\t0\t-\t-\t0", rank, hostOf(rank)), "-", "-", "-")
			continue
		}
		share := fmt.Sprintf("%.*f %%", len(fmt.Sprint(len(shares)-1)), 100*float64(s.Pixels)/all)
		line(fmt.Sprintf("%d\t%s\t%d\t%d\t%d\t%d", rank, hostOf(rank), s.Rows, s.Lo, s.Hi-1, s.Tiles), span(s.Planes), span(s.Columns), share)
	}
	return w.Flush()
}

// chainText returns a short text for a chain of operations.
func chainText(ops []string, separator string) string {
	var texts []string
	for _, op := range ops {
		texts = append(texts, kernels.Short(op))
	}
	return strings.Join(texts, separator)
}
