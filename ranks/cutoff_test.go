package ranks_test

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/ranks"
)

// unreachable is a store from which a host is cut off.
type unreachable struct {
	storage.Store
	attempts int
}

func (u *unreachable) Open(context.Context, string) (storage.Object, error) {
	u.attempts++
	return nil, fmt.Errorf("read: %w", storage.ErrCutOff)
}

func (u *unreachable) Write(context.Context, string) (storage.Writer, error) {
	u.attempts++
	return nil, storage.ErrCutOff
}

// TestCutOffIsToldOnce checks that a rank tries a store once, for INPUT first, and that the head then works for it.
func TestCutOffIsToldOnce(t *testing.T) {
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 45, 31, 3, 3)
	job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: []string{"blur"}, Format: "ppm"}}
	want := run(t, job, setup{size: 1})
	for input, step := range map[string]string{in: "write out: ", "s3://bucket/in.ppm": "read: "} {
		store := new(unreachable)
		var told []string
		got := runWorld(t, job, setup{size: 2}, func(m int) member {
			return member{host: fmt.Sprint(m), job: func(job ranks.Job) ranks.Job {
				if m == 0 {
					return job
				}
				job.CutOff = func(err error) { told = append(told, err.Error()) }
				job.Output = ranks.File{Name: "out", Path: "s3://bucket/out.ppm", Store: store}
				if input != in {
					job.Input.Path, job.Input.Store = input, store
				}
				return job
			}}
		})
		if !bytes.Equal(got, want) {
			t.Errorf("%s: the file differs from that of one rank", input)
		}
		if store.attempts != 1 || !slices.Equal(told, []string{step + storage.ErrCutOff.Error()}) {
			t.Errorf("%s: %q after %d attempts", input, told, store.attempts)
		}
	}
}
