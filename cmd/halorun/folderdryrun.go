package main

import (
	"fmt"

	"halorun/internal/readable"
	"halorun/job"
)

// folderDryRun is what --dry-run prints for many images. Scripts rely on its JSON fields.
type folderDryRun struct {
	Images  int                `json:"pictures"`
	Bytes   int64              `json:"bytes"` // of all inputs
	Ops     []string           `json:"ops"`
	Size    int                `json:"size"`
	Hosts   []placedHost       `json:"hosts"`
	Outputs []job.PlannedImage `json:"outputs"`
}

// maxShownImages is how many images the table of --dry-run lists.
const maxShownImages = 10

// printFolder prints the plan for many images, with the names of their outputs.
func (o *runOptions) printFolder(p *job.ManyPlan, hosts []placedHost) error {
	d := folderDryRun{Images: p.Images, Bytes: p.Bytes, Ops: p.Ops, Size: p.Size, Hosts: hosts, Outputs: p.Outputs}
	if o.json {
		return printJSON(o.answer, d)
	}
	if err := printHosts(o.answer, d.Hosts); err != nil {
		return err
	}
	through := ""
	if len(d.Ops) > 0 {
		through = " through " + chainText(d.Ops, ", ")
	}
	fmt.Fprintf(o.answer, "\n%s of %d bytes%s to %s\n", readable.Count(d.Images, "image"), d.Bytes, through, o.Output)
	fmt.Fprint(o.answer, "no shares are fixed: an idle thread takes the next image, and all ranks share a large one\n\n")
	w := newColumns(o.answer)
	title := "INPUT\tBYTES\tOUTPUT"
	if o.Read.Along != "" {
		title += "\tFILES"
	}
	if o.Read.Partners() != nil {
		title += "\tWITH"
	}
	if o.Read.MaskFile() != nil {
		title += "\tMASK"
	}
	fmt.Fprintln(w, title)
	for _, p := range d.Outputs[:min(len(d.Outputs), maxShownImages)] {
		fmt.Fprintf(w, "%s\t%d\t%s", oneLine(p.Input), p.Bytes, oneLine(p.Output))
		if p.Files != nil {
			fmt.Fprintf(w, "\t%d: %s", len(p.Files), p.Axes)
		}
		if p.With != nil {
			fmt.Fprint(w, "\t", partnersText(p.With))
		}
		if p.Mask != nil {
			fmt.Fprint(w, "\t", maskText(p.Mask))
		}
		fmt.Fprintln(w)
	}
	if more := len(d.Outputs) - maxShownImages; more > 0 {
		fmt.Fprintf(w, "and %d more\n", more)
	}
	return w.Flush()
}
