package job_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"halorun/job"
	"halorun/job/originals"
	"halorun/launcher"
)

// The model is the rule of option overwrite in the manual.
func TestOriginalsAreKept(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			a := &shelf{T: t, random: rand.New(rand.NewPCG(seed, 0)), dir: t.TempDir(), untouched: map[string]bool{}, known: map[string]bool{}}
			if seed%2 == 0 {
				a.history = t.TempDir()
			}
			a.marks = unix.Setxattr(a.dir, "user.test", []byte{1}, 0) == nil
			for folder := range 3 {
				a.must(os.Mkdir(fmt.Sprint(a.dir, "/", folder), 0o700))
				for file := range 2 {
					a.edit(a.path(folder, file))
				}
			}
			for range 20 {
				a.step()
			}

			from, to := a.path(0, 0), a.path(1, 0)
			a.convert(from, to)
			before := len(a.backups(to))
			for range 10 {
				a.edit(from)
				a.edit(to)
				a.convert(from, to)
			}
			if now := len(a.backups(to)); now > before && (a.history != "" || now > 2) {
				t.Errorf("%d backups became %d", before, now)
			}
		})
	}
}

// shelf has three folders with two images each.
type shelf struct {
	*testing.T
	random       *rand.Rand
	dir, history string
	marks        bool
	untouched    map[string]bool // results
	known        map[string]bool // to the history
}

func (a *shelf) must(err error) {
	if err != nil {
		a.Fatal(err)
	}
}

func (a *shelf) path(folder, file int) string {
	return fmt.Sprintf("%s/%d/%d.pgm", a.dir, folder, file)
}

func (a *shelf) read(path string) string {
	b, err := os.ReadFile(path)
	a.must(err)
	return string(b)
}

// write replaces a file as jpegoptim and rsync do.
func (a *shelf) write(path, content string) {
	a.must(cmp.Or(os.WriteFile(path+".tmp", []byte(content), 0o600), os.Rename(path+".tmp", path)))
	a.untouched[path] = false
}

func (a *shelf) edit(path string) { a.write(path, fmt.Sprintf("P5 4 4 255\n%016x", a.random.Uint64())) }

func (a *shelf) backups(path string) (contents []string) {
	names, _ := filepath.Glob(path + "*~")
	for _, name := range names {
		contents = append(contents, a.read(name))
	}
	return contents
}

func (a *shelf) step() {
	folders := a.random.Perm(3)
	from, to := a.path(folders[0], a.random.IntN(2)), a.path(folders[1], a.random.IntN(2))
	switch a.random.IntN(6) {
	case 0:
		a.edit(to)
	case 1:
		a.write(to, a.read(from))
	case 2:
		a.must(os.Rename(from, to))
		a.untouched[to] = a.untouched[from]
		a.edit(from)
	case 3:
		a.convert(filepath.Dir(from), filepath.Dir(to))
	default:
		a.convert(from, to)
	}
}

func (a *shelf) convert(from, to string) {
	o := job.Request{Input: from, Output: to, InProcess: true, Launch: launcher.Config{Size: 1}}
	o.Ops, o.Results = []string{"invert"}, originals.History{Folder: a.history}
	targets := []string{to}
	if filepath.Ext(to) == "" {
		o.Many, targets = new(job.Many), []string{to + "/0.pgm", to + "/1.pgm"}
	}
	for _, path := range targets {
		old, before := a.read(path), a.backups(path)
		defer func() {
			isSame, after := a.read(path) == old, a.backups(path)
			if (isSame || (a.untouched[path] && a.marks)) && !slices.Equal(before, after) {
				a.Errorf("%s needed no backup", path)
			}
			if !isSame && !a.untouched[path] && !a.known[path] && !slices.Contains(after, old) {
				a.Errorf("the original %s is lost", path)
			}
			a.untouched[path], a.known[path] = true, a.history != ""
		}()
	}
	_, err := job.Run(a.Context(), o)
	a.must(err)
}
