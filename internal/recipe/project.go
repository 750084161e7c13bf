package recipe

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/view"
	"halorun/kernels"
	"halorun/kernels/projection"
)

// The operation project is a step along z whose volumes may lie along t instead. Each gives one
// plane.

// Simplified returns the recipe in which a leading project is option project. The reader then works
// chunk by chunk, and skips the files of a mosaic that a chunk does not need.
func (r Recipe) Simplified() Recipe {
	if len(r.Ops) == 0 || r.Read.Project != "" || r.Read.Page > 0 { // option page would count the results
		return r
	}
	if name, _ := kernels.Given(r.Ops[0]); name != "project" {
		return r
	}
	chain, err := kernels.Parse(r.Ops[:1])
	if err != nil {
		return r
	}

	axis, method := chain[0].Projection()
	r.Read.Project, r.Ops = strings.TrimPrefix(axis+":"+method, ":"), r.Ops[1:]
	return r
}

func isProject(c kernels.Call) bool {
	_, method := c.Projection()
	return method != ""
}

// projectsAlone reports whether the only call along z is project, and the job reads all planes of
// INPUT. If INPUT has just one, the call reduces that plane.
func (q Request) projectsAlone(chain kernels.Chain) bool {
	planes, _ := q.planes(chain)
	readsAll := planes != "" && q.Read.Page == 0 && !q.Paged
	return readsAll && slices.ContainsFunc(chain, isProject) && checkProjection(chain, "t") == nil
}

// checkProjection returns an error if a chain with project has other calls along z that do not
// suit it.
func checkProjection(chain kernels.Chain, axis string) error {
	at := slices.IndexFunc(chain, isProject)
	for i, call := range chain {
		if at >= 0 && call.AlongZ() && (i > at || (i < at && axis == "t")) {
			return fmt.Errorf("%s works along z, so it can only come before a project along z; run it in a job of its own", call.Def.Name)
		}
	}
	return nil
}

// arrangeProjection sets axis, Result and Volumes without their passes, if the chain has project.
func (s *Stack) arrangeProjection(chain kernels.Chain, read raster.Options) error {
	at := slices.IndexFunc(chain, isProject)
	if at < 0 {
		return nil
	}
	named, _ := chain[at].Projection()
	s.axis = cmp.Or(named, read.UsualAxis(s.Input.Series...))
	if err := checkProjection(chain, s.axis); err != nil {
		return err
	}

	result, along, err := view.Projected(s.Input.Arrangement, s.axis)
	if err != nil {
		return fmt.Errorf("project: %w", err)
	}
	s.Result = &result

	// The pages of a file may lie in any order.
	places, seriesOf := s.Input.Places(), result.SeriesOfPlanes()
	for plane, in := range along {
		slices.SortFunc(in, func(a, b int) int { return cmp.Or(places[a].Z-places[b].Z, places[a].T-places[b].T) })
		s.Volumes = append(s.Volumes, &Volume{In: in, Out: []int{plane}, series: seriesOf(plane)})
	}
	return nil
}

// mostPlanes returns the planes of the longest among the Volumes, or 0 if there are none yet.
func (s *Stack) mostPlanes() (n int) {
	for _, v := range s.Volumes {
		n = max(n, len(v.In))
	}
	return n
}

// projectionNotices says if the chain reduces other planes than the user may expect.
func (s *Stack) projectionNotices() notice.List {
	switch planes := s.mostPlanes(); {
	case s.axis == "":
		return nil
	case planes == 1:
		return notice.List{notice.Of("project: there is only one plane along %s", s.axis).Advise("axis=z or axis=t chooses the axis")}
	case s.axis == "z" && !s.Input.HasAxes():
		return notice.List{notice.Of("project reduces all %d pages, since the file names no axes", planes)}
	}
	return nil
}

// Reducer returns the reducer of the step after part, or nil unless that step is project.
func (part PlaneStages) Reducer() *projection.Reducer {
	op, ok := part.Then.Op.(interface{ Reducer() projection.Reducer })
	if !ok {
		return nil
	}

	r := op.Reducer()
	r.Gathered, r.Scratch = 64<<20, part.Output.Scratch
	if part.Limited {
		r.Gathered = projection.LeastGathered
	}
	return &r
}

// reducingBytes returns the memory in which r reduces so many rows of all planes of part.
func (part PlaneStages) reducingBytes(r *projection.Reducer, rows int) int64 {
	pixels := int64(rows) * int64(part.Out().Width)
	n := pixels * int64(r.WorkBytes())
	if projection.Gathers(r.Method) {
		n += min(int64(r.Gathered), pixels*int64(part.Planes*r.Bands*r.WorkType().Bytes()))
	}
	return n
}
