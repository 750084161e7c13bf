package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/launcher/job"
	"halorun/ranks"
)

// dryRun is what --dry-run prints for a single picture. Scripts rely on its JSON fields.
type dryRun struct {
	Input  job.PictureReport   `json:"input"`
	With   []job.PartnerReport `json:"with,omitempty"`
	Mask   *job.MaskReport     `json:"mask,omitempty"`
	Output job.PictureReport   `json:"output"`
	Ops    []string            `json:"ops"`
	Size   int                 `json:"size"`
	Hosts  []placedHost        `json:"hosts"`
	Plan   ranks.Outline       `json:"plan"`
	alone  bool
}

// printPlan prints which rank would do what on which host.
func (o *runOptions) printPlan(ctx context.Context) error {
	p, err := job.MakePlan(ctx, o.Options)
	if err != nil {
		return asUsageError(err)
	}
	hosts, placement := o.Launch.Hosts, o.Launch.Placement
	if p.Many != nil {
		return o.printFolder(p.Many, placed(hosts, placement))
	}
	d := dryRun{Input: p.Input, With: p.With, Mask: p.Mask, Output: p.Output, Ops: p.Ops, Size: p.Size, Hosts: placed(hosts, placement[:p.Size]), Plan: p.Plan, alone: p.Alone}
	if o.json {
		return printJSON(o.answer, d)
	}
	return d.print(o.answer, func(rank int) string { return hosts[placement[rank]].Name })
}

// samplesText describes samples other than the usual ones, after a comma.
func samplesText(p job.PictureReport) string {
	if p.Assumed || p.Type == dtype.Uint8 && p.Channels <= 4 {
		return ""
	}
	return fmt.Sprintf(", %s of %v", readable.Count(p.Channels, "band"), p.Type)
}

func (d *dryRun) print(to io.Writer, hostOf func(rank int) string) error {
	if err := printHosts(to, d.Hosts); err != nil {
		return err
	}
	result := fmt.Sprintf("%d × %d%s", d.Output.Width, d.Output.Height, samplesText(d.Output))
	if d.Output.Format == raster.NoPicture {
		result = "a table"
	}
	fmt.Fprintf(to, "\n%s, %d × %d%s, to %s, %s\n", d.Input.Path, d.Input.Width, d.Input.Height, samplesText(d.Input), d.Output.Path, result)
	if d.With != nil {
		fmt.Fprintln(to, "with", partnersText(d.With))
	}
	if d.Mask != nil {
		fmt.Fprintln(to, "mask", maskText(d.Mask))
	}
	if d.Output.Assumed {
		fmt.Fprintln(to, "the result's type and bands are known only after a trial call, which --dry-run does not make; the plan may change")
	}
	if d.alone {
		fmt.Fprintln(to, "a small image: halorun computes it itself and starts no ranks")
	}
	if d.Plan.Sections > 0 {
		fmt.Fprintf(to, "a wide image: it is divided into %d sections of columns, and ROWS counts the rows of each one\n", d.Plan.Sections)
	}
	if d.Plan.EmptyRows > 0 {
		share := 100 * d.Plan.EmptyRows / (d.Output.Height * max(1, d.Plan.Sections))
		fmt.Fprintf(to, "empty space: no rank computes %s (%d %%)\n", readable.Count(d.Plan.EmptyRows, "row"), share)
	}
	w := newColumns(to)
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
		fmt.Fprintln(w, "RANK\tHOST\tROWS\tFROM\tTO\tTILES")
		for rank, r := range stage.Ranks {
			if r.Rows == 0 {
				fmt.Fprintf(w, "%d\t%s\t0\t-\t-\t0\n", rank, hostOf(rank))
				continue
			}
			fmt.Fprintf(w, "%d\t%s\t%d\t%d\t%d\t%d\n", rank, hostOf(rank), r.Rows, r.Lo, r.Hi-1, r.Tiles)
		}
		if err := w.Flush(); err != nil {
			return err
		}
	}
	return nil
}

// chainText returns a short text for a chain of operations.
func chainText(ops []string, separator string) string {
	var texts []string
	for _, op := range ops {
		texts = append(texts, kernels.Short(op))
	}
	return strings.Join(texts, separator)
}
