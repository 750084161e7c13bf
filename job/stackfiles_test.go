package job

import (
	"slices"
	"strings"
	"testing"

	"halorun/job/listing"
)

func TestCountsTwoAxes(t *testing.T) {
	for names, want := range map[string]bool{
		"z1_c1 z1_c2 z2_c1 z2_c2": true, "s2_z1 s2_z2 s2_z3": false, "z1_t10 z2_t20 z3_t30": false, "a_2023_1 a_2023_2 a_2024_1 a_2024_2": false,
	} {
		if countsTwoAxes(strings.Fields(names)) != want {
			t.Errorf("%s: want %t", names, want)
		}
	}
}

// newStackGallery returns a gallery whose job stacks its images along z.
func newStackGallery(t *testing.T, names ...string) *gallery {
	g := newGallery(t, names...)
	g.Stacked, g.Many, g.Read.Along, g.Output = g.Many, nil, "z", g.path("out.npy")
	return g
}

func TestRefusedStacks(t *testing.T) {
	t.Parallel()
	byPattern := func(g *gallery, pattern string) {
		g.Input = g.path(pattern)
		g.Groups = listing.ParseGrouping(g.Input, "")
		g.Read.Along = g.Groups.Along
	}
	for name, c := range map[string]struct {
		change func(*gallery)
		status int
		fact   string
	}{
		"stdin":            {func(g *gallery) { g.Input = "-" }, StatusOptions, "@-"},
		"a missing folder": {func(g *gallery) { g.Input = g.path("gone") }, StatusInput, "gone"},
		"no file":          {func(g *gallery) { g.Input = g.path("in/*.png") }, StatusInput, "*.png"},
		"no group":         {func(g *gallery) { byPattern(g, "in/t{t}.pgm") }, StatusInput, "t{t}.pgm"},
		"a missing plane": {func(g *gallery) {
			g.put("in/z1_c2.pgm", g.image(0))
			byPattern(g, "in/z{z}_c{c}.pgm")
		}, StatusInput, "z=2"},
		"a bad file":        {func(g *gallery) { g.put("in/z1_c1.pgm", "P5 x") }, StatusInput, "z1_c1.pgm"},
		"OUTPUT is a plane": {func(g *gallery) { g.Output, g.Format = g.path("in/z2_c1.pgm"), "npy" }, StatusOptions, "z2_c1.pgm"},
		"an unreadable list": {func(g *gallery) {
			g.Many = g.Stacked
			g.listOnStdin()
			g.Many = nil
			g.must(g.Stdin.Close())
		}, StatusFailed, "list.txt"},
	} {
		g := newStackGallery(t, "z1_c1.pgm", "z2_c1.pgm")
		c.change(g)
		if _, err := g.plan(); Status(err) != c.status || !g.states(err, c.fact) {
			t.Errorf("%s: status %d: %v", name, Status(err), err)
		}
	}
}

// The planes are in the natural order of their names. Notices say if that may not be what the user
// has meant.
func TestOrderOfStackedFiles(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		names, notice string
		listed        bool
	}{
		{names: "z9.pgm z10.pgm"},
		{names: "z9.pgm z10.pgm", listed: true},
		{names: "z1.pgm z2.pgm z3.pgm z5.pgm", notice: "z5.pgm"},
		{names: "z10.pgm z9.pgm", listed: true, notice: "bands"},
		{names: "z1_c1.pgm z1_c2.pgm z2_c1.pgm z2_c2.pgm", notice: "{z}"},
	} {
		names := strings.Fields(c.names)
		g := newStackGallery(t, names...)
		if c.listed {
			g.Stacked.List, g.Stacked.Dir = g.put("list.txt", strings.Join(names, "\n")), g.Input
		}
		job := g.inspect().(*imageJob)
		plan, err := job.plan(t.Context())
		g.must(job.end(t.Context(), err))
		if files := job.img.group.Files.Names; !slices.IsSortedFunc(files, listing.CompareNaturally) || plan.Many.Images != len(names) {
			t.Errorf("%+v: %d planes from %q", c, plan.Many.Images, files)
		}
		if (c.notice == "" && len(g.messages) > 0) || (c.notice != "" && g.logged(c.notice) != 1) {
			t.Errorf("%+v: %q", c, g.messages)
		}
	}
}

// Without an axis, the parts of a pattern only name its files, which stay as they are.
func TestGroupsWithoutAnAxis(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a_1.pgm", "a_2.pgm", "b_1.pgm", "other.pgm")
	g.Input = g.path("in/{well}_{site}.pgm")
	g.Groups = listing.ParseGrouping(g.Input, "")
	plan, err := g.plan()
	g.must(err)
	if plan.Many.Images != 3 || plan.Many.Outputs[0].Files != nil {
		t.Errorf("%+v", plan.Many)
	}
}
