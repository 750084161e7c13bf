package listing

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/storage"
	"halorun/internal/worker"
)

// Found has the arguments of a Find.
type Found struct{ Path, Name string }

// Group is the files of one image. Its own path and name are a pattern that finds just these files.
// Without axes, it is one file, and has the path and name of that.
type Group struct {
	Found
	Files   raster.Files // with paths as they were found
	Members []string     // the name of each file
	Err     error        // says which plane is missing or double
	// Images is set instead of Files and Members if a reader has grouped the files.
	Images *worker.Images

	texts  [][]string // of each file, from matcher.match
	places [][]string // for each axis, the sorted texts along it, from Grouping.place
}

// Stack returns the group of files that lie along one axis in the given order.
func Stack(axis string, files []Found) *Group {
	g := new(Group)
	var paths []string
	for _, f := range files {
		paths, g.Members = append(paths, f.Path), append(g.Members, f.Name)
	}
	g.Files = raster.FilesAlong(axis, paths)
	return g
}

// Group sorts the files that Glob has found into groups, which it returns in natural order.
func (g *Grouping) Group(files []Found) []*Group {
	byName := make(map[string]*Group)
	for _, f := range files {
		name, below := strings.CutPrefix(f.Path, g.base)
		texts := g.parts.match(name)
		if !below || texts == nil {
			continue
		}
		key := g.filled(texts, "")
		if byName[key] == nil {
			byName[key] = &Group{Found: g.found(key, name)}
		}
		own := byName[key]
		own.Members, own.texts = append(own.Members, name), append(own.texts, texts)
	}

	all := slices.SortedFunc(maps.Values(byName), func(a, b *Group) int { return CompareNaturally(a.Name, b.Name) })
	for _, group := range all {
		g.findAxes(group)
	}
	usual := make([][]string, len(g.Along))
	for axis := range usual {
		usual[axis] = usualPlaces(all, axis)
	}
	for _, group := range all {
		if group.Err = g.arrange(group); group.Err == nil {
			group.Err = g.checkComplete(group, usual, len(all))
		}
		group.texts = nil
	}
	return all
}

// found returns the path and name of a group, given the name of its first file.
func (g *Grouping) found(name, first string) Found {
	if g.Along == "" {
		return Found{g.base + first, first}
	}

	// A last part without a width has matched the extension, which chooses the format of the
	// output.
	n := len(g.parts)
	endsOpen := g.parts[n-1].text == "" && g.parts[n-2].width == 0
	if _, ext := raster.SplitName(first, true); endsOpen && !strings.HasSuffix(name, ext) {
		name += ext
	}
	return Found{g.base + name, name}
}

// label returns the text of a file along an axis.
func (g *Grouping) label(texts []string, axis string) string {
	var own []string
	for i, p := range g.parts {
		if g.axisOf(p) == axis && (p.isWildcard() || !slices.Contains(own, texts[i])) {
			own = append(own, texts[i])
		}
	}
	return strings.Join(own, "/")
}

// place is label, but the same for 7 and 007.
func (g *Grouping) place(texts []string, axis string) string {
	label := g.label(texts, axis)
	if n, err := strconv.ParseUint(label, 10, 64); err == nil && label[0] == '0' {
		return strconv.FormatUint(n, 10)
	}
	return label
}

// findAxes sets the places and the axes of a group.
func (g *Grouping) findAxes(group *Group) {
	for axis := range strings.SplitSeq(g.Along, "") {
		labels := make(map[string]string)
		for _, texts := range group.texts {
			labels[g.place(texts, axis)] = g.label(texts, axis)
		}
		places := slices.SortedFunc(maps.Keys(labels), CompareNaturally)
		if g.has(axis) {
			sortNumbers(places)
		}

		a := raster.FileAxis{Name: axis}
		a.Size = len(places)
		if axis != "z" && g.has(axis) || axis == "c" && len(g.Along) > 1 {
			for _, place := range places {
				a.Labels = append(a.Labels, labels[place])
			}
		}
		group.places, group.Files.Axes = append(group.places, places), append(group.Files.Axes, a)
	}
}

// number matches an integer or a decimal fraction.
var number = regexp.MustCompile(`^-?\d+(\.\d+)?$`)

