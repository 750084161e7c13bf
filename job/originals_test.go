package job_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"halorun/job"
	"halorun/job/originals"
	"halorun/launcher"
)

// The model is the rule of option overwrite in the manual. A photograph that takes a result's name is born later
// than the result, so its time of birth says as little as on a file system without any.
func TestOriginalsAreKept(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			a := &shelf{T: t, random: rand.New(rand.NewPCG(seed, 0)), dir: t.TempDir(), updates: seed%4 == 2}
			a.files, a.last = make(map[string]shelved), make(map[string]shelved)
			if seed%2 == 0 {
				a.history = t.TempDir()
			}
			a.marks = unix.Setxattr(a.dir, "user.test", []byte{1}, 0) == nil
			for folder := range 3 {
				a.must(os.Mkdir(fmt.Sprint(a.dir, "/", folder), 0o700))
				for file := range 2 {
					a.photograph(a.path(folder, file))
				}
			}
			for range 24 {
				a.step()
			}

			from, to := a.path(0, 0), a.path(1, 0)
			a.convert(from, to)
			before := len(a.backups(to))
			for range 10 {
				a.photograph(from)
				a.photograph(to)
				a.convert(from, to)
			}
			if now := len(a.backups(to)); now > before+2 {
				t.Errorf("%d backups became %d", before, now)
			}
		})
	}
}

// shelf has three folders with two images each.
type shelf struct {
	*testing.T
	random         *rand.Rand
	dir, history   string
	marks, updates bool
	files          map[string]shelved // by path
	last           map[string]shelved // the latest result that each path had
}

type shelved struct {
	width     int
	isMarked  bool   // a result that nothing has changed
	writtenAs string // the path of the result that it is, or that an optimiser has made it of
	time      time.Time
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
func (a *shelf) write(path, content string, f shelved) {
	a.must(cmp.Or(os.WriteFile(path+".tmp", []byte(content), 0o600), os.Chtimes(path+".tmp", f.time, f.time), os.Rename(path+".tmp", path)))
	a.files[path] = f
}

func (a *shelf) image(width int) string {
	return fmt.Sprintf("P5 %d %d 255\n%016x", width, 16/width, a.random.Uint64())
}

// photograph writes a new image, which is older or newer than all results.
func (a *shelf) photograph(path string) {
	f := shelved{width: 2 << a.random.IntN(3), time: time.Now().Add(time.Duration(a.random.IntN(2)*2-1) * time.Hour)}
	a.write(path, a.image(f.width), f)
}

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
	switch f := a.files[to]; a.random.IntN(9) {
	case 0:
		a.photograph(to)
	case 1: // an optimiser
		f.isMarked, f.time = false, f.time.Add(time.Duration(a.random.IntN(2))*time.Second)
		a.write(to, a.image(f.width), f)
	case 2:
		a.write(to, a.read(from), shelved{width: a.files[from].width, time: time.Now().Add(time.Hour)})
	case 3:
		a.must(os.Rename(from, to))
		a.files[to] = a.files[from]
		a.photograph(from)
	case 4:
		if os.Rename(to+"~", to) == nil {
			a.files[to] = a.files[to+"~"]
		}
	case 5, 6:
		a.convert(filepath.Dir(from), filepath.Dir(to))
	default:
		a.convert(from, to)
	}
}

func (a *shelf) convert(from, to string) {
	o := job.Request{Input: from, Output: to, InProcess: true, Launch: launcher.Setup{Size: 1}}
	o.Ops, o.Results = []string{"invert"}, originals.History{Folder: a.history}
	pairs := map[string]string{to: from}
	if filepath.Ext(to) == "" {
		o.Many, pairs = &job.Many{Update: a.updates}, map[string]string{to + "/0.pgm": from + "/0.pgm", to + "/1.pgm": from + "/1.pgm"}
	}
	for path, input := range pairs {
		defer a.expect(path, input)()
	}
	_, err := job.Run(a.Context(), o)
	a.must(err)
}

// expect returns the check for after a job that converts input to path.
func (a *shelf) expect(path, input string) func() {
	f, last, old, before := a.files[path], a.last[path], a.read(path), a.backups(path)
	_, noFirst := os.Stat(path + "~")
	return func() {
		isKnown := (f.isMarked && a.marks) || (a.history != "" && f.writtenAs == path && !f.time.Before(last.time) && f.width == last.width)
		isCopy, after := a.read(path) == old || a.read(input) == old, a.backups(path)
		if (isCopy || isKnown) && !slices.Equal(before, after) {
			a.Errorf("%s needed no backup", path)
		}
		looksEdited := a.history != "" && f.width == last.width && f.time.After(last.time.Add(-time.Minute))
		if !isCopy && !f.isMarked && !looksEdited && !slices.Contains(after, old) {
			a.Errorf("the original %s is lost", path)
		}

		if noFirst != nil {
			a.files[path+"~"] = shelved{width: f.width, time: f.time}
		}
		st, err := os.Stat(path)
		a.must(err)
		a.last[path] = shelved{a.files[input].width, true, path, st.ModTime()}
		a.files[path] = a.last[path]
	}
}
