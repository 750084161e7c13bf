package ranks_test

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"halorun/internal/codec/zarr"
	"halorun/internal/rankstats"
	"halorun/internal/raster/links"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/ranks"
)

// chunkHost counts the chunks that it opens. If it is bare, it has only the root file of a Zarr.
type chunkHost struct {
	local.Store
	bare   bool
	mu     *sync.Mutex
	opened map[string]int
}

func (h *chunkHost) Open(ctx context.Context, name string) (storage.Object, error) {
	if strings.HasSuffix(name, ".zarray") {
		return h.Store.Open(ctx, name)
	} else if h.bare {
		return nil, fs.ErrNotExist
	}
	o, err := h.Store.Open(ctx, name)
	if err == nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.opened[name]++
	}
	return o, err
}

func (h *chunkHost) Find(ctx context.Context, folder string, takes func(string, bool) bool) iter.Seq2[storage.Info, error] {
	return h.Store.Find(ctx, folder, func(name string, folder bool) bool { return !h.bare && takes(name, folder) })
}

// Each chunk is opened once, whichever hosts have it, and the head decodes none for the others.
func TestEachChunkOnce(t *testing.T) {
	t.Parallel()
	const rows, columns, side = 6, 20, 8
	dir := t.TempDir()
	files := map[string][]byte{".zarray": fmt.Appendf(nil, `{"zarr_format": 2, "shape": [%d, %d], "chunks": [%d, %[3]d], "dtype": "|u1",
		"compressor": null, "fill_value": 0, "order": "C", "filters": null}`, rows*side, columns*side, side)}
	for i := 1; i < rows*columns; i++ { // the first is missing
		files[fmt.Sprintf("%d.%d", i/columns, i%columns)] = bytes.Repeat([]byte{byte(i)}, side*side)
	}
	for name, b := range files {
		if err := os.WriteFile(filepath.Join(dir, name), b, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	set, err := links.Survey(t.Context(), local.Store{}, local.Root(dir))
	if err != nil {
		t.Fatal(err)
	}
	job := ranks.Job{Input: ranks.File{Name: dir, Path: set.Root, Links: set}, Recipe: recipe.Recipe{Ops: []string{"blur:size=3"}, Format: "pgm"}}
	want := run(t, job, setup{size: 1})

	job.Chunks = zarr.Chunk // the launcher has searched for one
	mu, opened := new(sync.Mutex), make(map[string]int)
	s := setup{size: 3, head: 3, threads: 2, reports: make([]*rankstats.Report, 4)}
	got := runWorld(t, job, s, func(m int) member {
		return member{host: fmt.Sprint(m), job: func(job ranks.Job) ranks.Job {
			job.Input.Store = &chunkHost{bare: m%2 == 0, mu: mu, opened: opened}
			return job
		}}
	})
	if !bytes.Equal(got, want) || len(opened) != len(files)-1 || s.reports[s.head].DecodedPixels > 0 {
		t.Errorf("the same bytes: %t; %d chunks were opened; the head decoded %d pixels", bytes.Equal(got, want), len(opened), s.reports[s.head].DecodedPixels)
	}
	for name, n := range opened {
		if n > 1 {
			t.Errorf("%s was opened %d times", name, n)
		}
	}
}