// sortNumbers sorts places by their values if all are numbers. A minus before each one is a hyphen.
func sortNumbers(places []string) {
	isText := func(place string) bool { return !number.MatchString(place) }
	isUnsigned := func(place string) bool { return place[0] != '-' }
	if slices.ContainsFunc(places, isText) || !slices.ContainsFunc(places, isUnsigned) {
		return
	}
	value := func(place string) float64 {
		v, _ := strconv.ParseFloat(place, 64) // it is a number
		return v
	}
	slices.SortStableFunc(places, func(a, b string) int { return cmp.Compare(value(a), value(b)) })
}

// arrange puts the files of a group in the order of their planes. It returns an error unless each
// place has one file.
func (g *Grouping) arrange(group *Group) error {
	type member struct {
		plane int
		name  string
		texts []string
	}
	all := make([]member, len(group.Members))
	for i, texts := range group.texts {
		all[i] = member{0, group.Members[i], texts}
	}
	for axis, a := range group.Files.Axes {
		indexes := make(map[string]int)
		for i, place := range group.places[axis] {
			indexes[place] = i
		}
		for i, m := range all {
			all[i].plane = m.plane*a.Size + indexes[g.place(m.texts, a.Name)]
		}
	}
	slices.SortStableFunc(all, func(a, b member) int { return cmp.Compare(a.plane, b.plane) })

	planes := 1
	for _, a := range group.Files.Axes {
		planes *= a.Size
	}
	for i := range max(planes, len(all)) {
		if i >= len(all) || all[i].plane > i {
			return fmt.Errorf("no file has %s", group.planeText(i))
		}
		m := all[i]
		if m.plane < i {
			return notice.Errorf("%s and %s are both %s; give their difference a name in the pattern, or join them with option stack",
				all[i-1].name, m.name, group.planeText(m.plane))
		}
		group.Members[i], group.texts[i] = m.name, m.texts
		group.Files.Names = append(group.Files.Names, g.base+m.name)
	}
	return nil
}

// ForAll returns the notices of a group with advice that suits all groups: option grid gets a
// pattern instead of one file.
func (g *Grouping) ForAll(notices notice.List) notice.List {
	notices = slices.Clone(notices)
	for i, n := range notices {
		if file, ok := strings.CutPrefix(n.Remedy.Option, "grid="); ok && g != nil {
			base, _ := storage.Abs(cmp.Or(g.base, ".")) // the listing has done the same
			name, below := strings.CutPrefix(strings.Trim(file, "'"), strings.TrimSuffix(base, "/")+"/")
			if texts := g.parts.match(name); below && texts != nil {
				notices[i].Remedy.Option = "grid=" + readable.Shell(g.patternOf(texts))
			}
		}
	}
	return notices
}

// patternOf returns the pattern that finds the corresponding file in each group. With channels, it
// keeps {t} and wildcards, since the dates of groups may differ.
func (g *Grouping) patternOf(texts []string) string {
	pattern := g.base
	for i, p := range g.parts {
		mayDiffer := g.has("c") && (p.field == "t" || p.isWildcard())
		if i >= len(texts) || slices.Contains(g.Names, p.field) || mayDiffer {
			pattern += p.text
		} else {
			pattern += texts[i]
		}
	}
	return pattern
}

// paths returns the absolute paths of the files.
func (group *Group) paths() map[string]bool {
	all := make(map[string]bool)
	for _, name := range group.Files.Names {
		path, _ := storage.Abs(name) // the listing has done the same
		all[path] = true
	}
	return all
}

// planeText names a plane for messages.
func (group *Group) planeText(plane int) string {
	var texts []string
	for axis, a := range slices.Backward(group.Files.Axes) {
		texts = slices.Insert(texts, 0, a.Name+"="+group.places[axis][plane%a.Size])
		plane /= a.Size
	}
	if texts == nil {
		return "this image"
	}
	return "the plane " + strings.Join(texts, ", ")
}

// usualPlaces returns the places along an axis that most groups have. Of equally frequent lists, it
// takes the longest.
func usualPlaces(all []*Group, axis int) (usual []string) {
	counts, most := make(map[string]int), 0
	for _, group := range all {
		places := group.places[axis]
		key := strings.Join(places, "\x00")
		if counts[key]++; counts[key] > most || counts[key] == most && len(places) > len(usual) {
			usual, most = places, counts[key]
		}
	}
	return usual
}

