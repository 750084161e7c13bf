package listing

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// searchLinks makes files and links, and searches the folder in as a folder and as a pattern. Both
// must give the same names.
func searchLinks(t *testing.T, files []string, links map[string]string, follow bool) (names []string, skipped int) {
	t.Chdir(t.TempDir())
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range files {
		must(os.MkdirAll(filepath.Dir(name), 0o777))
		must(os.WriteFile(name, nil, 0o666))
	}
	for name, target := range links {
		must(os.Symlink(target, name))
	}

	into := func(all *[]string) Find {
		return func(_, name string) error {
			*all = append(*all, name)
			return nil
		}
	}
	var matched []string
	s := Search{FollowLinks: follow}
	left, err := s.Walk(t.Context(), "in", "top/out", into(&names), nil)
	must(err)
	_, err = s.Glob(t.Context(), "in/**/*.png", "top/out", into(&matched), nil)
	must(err)
	if !slices.Equal(names, matched) {
		t.Errorf("the folder has %q, but the pattern finds %q", names, matched)
	}
	return names, len(left.links.skipped)
}

func TestLinksToFolders(t *testing.T) {
	files := []string{"in/1.png", "x/2.png", "top/3.png", "top/out/sub/4.png"}
	for _, c := range []struct {
		links   map[string]string
		follow  bool
		want    string
		skipped int
	}{
		{map[string]string{"in/a": "../x", "in/.b": "../x"}, false, "[1.png]", 1},
		{map[string]string{"in/a": "../x", "in/b": "../x"}, true, "[1.png a/2.png b/2.png]", 0},
		{map[string]string{"in/a": "../x", "x/b": "../in", "in/c": ".", "in/d": "..", "in/e": "e"}, true, "[1.png a/2.png]", 3},
		{map[string]string{"in/a": "../top", "in/b": "../top/out", "in/c": "../top/out/sub"}, true, "[1.png a/3.png]", 2},
	} {
		names, skipped := searchLinks(t, files, c.links, c.follow)
		if fmt.Sprint(names) != c.want {
			t.Errorf("%v: found %v, want %s", c.links, names, c.want)
		}
		if skipped != c.skipped {
			t.Errorf("%v: skipped %d links, want %d", c.links, skipped, c.skipped)
		}
	}
}

func TestEachLinkIsFollowedOnce(t *testing.T) {
	files, links := []string{"in/1.png"}, map[string]string{}
	dir := "in"
	for range 25 {
		next := dir + "x"
		files = append(files, next+"/1.png")
		links[dir+"/a"], links[dir+"/b"] = "../"+next, "../"+next
		dir = next
	}
	if names, _ := searchLinks(t, files, links, true); len(names) != 1+len(links) {
		t.Errorf("found %d images through %d links", len(names), len(links))
	}
}

func TestParentOfAMatchedLink(t *testing.T) {
	searchLinks(t, []string{"in/a.png", "disk/a.png", "disk/work/b.png"}, map[string]string{"in/link": "../disk/work"}, false)
	t.Chdir("in")
	var found []string
	_, err := Search{}.Glob(t.Context(), "l*/../a.png", "out", func(path, name string) error {
		found = append(found, path, name)
		return nil
	}, nil)
	if err != nil || !slices.Equal(found, []string{"../disk/a.png", "a.png"}) {
		t.Errorf("found %q; %v", found, err)
	}
}
