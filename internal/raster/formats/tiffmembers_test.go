package formats

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// listing returns an image with a plane along z in each file. It takes names and UUIDs in turn.
func listing(files ...string) string {
	blocks := ""
	for z, file := range slices.Collect(slices.Chunk(files, 2)) {
		blocks += fmt.Sprintf(`<TiffData FirstZ="%d" PlaneCount="1"><UUID FileName=%q>%s</UUID></TiffData>`, z, file[0], file[1])
	}
	return fmt.Sprintf(`<Image><Pixels DimensionOrder="XYZCT" SizeZ="%d" SizeC="1" SizeT="1">%s</Pixels></Image>`, len(files)/2, blocks)
}

func omeTIFF(uuid, xml, row string) []byte {
	return pagesOf(fmt.Sprintf(`<OME UUID=%q>%s</OME>`, uuid, xml), []byte(row))
}

// membersOf returns INPUT with its XML, the file b, and a companion file.
func membersOf(own, companion string) contents {
	return contents{"in": omeTIFF("ua", own, "aa"), "b": omeTIFF("ub", "", "bb"), "xml": []byte(`<OME UUID="ux">` + companion + "</OME>")}
}

func TestWhichFilesAreMembers(t *testing.T) {
	const refers = `<BinaryOnly MetadataFile=%q UUID=%q/>`
	both := listing("in", "ua", "b", "ub")
	for name, c := range map[string]struct {
		own   string
		more  contents
		want  string // "" if it is refused
		facts string
		scope string
	}{
		"INPUT was renamed":       {own: listing("old", "ua", "b", "ub"), want: "aabb", scope: "b"},
		"one UUID for two":        {own: listing("c", "ua", "in", "ua", "b", "ub"), want: "ccaabb", scope: "c in b"},
		"one UUID for all":        {own: listing("in", "ua", "c", "ua"), want: "aacc", scope: "in c"},
		"one renamed file":        {own: listing("old", "ua"), want: "aa"},
		"no name for INPUT":       {own: strings.Replace(both, ` FileName="in"`, "", 1), want: "aabb", scope: "b"},
		"no UUID in a member":     {own: both, more: contents{"b": pagesOf("", []byte("bb"))}, want: "aabb", scope: "b"},
		"no UUID in the list":     {own: listing("in", "ua", "b", ""), want: "aabb", scope: "b"},
		"no UUID in INPUT":        {more: contents{"in": omeTIFF("", listing("b", "", "in", "ua"), "aa")}, want: "bbaa", scope: "b in"},
		"a companion":             {own: fmt.Sprintf(refers, "xml", "ux"), want: "aabb", scope: "xml b"},
		"another companion":       {own: fmt.Sprintf(refers, "xml", "uy"), facts: "xml ux uy", scope: "xml"},
		"a missing companion":     {own: fmt.Sprintf(refers, "gone", "ux"), facts: "gone", scope: "gone"},
		"a companion above":       {own: fmt.Sprintf(refers, "../xml", "ux"), facts: "../xml"},
		"a member above":          {own: listing("b", "ub", "../b", "uc"), facts: "../b"},
		"a member with a path":    {own: listing("b", "ub", "/b", "uc"), facts: "/b"},
		"a member at an address":  {own: listing("b", "ub", "https://web.invalid/b?sig=SECRET", "uc"), facts: "web.invalid/b"},
		"a member without a name": {own: listing("in", "ua", "", "ub"), facts: "ub"},
		"a missing member":        {own: listing("in", "ua", "gone", "ub"), facts: "gone", scope: "gone"},
		"a damaged member":        {own: both, more: contents{"b": []byte("II*\x00\xff\xff")}, facts: "b", scope: "b"},
		"a member has the XML": {
			own: fmt.Sprintf(refers, "b", "ub"), more: contents{"b": omeTIFF("ub", listing("in", "ua", "", "ub"), "bb")},
			want: "aabb", scope: "b b",
		},
	} {
		m := &memoryFiles{contents: membersOf(c.own, both)}
		m.contents["../xml"], m.contents["../b"], m.contents["/b"] = m.contents["xml"], omeTIFF("uc", "", "cc"), omeTIFF("uc", "", "cc")
		m.contents["c"] = omeTIFF("ua", "", "cc")
		maps.Copy(m.contents, c.more)
		_, got, err := m.read(t, "in", planes(raster.MainPlanes))
		if string(got) != c.want || c.want == "" && !states(err, c.facts) || states(err, "SECRET") {
			t.Errorf("%s: %q, %v", name, got, err)
		}
		scope, err := raster.ScopeOf(m.root(t, "in"))
		if (scope == nil) != (c.scope == "") || scope != nil && strings.Join(scope.Names, " ") != c.scope {
			t.Errorf("%s: the scope is %+v, %v", name, scope, err)
		}
	}
}

// A file that names itself for each plane is one file, whatever its name is now.
func TestFileThatNamesOnlyItself(t *testing.T) {
	for _, note := range []string{"", "<Description>FileName</Description>"} {
		xml := strings.Replace(listing("old", "ua", "old", "ua"), `FirstZ="1"`, `IFD="1" FirstZ="1"`, 1)
		file := pagesOf(`<OME UUID="ua">`+note+xml+"</OME>", []byte("aa"), []byte("bb"))
		m := &memoryFiles{contents: contents{"old": file, "new": file}}
		for name := range m.contents {
			if _, got, err := m.read(t, name, planes(raster.MainPlanes)); err != nil || string(got) != "aabb" {
				t.Errorf("%s: %q, %v", name, got, err)
			}
			if scope, err := raster.ScopeOf(m.root(t, name)); scope != nil || err != nil {
				t.Errorf("%s has the scope %+v, %v", name, scope, err)
			}
		}
	}
}

