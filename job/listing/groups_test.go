package listing

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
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
