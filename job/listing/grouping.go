package listing

import (
	"context"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"halorun/internal/platform"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/worker"
)

// Grouping is a pattern with named parts, such as plate/{well}_z{z}.tif. The parts {t}, {c} and {z}
// are axes. Files that agree in all other names are a Group. A nil Grouping has no names.
type Grouping struct {
	Names []string // of the parts that are no axes, in their order
	Along string   // as in raster.Options

	base  string // the folder before the first wildcard, with its slash
	parts matcher
	stack string // the axis along which the wildcards run, or ""

	groupOf sync.Map // by the name of an image: that of its group, if a reader has found several in it
}

// ParseGrouping returns nil if a pattern has no named parts. The folders that exist on this machine
// keep their braces. stack is the value of option stack.
func ParseGrouping(pattern, stack string) *Grouping {
	isPath := !storage.IsAddress(pattern)
	if isPath {
		pattern = platform.Clean(pattern)
	}
	g := &Grouping{stack: stack}
	for {
		folder, rest, more := strings.Cut(pattern, "/")
		if !more || named.MatchString(folder) && (!isPath || strings.ContainsAny(folder, `*?\`) || !exists(g.base+folder)) {
			break
		}
		g.base, pattern = g.base+folder+"/", rest
	}
	g.parts = newMatcher(pattern, named)

	for _, p := range g.parts {
		if p.field != "" && !p.isWildcard() && !isAxis(p.field) && !slices.Contains(g.Names, p.field) {
			g.Names = append(g.Names, p.field)
		}
	}
	if g.Names == nil && !slices.ContainsFunc(axes, g.has) {
		return nil
	}
	for _, axis := range axes {
		if axis == stack || g.has(axis) {
			g.Along += axis
		}
	}
	return g
}

// axes is in the order in which files lie.
var axes = []string{"t", "c", "z"}

func isAxis(field string) bool { return slices.Contains(axes, field) }

// has reports whether a part has a name.
func (g *Grouping) has(name string) bool {
	return g != nil && slices.ContainsFunc(g.parts, func(p part) bool { return p.field == name })
}

// allNames returns the Names and the axes that the pattern names.
func (g *Grouping) allNames() []string {
	return slices.Concat(g.names(), slices.DeleteFunc(slices.Clone(axes), func(axis string) bool { return !g.has(axis) }))
}

func (g *Grouping) names() []string {
	if g == nil {
		return nil
	}
	return g.Names
}

// axisOf returns the axis along which a part runs, or "".
func (g *Grouping) axisOf(p part) string {
	if p.isWildcard() {
		return g.stack
	} else if isAxis(p.field) {
		return p.field
	}
	return ""
}

// Glob returns a pattern without names that finds all files, and perhaps others.
func (g *Grouping) Glob() string {
	glob, star := g.base, -1 // the length after the latest wildcard
	for _, p := range g.parts {
		switch {
		case p.field == "" && len(p.text) == 1 && strings.ContainsAny(p.text, `*?[\`):
			glob += `\` + p.text
		case p.field == "" || p.field == charField || p.text == "**/":
			glob += p.text
		case p.width > 0:
			glob += strings.Repeat("?", p.width)
		case star != len(glob): // two stars would stand for folders
			glob += "*"
			star = len(glob)
		}
	}
	return glob
}

// Values returns the text of each of the Names in the name of a group, or of one of its files.
func (g *Grouping) Values(name string) (values []string) {
	name, _ = g.cutSeries(name)
	named := g.parts.values(g.parts.match(name))
	for _, field := range g.Names {
		values = append(values, named[field])
	}
	return values
}

// filled returns the pattern with the texts of a match in the place of the Names, and of the parts
// along an axis, which may be "".
func (g *Grouping) filled(texts []string, axis string) string {
	var b strings.Builder
	for i, p := range g.parts {
		if i < len(texts) && (slices.Contains(g.Names, p.field) || axis != "" && g.axisOf(p) == axis) {
			b.WriteString(texts[i])
		} else {
			b.WriteString(p.text)
		}
	}
	return b.String()
}

// FindsAny reports whether a path or an address names anything, itself or as a pattern without
// named parts.
func FindsAny(ctx context.Context, store anywhere.Store, input string) (found bool) {
	stop := func(string, string) error {
		found = true
		return fs.SkipAll
	}
	// The search for the groups reports errors.
	switch {
	case store.IsRemote(input):
		if _, err := store.Describe(ctx, input); err == nil {
			return true
		}
		_, _ = (&Catalog{Store: store}).Prefix(ctx, input, "", true, stop)
	case exists(input):
		return true
	case IsGlob(input):
		_, _ = Search{Reader: new(worker.Reader)}.Glob(ctx, input, "", stop, func(string, error) error { return nil })
	}
	return found
}
