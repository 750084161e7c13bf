package plan_test

import (
	"testing"

	"halorun/internal/regions"
	"halorun/ranks/plan"
)

// Each plane has 10 rows, which cannot be divided.
func TestSharesOfStack(t *testing.T) {
	for name, c := range map[string]struct {
		settings string
		widths   []int // of the planes; nil if all are equal
		layer    int   // planes that share chunks of INPUT
		segment  int   // planes that share chunks of OUTPUT
		video    bool
		want     string
	}{
		"by bytes":               {settings: "size=1x40 ranks=2", widths: []int{3, 1, 1, 1}, want: "0-10 | 10-40"},
		"by weights":             {settings: "size=1x40 ranks=3 weights=3,0,1", want: "0-30 | | 30-40"},
		"at the nearest plane":   {settings: "size=1x40 ranks=3", want: "0-10 | 10-30 | 30-40"},
		"what is left":           {settings: "size=1x60 ranks=2 done=10-30", want: "0-10 30-40 | 40-60"},
		"nothing is left":        {settings: "size=1x60 ranks=2 done=0-60", want: "|"},
		"a layer just before":    {settings: "size=1x400 ranks=2", layer: 19, want: "0-190 | 190-400"},
		"a layer just after":     {settings: "size=1x400 ranks=2", layer: 21, want: "0-210 | 210-400"},
		"no layer begins nearby": {settings: "size=1x400 ranks=2", layer: 22, want: "0-200 | 200-400"},
		"whole chunks of OUTPUT": {settings: "size=1x40 ranks=2 weights=2,1", segment: 4, want: "0-40 |"},
		"too few for teams":      {settings: "size=1x60 ranks=3", segment: 3, video: true, want: "0-30 | | 30-60"},
		"frames in turn":         {settings: "size=1x60 ranks=4", segment: 3, video: true, want: "0-10 20-30 | 10-20 | 30-40 50-60 | 40-50"},
		"no weight, no frames":   {settings: "size=1x30 ranks=3 weights=1,0,1", segment: 3, video: true, want: "0-10 20-30 | | 10-20"},
	} {
		j := parseJob(t, "op=invert "+c.settings)
		layers := make([]int, j.Stages[0].Out.Height/10)
		for plane := range layers {
			layers[plane] = plane / max(1, c.layer)
		}
		order := regions.New(len(layers), layers, func(plane int) regions.Form {
			f := regions.Form{Height: 10, Step: 10, RowBytes: 1, Joins: plane%max(1, c.segment) > 0}
			if c.widths != nil {
				f.RowBytes = c.widths[plane]
			}
			return f
		})
		order.Cyclic = c.video
		j.Plane, j.Regions = plan.AllPlanes, []*regions.Order{order}

		p := plan.Decide(j)
		checkLaws(t, j, p)
		checkRuns(t, name, p.Last().Runs, c.want)
	}
}
