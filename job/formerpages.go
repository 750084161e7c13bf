package job

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/storage"
	"halorun/launcher/observe/messages"
	"halorun/ranks/folder"
)

// formerPages finds the outputs of pages and polygons that an input had in an earlier job, but has no longer.
type formerPages struct{ inputs, outputs map[string]bool }

// add notes a listed image.
func (p *formerPages) add(l *listPass, e *folder.Entry) {
	if !(l.Many.Pages || l.CutsPolygons()) || l.earlier.Len() == 0 || l.OnlyTable() {
		return
	}
	if p.inputs == nil {
		p.inputs, p.outputs = make(map[string]bool), make(map[string]bool)
	}
	p.inputs[e.In], p.outputs[e.Out] = true, true
}

// logFormerPages names those outputs after all images have ended. They stay, as do those of removed inputs.
func (f *folderJob) logFormerPages(ctx context.Context) {
	if f.former.inputs == nil {
		return
	}
	for _, failed := range f.tally.failures {
		delete(f.former.inputs, failed.in) // its pages may not have been counted
	}
	byPlace := func(a, b *folder.Record) int { return cmp.Or(a.Page-b.Page, a.Polygon.Number-b.Polygon.Number) }
	left := make(map[string][]*folder.Record)
	for r := range f.journal.earlier.All {
		if r.State != folder.Done || !f.former.inputs[r.In] || f.former.outputs[r.Out] {
			continue
		}
		if root, err := f.Store.Root(ctx, storage.Join(f.into, r.Out), raster.ShapeOf); err == nil && f.Store.Has(ctx, root) {
			left[r.In] = append(left[r.In], r)
		}
	}
	for _, in := range slices.Sorted(maps.Keys(left)) {
		var names []string
		for _, r := range slices.SortedFunc(slices.Values(left[in]), byPlace) {
			names = append(names, r.Out)
		}
		const most = 10
		count := readable.Count(len(names), "old output")
		if len(names) > most {
			names = slices.Replace(names, most-2, len(names)-1, "…")
		}
		change := "its number of pages has"
		if f.CutsPolygons() {
			change = "its polygons have"
		}
		const text = "%s: %s changed, which leaves %s in %s: %s; remove what you do not need"
		f.Log.Warn(messages.OneLine(fmt.Sprintf(text, in, change, count, f.Output, strings.Join(names, ", "))))
	}
}
