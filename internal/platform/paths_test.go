package platform

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/testutil/testsample"
)

// randomWalk returns a relative path from dir to an existing folder that is not above root.
func randomWalk(random *rand.Rand, root, dir string) string {
	path := "."
	for range random.IntN(12) {
		next := path + "/" + []string{"a", "b", "c", "..", "..", ".", ""}[random.IntN(7)]
		target, _ := filepath.EvalSymlinks(dir + "/" + next)
		if _, err := os.Stat(dir + "/" + next); err == nil && strings.HasPrefix(target, root) {
			path = next
		}
	}
	return path
}

func TestPathsMeanWhatTheyMeanToTheKernel(t *testing.T) {
	rounds, random := testsample.Rounds(t, 50)
	for range rounds {
		root, err := filepath.EvalSymlinks(t.TempDir())
		must(t, err)
		for range 20 {
			dir := root + "/" + randomWalk(random, root, root)
			name := dir + "/" + []string{"a", "b", "c"}[random.IntN(3)]
			switch random.IntN(4) { // the name may be taken
			case 0:
				_ = os.Symlink(randomWalk(random, root, dir), name)
			case 1:
				_ = os.Symlink(root+"/"+randomWalk(random, root, root), name)
			default:
				_ = os.Mkdir(name, 0o777)
			}
		}
		here := root + "/" + randomWalk(random, root, root)
		t.Chdir(here) // it sets $PWD

		for range 40 {
			path := randomWalk(random, root, here)
			got, err := Abs(path)
			must(t, err)
			if !isSameFolder(got, path) || got != filepath.Clean(got) {
				t.Fatalf("in %s, Abs(%q) = %q", here, path, got)
			}
			if cleaned := Clean(path); !isSameFolder(cleaned, path) {
				t.Fatalf("in %s, Clean(%q) = %q", here, path, cleaned)
			}
			if lexical, _ := filepath.Abs(path); isSameFolder(lexical, path) && got != lexical {
				t.Fatalf("Abs(%q) = %q, but stored records have %q", path, got, lexical)
			}
			if file, _ := Abs(path + "/missing/../new"); file != got+"/new" {
				t.Fatalf("a new file in %q is %q", got, file)
			}
		}
	}
}

func TestDotsAfterABrokenLink(t *testing.T) {
	t.Chdir(t.TempDir())
	for link, target := range map[string]string{"broken": "unmounted/project", "circle": "circle/.."} {
		must(t, os.Symlink(target, link))
		path := link + "/../a"
		if got, err := Abs(path); err == nil {
			t.Errorf("Abs(%q) = %q", path, got)
		}
		if got := Clean(path); got != path {
			t.Errorf("Clean(%q) = %q", path, got)
		}
	}
}