// checkComplete returns an error if a group lacks all planes at one place of an axis, or has a stray
// file. Several groups may all have the same gap.
func (g *Grouping) checkComplete(group *Group, usual [][]string, groups int) error {
	for axis, a := range group.Files.Axes {
		own := group.places[axis]
		if a.Name == "c" && a.Labels == nil && groups > 1 {
			group.Files.Notices.Addf("the channels are named like their files; write {c} for * to name them alike in all groups")
		}

		var err error
		if isUsual := groups > 1 && slices.Equal(own, usual[axis]); !isUsual {
			err = cmp.Or(g.compareWithUsual(group, a.Name, own, usual[axis]), g.checkCounter(group, a, own))
		}
		if err != nil {
			return notice.Errorf("%w; to join the files that exist, convert them alone, with a plain pattern and option stack=%s", err, a.Name)
		}

		stray := slices.IndexFunc(own, func(place string) bool { return !number.MatchString(place) })
		if g.has(a.Name) && a.Name != "c" && stray >= 0 && slices.ContainsFunc(own, number.MatchString) {
			return fmt.Errorf("{%s} is a number in some files, but %q in %s; move that file, or give {%[1]s} a width",
				a.Name, own[stray], group.Members[stray*group.Files.Stride(a.Name)])
		}
	}
	return nil
}

// dateInName matches a year and its month.
var dateInName = regexp.MustCompile(`(19|20)\d\d[-_.]?\d\d`)

// compareWithUsual returns an error if a group lacks a usual channel, or a usual number before its
// last one. Groups may differ in their depth and in their dates.
func (g *Grouping) compareWithUsual(group *Group, axis string, own, usual []string) error {
	lacking := firstLacking(own, usual)
	switch {
	case lacking == "" && axis == "c" && g.has("c") && !slices.Equal(own, usual):
		group.Files.Notices.Addf("the channels differ from those of other groups: %s", strings.Join(usual, ", "))
	case lacking == "", axis == "t" && (!g.has("t") || !countsUp(usual) || dateInName.MatchString(group.Members[0])):
	case axis == "c" || !slices.Equal(own, usual[:len(own)]):
		return fmt.Errorf("no file has %s=%s, which other groups have", axis, lacking)
	default:
		group.Files.Notices.Addf("the files end before %s=%s, which other groups have", axis, lacking)
	}
	return nil
}

// checkCounter returns an error if the numbers in {z} or {t} have a gap.
func (g *Grouping) checkCounter(group *Group, a raster.FileAxis, own []string) error {
	if a.Name == "c" || !g.has(a.Name) {
		return nil
	}
	names := make([]string, a.Size)
	for i := range names {
		names[i] = g.filled(group.texts[i*group.Files.Stride(a.Name)], a.Name)
	}
	after, step := findGap(names)
	if step == 0 {
		return nil
	}
	last, _ := strconv.Atoi(own[after][len(strings.TrimRight(own[after], digits)):])
	return fmt.Errorf("no file has %s=%d, between %s and %s", a.Name, last+step, own[after], own[after+1])
}

// firstLacking returns the first of the usual places that a group lacks. It returns "" if the group
// also has others.
func firstLacking(own, usual []string) (first string) {
	for _, place := range usual {
		if len(own) > 0 && own[0] == place {
			own = own[1:]
		} else {
			first = cmp.Or(first, place)
		}
	}
	if len(own) > 0 {
		return ""
	}
	return first
}

// countsUp reports whether sorted places are all numbers from 0 or 1 on.
func countsUp(places []string) bool {
	first, err := strconv.Atoi(places[0])
	return err == nil && first <= 1 && places[len(places)-1] == strconv.Itoa(first+len(places)-1)
}

// GapNotices names the first gap in the numbers of files that lie along one axis. Channels are
// often chosen.
func GapNotices(files raster.Files) []string {
	if len(files.Axes) != 1 || files.Axes[0].Name == "c" {
		return nil
	}
	after, step := findGap(files.Names)
	if step == 0 {
		return nil
	}
	return []string{"the numbers of the files have a gap between " + path.Base(files.Names[after]) + " and " + path.Base(files.Names[after+1]) +
		"; later planes take the place of the missing ones along " + files.Axes[0].Name}
}
