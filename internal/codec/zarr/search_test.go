package zarr

import (
	"bytes"
	"errors"
	"testing"
)

func TestSearchForAnyChunk(t *testing.T) {
	for name, c := range map[string]struct {
		side     int // in chunks
		files    []string
		unlisted bool
		want     Found
	}{
		"the first chunk":             {side: 4, files: []string{"0.0"}, want: Chunk},
		"the last chunk":              {side: 40, files: []string{"39.39"}, want: Chunk},
		"nested":                      {side: 4, files: []string{"3/2"}, want: NestedChunk},
		"other files":                 {side: 4, files: []string{"4.0", "0.-1", "0.0.0", "01.1", "a.b"}, want: NoChunk},
		"unlisted":                    {side: 4, files: []string{"3.3"}, unlisted: true, want: Chunk},
		"unlisted and nested":         {side: 4, files: []string{"3/3"}, unlisted: true, want: NestedChunk},
		"unlisted and empty":          {side: 16, unlisted: true, want: NoChunk},
		"unlisted, too many to probe": {side: 17, unlisted: true, want: NoneInSample},
	} {
		f := newFolder(t)
		f.putArray2("", []int{c.side, c.side}, jsonObject{"chunks": []int{1, 1}})
		for _, file := range c.files {
			f.files[file] = []byte{1}
		}
		s := f.store("")
		if c.unlisted {
			s.List = failingList(errors.ErrUnsupported)
		}

		m := first(t, s)
		if got := m.Search(0, s.List, Unsearched); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}

		isFound := c.want == Chunk || c.want == NestedChunk
		if pixels, err := readPage(t, m, 0, 0); err != nil || bytes.Contains(pixels, []byte{1}) != isFound {
			t.Errorf("%s: reading contradicts the search: %v", name, err)
		}
	}
}

func TestOnlySuccessfulSearchesAreRemembered(t *testing.T) {
	f := shardedFolder(t)
	s := distant(f.store(""))
	search := func() Found { return first(t, s).Search(0, s.List, Unsearched) }

	for i, c := range []struct {
		err  error
		want Found
	}{{errStore, Unreadable}, {nil, Chunk}, {errStore, Chunk}} {
		f.openErrors["c/0/0"] = c.err
		if got := search(); got != c.want {
			t.Errorf("search %d: got %d, want %d", i, got, c.want)
		}
	}
}
