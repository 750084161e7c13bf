package job

import (
	"cmp"
	"path/filepath"
	"slices"
	"sort"
	"strconv"

	"halorun/internal/lazy"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/rowset"
	"halorun/internal/storage"
	"halorun/ranks/folder"
)

// Reports, logs and plans count each plane of a stack as an image.

// shownOps returns the operations of a stack as users see them.
func (s *inspector) shownOps(p *recipe.Image) []string {
	r := s.Recipe
	r.Ops, r.Format = p.Ops, p.Output.Format
	if r.Read.Scale == nil {
		r.Read.Depth = cmp.Or(r.Read.Depth, raster.DepthKeep)
	}
	return r.Shown()
}

// planPlanes returns what Run would do with the planes of a stack.
func (r *run) planPlanes(img *image) *ManyPlan {
	plan := &ManyPlan{Images: img.Stack.Result.Count, Bytes: img.job.InputID.Size, Ops: r.report.Ops, Size: r.report.Size}
	if set := img.job.Input.Links; set != nil {
		plan.Bytes = set.Bytes
	}
	input := absoluteInput(r.Input)
	for plane := range plan.Images {
		mask := maskReport(img.job.Read.With, img.Stack.Plane(img.Stack.Source(plane)).Blocks())
		plan.Outputs = append(plan.Outputs, PlannedImage{
			Input: input, Page: img.Stack.Result.Page(plane), Output: filepath.Base(r.Output), Bytes: plan.Bytes, With: r.report.With, Mask: mask,
		})
	}
	return plan
}

func absoluteInput(name string) string {
	if input, err := storage.Abs(name); err == nil && name != "-" {
		return input
	}
	return name
}

// reportPlanes adds to the report and the log what the ranks have done with the planes. failure is the job's error.
func (r *run) reportPlanes(s *recipe.Stack, log *imagesLog, failure error) error {
	var resumed, finished rowset.Set
	for _, p := range r.report.processes {
		resumed, finished = rowset.Union(resumed, p.Resumed), rowset.Union(finished, p.Finished)
	}
	if failure == nil {
		finished = rowset.Set{{Hi: s.Result.Count}}
	}
	var failed rowset.Set
	if s.Result == s.Input.Arrangement { // errors name the pages of INPUT
		failed = failedPlanes(s.Input, failure).Without(resumed)
	}
	finished = finished.Without(failed)
	r.report.Images = &ImagesReport{Done: finished.Without(resumed).Len(), Resumed: resumed.Len(), Failed: failed.Len()}
	input := absoluteInput(r.Input)
	for plane := 0; log != nil && plane < s.Result.Count; plane++ {
		one, in := rowset.One(plane), s.Plane(s.Source(plane)).Input
		line := &folder.Record{In: input, Page: s.Result.Page(plane), State: folder.Done, Width: in.Width, Height: in.Height}
		for _, p := range r.report.processes {
			line.Seconds += p.PlaneSeconds[plane]
			if plane < len(p.PlaneBytes) { // only a head has them
				line.Bytes = p.PlaneBytes[plane]
			}
			if p.Finished.Has(one) {
				line.Rank = p.rank
			}
		}
		line.Notices = in.Notices
		switch {
		case failed.Has(one):
			line.State, line.Kind, line.Reason = folder.Failed, failureKind(failure), Message(failure)
		case resumed.Has(one):
			line.State = "resumed"
		case !finished.Has(one):
			continue
		}
		log.write(line, filepath.Base(r.Output), r.Wording)
	}
	return log.failure()
}

var pagesInError = lazy.Regexp(`(?:^|: )pages? (\d+)((?: to |, )[\d, …]+)?: `)

// failedPlanes returns the planes that an error is about. The errors of ranks arrive as text, so it
// looks for a page number there. If the text names several pages, all later planes with the same
// value in in.Layer as the first one count, too.
func failedPlanes(in *raster.StackInfo, err error) (planes rowset.Set) {
	if err == nil {
		return nil
	}
	found := pagesInError().FindStringSubmatch(Message(err).String())
	if found == nil {
		return nil
	}
	page, _ := strconv.Atoi(found[1]) // out of range if it is too long for a page
	first := sort.Search(in.Count, func(plane int) bool { return in.Page(plane) >= page })
	if first == in.Count || in.Page(first) != page {
		return nil
	}
	planes = rowset.Set{{Lo: first, Hi: first + 1}}
	for plane := first + 1; found[2] != "" && plane < len(in.Layer); plane++ {
		if in.Layer[plane] == in.Layer[first] {
			planes = planes.With(rowset.One(plane))
		}
	}
	return planes
}

func failureKind(err error) string {
	if InUserCode(err) {
		return folder.CodeFailed
	}
	return folder.KindOf(notice.BlameOf(err).Kind)
}

// stackNotices returns what the head has found while it described a stack.
func (r *Report) stackNotices() (all []string) {
	for _, p := range r.processes {
		all = append(all, slices.DeleteFunc(slices.Clone(p.Notices), func(n string) bool { return slices.Contains(all, n) })...)
	}
	return all
}
