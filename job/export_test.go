package job

import (
	"context"
	"fmt"
	"maps"
	"slices"
)

// Identity returns what decides whether a job finds its checkpoints, apart from its files: its key, and a text with its
// revisions, its rows and whether it has sections. It is empty for a job that cannot begin.
func Identity(ctx context.Context, o Request) (key [32]byte, layout string) {
	r := newRun(o.withDefaults(), nil)
	p, err := (&inspector{r.Request, r.notices}).inspect(ctx)
	defer p.close()
	if err != nil {
		return key, ""
	}
	r.Ops = p.Ops
	revisions := p.Revisions()
	layout = fmt.Sprint(p.Rows(), " rows")
	if p.Output.Section > 0 {
		layout += " of sections"
	}
	for _, name := range slices.Sorted(maps.Keys(revisions)) {
		if revisions[name] > 0 {
			layout += fmt.Sprintf(", %s %d", name, revisions[name])
		}
	}
	return r.Key(nil), layout
}
