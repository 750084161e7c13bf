package listing

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/notice"
	"halorun/internal/testutil/testfacts"
)

func grouped(pattern, stack string, names []string) []*Group {
	var files []Found
	for _, name := range names {
		files = append(files, Found{Path: name})
	}
	return ParseGrouping(pattern, stack).Group(files)
}

func TestGroups(t *testing.T) {
	for _, c := range []struct{ pattern, stack, files, want string }{
		{"{w}_{z}", "", "b_10 a_1 b_9 a_2", "a_{z}=a_1,a_2 b_{z}=b_9,b_10"},
		{"{m:2}*.x", "t", "061.x 0610.x 062.x 07.x", "06*.x=061.x,062.x,0610.x 07*.x=07.x"},
		{"{z}{c:1}", "", "2b 1b 2a 1a", "{z}{c:1}=1a,2a,1b,2b"},
		{"{i}/{i}_{r}_{z}", "", "a/a_b_c_1 a/b_c_1", "a/a_b_c_{z}=a/a_b_c_1"},
		{"**/{w}_{c:1}*.x", "", "d/a_1k.x e/f/a_2l.x", "**/a_{c:1}*.x=d/a_1k.x,e/f/a_2l.x"},
		{"{w}_{z}.tif", "", "a_1.tif a_2.tif a_3.tif.bak", "a_{z}.tif=a_1.tif,a_2.tif"},
		{"{w:1}{z}", "", "ü1 ü2", "ü{z}=ü1,ü2"},
		{"{w}_{c}_{z}", "", "a_x_1 a_x_2 a_y_1", "no file has the plane c=y, z=2"},
		{"{w}_{z}", "", "a_1 a_01", "a_1 and a_01 are both the plane z=1"},
		{"a{z}", "", "a0.25 a-0.5 a0.5 a-1.5", "=a-1.5,a-0.5,a0.25,a0.5"},
		{"a{z}", "", "a-2 a-1", "=a-1,a-2"},
		{"a{z}", "", "a1 a2 a1_thumb", `but "1_thumb" in a1_thumb`},
		{"{w}_*", "c", "a_x a_y b_y", "no file has c=x"},
		{"{m:6}{t}", "", "20240601 20240602 20240603 20240701 20240703", "202407{t}=20240701,20240703"},
		{"{w}_*", "", "a_1 a_2", "a_1 and a_2 are both this image"},
		{"{w}_z{z}", "", "a_z1 a_z2 a_z4", "no file has z=3, between 2 and 4"},
		{"{w}_{z}", "", "a_0 a_1 b_1", "a_{z}=a_0,a_1 no file has z=0, which other groups have"},
		{"{w}_{c}", "", "a_x a_y b_x c_x c_k", "no file has c="},
		{"{w}_{z}", "", "a_0 a_1 b_0", "a_{z}=a_0,a_1 b_{z}=b_0"},
		{"{w}_{t}", "", "a_1 a_2 a_7 b_1 b_2 b_7", "a_{t}=a_1,a_2,a_7 b_{t}=b_1,b_2,b_7"},
		{"{w}_{t}", "", "a_20240601 a_20240602 a_20240605 b_20240602", "b_{t}=b_20240602"},
	} {
		var got []string
		for _, g := range grouped(c.pattern, c.stack, strings.Fields(c.files)) {
			if g.Err != nil {
				got = append(got, g.Err.Error())
			} else {
				got = append(got, g.Name+"="+strings.Join(g.Members, ","))
			}
		}
		if !strings.Contains(strings.Join(got, " "), c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// Groups do not depend on the order of the files, and each one's name is a pattern for just that group.
func TestLawsOfGroups(t *testing.T) {
	const pattern = "{well}/s{site}_{t:2}{c}_z{z}.tif"
	var names []string
	for i := range 2 * 3 * 2 * 2 * 11 {
		names = append(names, fmt.Sprintf("W%d/s%d_%02d%c_z%d.tif", i/132, i/44%3, i/22%2, 'a'+i/11%2, i%11))
	}
	mixed := slices.Clone(names)
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(mixed), func(i, j int) { mixed[i], mixed[j] = mixed[j], mixed[i] })

	var all []string
	for _, g := range grouped(pattern, "", mixed) {
		all = append(all, g.Files.Names...)
		if alone := grouped(g.Name, "", mixed); len(alone) != 1 || !slices.Equal(alone[0].Files.Names, g.Files.Names) {
			t.Errorf("%s finds %v", g.Name, alone)
		}
	}
	if !slices.Equal(all, names) {
		t.Errorf("got %q", all)
	}
}

// The glob of a pattern finds each name that the pattern matches.
func FuzzGrouping(f *testing.F) {
	f.Add("{a}{b:2}*_{z}.tif", "xyz_1.tif")
	f.Add(`{a}\*?{a}`, "x*yx")
	f.Fuzz(func(t *testing.T, pattern, name string) {
		g := ParseGrouping(pattern, "t")
		if g == nil || len(pattern) > 24 || len(name) > 12 || strings.ContainsAny(pattern+name, "/[") || strings.ContainsAny(name, `{?`) {
			return
		}
		found, err := filepath.Match(g.Glob(), name)
		if groups := g.Group([]Found{{Path: name}}); groups != nil && !found && err == nil {
			t.Errorf("%s does not find %s", g.Glob(), name)
		}
	})
}

func TestFilesThatAPatternMatches(t *testing.T) {
	for _, c := range []struct {
		pattern, name string
		want          bool
	}{
		{"{w}_{z}.tif", "a_1.tif", true}, {"{w}_{z}.tif", "a_1.tif.bak", false}, {"{w}_{z:1}", "a_12", false},
		{"{w}_{z}", "x/a_1", false}, {"**/{w}", "x/y/a", true}, {"{w}-{w}", "a-b", false}, {"{w:1}{z:1}", "ü", false},
		{"in/{w}", "a", false}, {`\*{w}`, "xa", false},
	} {
		if got := grouped(c.pattern, "", []string{c.name}); (len(got) == 1) != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
	for pattern, want := range map[string]string{
		"in/{w}/**/{z:2}.tif": "in/*/**/??.tif", "{w}{z}*[ab]?": "*[ab]?", `\?{w}`: `\?*`, `\*{w}`: `\**`,
		"s3://b/{w}/a.tif": "s3://b/*/a.tif",
	} {
		if got := ParseGrouping(pattern, "").Glob(); got != want {
			t.Errorf("%s: %s; want %s", pattern, got, want)
		}
	}
}

// A group fails if it lacks a plane that the others have. It may be shorter, or have other dates.
func TestGroupsAreComparedWithOthers(t *testing.T) {
	for _, c := range []struct {
		pattern, stack, files string
		lacks                 string // the plane that the last group lacks, or ""
		notices               int    // of the last group
	}{
		{"{w}_{z}", "", "a_1 a_2 a_3 b_2 b_3", "z=1", 0},
		{"{w}_{z}", "", "a_2 a_3 b_1 b_2 b_3 c_1 c_2 c_3 d_2 d_3", "z=1", 0},
		{"{w}_{z}", "", "a_2 a_3 b_2 b_3 c_1 c_2 c_3 d_2 d_3", "", 0},
		{"{w}_{z}", "", "a_2 a_3 b_1 b_2 b_3 c_2 c_3 d_1 d_2 d_3 e_1 e_2 e_3 f_2 f_3", "z=1", 0},
		{"{w}_{z}", "", "a_1 a_2 b_2 b_3 c_2 c_3 d_1 d_2 d_3 e_2 e_3", "", 0},
		{"{w}_{z}", "", "a_1 a_2 a_3 b_1 b_2", "", 1},
		{"{w}_{t}_{z}", "", "a_1_1 a_1_2 a_1_4 a_2_1 a_2_2 a_2_4", "z=3", 0},
		{"{w}_{t}_{z}", "", "a_1_1 a_2_1 a_2_2", "t=1, z=2", 0},
		{"{w}_{t}_{z}", "", "a_1_x a_2_y a_2_x a_1_y a_4_x a_4_y", "t=3", 0},
		{"{w}_{t}", "", "a_1 a_2 b_1 b_2 c_1 c_3", "", 0},
		{"{w}_{c}", "", "a_1 a_2 a_4", "", 0},
		{"{w}_*", "z", "a_1 a_2 a_4", "", 0},
		{"{w}_{t}", "", "a_1 a_2 a_3 b_2 b_3", "t=1", 0},
		{"{w}_{t}", "", "a_5 a_6 a_7 b_6 b_7", "", 0},
		{"{w}_{t}", "", "a_0 a_5 a_10 b_5 b_10", "", 0},
		{"{w}_{t}", "", "a_x a_y b_y", "", 0},
		{"{w}_{t}", "", "202401_1 202401_2 202402_2", "", 0},
		{"{w}_*", "t", "a_1 a_2 a_3 b_2 b_3", "", 0},
		{"{w}_{c}", "", "a_x a_y b_x", "c=y", 0},
		{"{w}_{c}", "", "a_x a_y b_x b_y c_x c_k", "", 1},
		{"{w}_{c}", "", "a_1 a_2 a_4 a_x", "", 0},
		{"{w}_*", "c", "a_x a_y b_k b_l", "", 1},
		{"{w}_*", "c", "a_x a_y", "", 0},
		{"{w}_*", "z", "a_1 a_2 a_4 a_x", "", 0},
	} {
		all := grouped(c.pattern, c.stack, strings.Fields(c.files))
		last := all[len(all)-1]
		if testfacts.States(last.Err, c.lacks) != (c.lacks != "") || len(last.Files.Notices) != c.notices {
			t.Errorf("%+v: %v, %v", c, last.Err, last.Files.Notices)
		}
	}
}

func TestLabelsOfAxes(t *testing.T) {
	for _, c := range []struct{ pattern, stack, files, want string }{
		{"{t}_{c}_{z}", "", "01_x_1 02_x_1", "[01 02][x][]"},
		{"{c}/{c}", "", "x/x y/y", "[x y]"},
		{"{z}_*_*", "c", "1_x_x 1_y_y", "[x/x y/y][]"},
		{"{w}_*", "c", "a_x a_y", "[]"},
		{"{z}_*", "t", "1_x 1_y", "[][]"},
	} {
		got := ""
		for _, axis := range grouped(c.pattern, c.stack, strings.Fields(c.files))[0].Files.Axes {
			got += fmt.Sprint(axis.Labels)
		}
		if got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestAdviceOnTheGridSuitsAllGroups(t *testing.T) {
	for _, c := range []struct{ pattern, option, want string }{
		{"/in/{w}_{z}.tif", "grid=/in/a_1.tif", "grid='/in/{w}_1.tif'"},
		{"/in/{w}_{t}_{c}_*.tif", "grid='/in/a_1_B4_x y.tif'", "grid='/in/{w}_{t}_B4_*.tif'"},
		{"/in/{w}_{t}_*.tif", "grid=/in/a_1_x.tif", "grid='/in/{w}_1_x.tif'"},
		{"/in/{w}_{z}.tif", "grid=/in/a.png", "grid=/in/a.png"},
		{"/in/{w}_{z}.tif", "grid=a_1.tif", "grid=a_1.tif"},
		{"/in/{w}_{z}.tif", "/in/a_1.tif", "/in/a_1.tif"},
		{"/in/*.tif", "grid=/in/a.tif", "grid=/in/a.tif"},
	} {
		advice := make(notice.List, 1)
		advice[0].Remedy.Option = c.option
		if got := ParseGrouping(c.pattern, "").ForAll(advice)[0].Remedy.Option; got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// The images that a reader finds in one group have different outputs.
func TestOutputsOfSeriesInAGroup(t *testing.T) {
	g := ParseGrouping("{patient}/*.dcm", "")
	g.groupOf.Store("a/*.dcm/x/3.dcm", "a/*.dcm")
	p, err := ParsePattern("", "png", g)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"a/*.dcm/x/3.dcm": "a_x_3.png", "b/*.dcm": "b.png"} {
		if got, err := p.Name(name, 1, 1); err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", name, got, err, want)
		}
	}
}

// The name of a group has the extension of its files, which chooses the format of its output.
func TestNamesOfGroups(t *testing.T) {
	for _, c := range []struct{ pattern, file, want string }{
		{"{w}_{z}.tif", "a_1.tif", "a_{z}.tif"}, {"{w}_{z}", "a_1.tif", "a_{z}.tif"}, {"{z}_{w}", "1_a.tif", "{z}_a.tif"},
		{"{z}.ti?", "1.tif", "{z}.ti?"}, {"{w}_*.tif", "a_1.tif", "a_1.tif"}, {"./in//{w}_{z}.tif", "in/a_1.tif", "a_{z}.tif"},
	} {
		if got := grouped(c.pattern, "", []string{c.file}); len(got) != 1 || got[0].Name != c.want {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestNamedPartsOfAPattern(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(dir+"/{old}", 0o777); err != nil {
		t.Fatal(err)
	}
	for pattern, want := range map[string]string{
		"/{b}/{a}_{b}_{z}*": "b a", "/{old}/{a}": "a", "/{z}": "", "/{old}/*.tif": "none", "/a.tif": "none",
	} {
		got := "none"
		if g := ParseGrouping(dir+pattern, ""); g != nil {
			got = strings.Join(g.Names, " ")
		}
		if got != want {
			t.Errorf("%s: %q; want %q", pattern, got, want)
		}
	}
}

func TestGapsAreNoticedExceptInChannels(t *testing.T) {
	files := []Found{{Path: "1.tif"}, {Path: "2.tif"}, {Path: "4.tif"}}
	if got := GapNotices(Stack("z", files).Files); !testfacts.StateEach(got, "2.tif 4.tif") {
		t.Errorf("slices: %q", got)
	}
	planes := grouped("{t}_{z}", "", []string{"1_1", "1_2", "1_3"})[0].Files
	planes.Names[2] = "1_4"
	if got := append(GapNotices(Stack("c", files).Files), GapNotices(planes)...); got != nil {
		t.Errorf("channels, or two axes: %q", got)
	}
}