// The images of a plate each have their own file, but each file lists them all.
func TestImagesInOtherFiles(t *testing.T) {
	m := &memoryFiles{contents: membersOf(listing("in", "ua")+listing("b", "ub"), "")}
	for series, want := range []string{"aa", "aa", "bb"} {
		o := planes(raster.MainPlanes)
		o.Series = series
		if _, got, err := m.read(t, "in", o); string(got) != want || raster.JoinsFiles(m.root(t, "in"), o) != (series > 0) {
			t.Errorf("series %d: %q, %v", series, got, err)
		}
	}
	if scope, err := raster.ScopeOf(m.root(t, "in")); scope == nil || !slices.Equal(scope.Names, []string{"b"}) {
		t.Errorf("the scope is %+v, %v", scope, err)
	}
	whole := planes(raster.AllPlanes)
	whole.Whole = true
	if in, _, err := m.read(t, "in", whole); !mentions(in.Notices, "series=N") {
		t.Errorf("the notices are %q, %v", in.Notices, err)
	}
	if in, _, err := m.read(t, "in", planes(raster.AllPlanes)); err != nil || mentions(in.Notices, "series=N") {
		t.Errorf("for the pages of INPUT, the notices are %q, %v", in.Notices, err)
	}

	m.contents = membersOf(listing("in", "ua", "b", "ub"), "")
	if d, err := raster.Describe(m.root(t, "in"), "in"); err != nil || d.Pages != 2 || d.Image.Series != 0 {
		t.Errorf("a stack in two files: %+v, %v", d, err)
	}
	series := planes(raster.AllPlanes)
	series.Series = 1
	if _, got, err := m.read(t, "in", series); string(got) != "aabb" {
		t.Errorf("a series in two files: %q, %v", got, err)
	}
	for _, project := range []string{"", "t:max", "max"} {
		o := planes(raster.AllPlanes)
		o.Project = project
		if got := raster.JoinsFiles(m.root(t, "in"), o); got != (project != "") {
			t.Errorf("project=%s joins the files: %v", project, got)
		}
	}
}

// A rank has the places of the directories from the process that has walked the files.
func TestMembersThatChangeAfterTheWalk(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*memoryFiles)
		bare   bool
		want   error
	}{
		"longer":             {func(m *memoryFiles) { m.contents["b"] = append(omeTIFF("ub", "", "cc"), 0) }, true, storage.ErrChanged},
		"unreadable":         {func(m *memoryFiles) { m.refusals = map[string]error{"b": errBroken} }, true, errBroken},
		"unreadable XML":     {func(m *memoryFiles) { m.refusals = map[string]error{"xml": errBroken} }, false, errBroken},
		"which is not asked": {func(m *memoryFiles) { m.refusals = map[string]error{"xml": errBroken} }, true, nil},
	} {
		m := &memoryFiles{contents: membersOf(`<BinaryOnly MetadataFile="xml"/>`, listing("in", "ua", "b", "ub"))}
		o := planes(raster.MainPlanes)
		f, err := raster.Identify(m.root(t, "in"), o)
		must(t, err)
		walked, err := tiffPlanes(f, o)
		must(t, err)
		o.Known = &raster.StackInfo{Arrangement: walked.Arranged()}
		indexed, err := tiffPlanes(f, o)
		must(t, err)
		c.change(m)
		s, err := indexed.Open(1, raster.Request{MaxPixels: 2, Bare: c.bare})
		if err == nil {
			s.Close()
		}
		if !errors.Is(err, c.want) || m.open.Load() != 0 {
			t.Errorf("%s: %v, and %d files stay open", name, err, m.open.Load())
		}
	}
}

func TestMembersStayOpenWhileTheyAreRead(t *testing.T) {
	m := &memoryFiles{contents: membersOf(listing("in", "ua", "b", "ub"), "")}
	f, err := raster.Identify(m.root(t, "in"), raster.Options{})
	must(t, err)
	s, err := tiffPlanes(f, planes(raster.MainPlanes))
	must(t, err)
	members := s.(*tiffSource).members
	member := tiffMember{members, members.Planes.File[1]}
	held, release, err := member.hold()
	must(t, err)
	members.use()()
	if _, err := held.ReadAt(make([]byte, 1), 0); err != nil {
		t.Errorf("after the last user has left: %v", err)
	}
	release()

	if _, err := member.ReadAt(make([]byte, 1), 1<<20); err != io.EOF || member.blame(nil) != nil {
		t.Errorf("the end of the file is %v, and leaves %v", err, member.blame(nil))
	}

	plane, err := s.Open(1, raster.Request{MaxPixels: 2})
	must(t, err)
	defer plane.Close()
	if n := m.open.Load(); n != 1 {
		t.Errorf("%d files are open for a plane", n)
	}

	// A decoder may take a failed read for damage that it can forgive.
	m.failAt = m.calls.Load() + 1
	_, _ = member.ReadAt(make([]byte, 1), 0)
	err = &raster.InputError{Name: "in", Err: plane.Read(source.BoxAt(0, 0, 1, [][]byte{make([]byte, 2)}))}
	if !errors.Is(err, errBroken) || !states(err, "b:") {
		t.Errorf("after a failed read: %v", err)
	}
}
