package storage_test

import (
	"cmp"
	"context"
	"io/fs"
	"iter"
	"path"
	"slices"
	"testing"

	"halorun/internal/storage"
)

var roots = []string{"/data/a.vrt", "s3://bucket/a.vrt", "https://example.org/a.vrt"}

func TestUnescapeUndoesResolve(t *testing.T) {
	for _, root := range roots {
		for _, link := range []string{"a b", "100%", "a%20b", "é?#"} {
			name, err := storage.Resolve(root, link)
			if got := storage.Unescape(name, path.Base(name)); err != nil || got != link {
				t.Errorf("%q beside %s: %q, %v", link, root, got, err)
			}
		}
	}
}

func TestUnescapeKeepsWhatIsNotEscaped(t *testing.T) {
	if got := storage.Unescape(roots[2], "100%"); got != "100%" {
		t.Error(got)
	}
}

// absent is a store whose only objects are those whose last name is "here".
type absent struct{}

func (a *absent) Open(context.Context, string) (storage.Object, error) {
	return nil, fs.ErrNotExist
}

func (a *absent) Describe(_ context.Context, name string) (storage.Info, error) {
	switch path.Base(name) {
	case "here":
		return storage.Info{Name: name}, nil
	case "refused":
		return storage.Info{}, fs.ErrPermission
	}
	return storage.Info{}, fs.ErrNotExist
}

func (a *absent) Find(context.Context, string, func(string, bool) bool) iter.Seq2[storage.Info, error] {
	return func(func(storage.Info, error) bool) {}
}

func TestPrefetchesSaysWhatExpectDoes(t *testing.T) {
	for _, root := range roots {
		address := cmp.Or(storage.Origin(root), "s3://other") + "/c.tif"
		for _, link := range []string{"b.tif", storage.Beside(root, "b.tif"), address} {
			var store absent
			var remedy storage.Prefetch
			o := storage.Linked(storage.Lend(nil), &store, root)
			o.(storage.Linker).Expect(t.Context(), storage.Expected{Name: link}, &remedy)
			if expected := remedy.Bytes() > 0; storage.Prefetches(o, link) != expected {
				t.Errorf("%s beside %s: Expect has an effect: %t", link, root, expected)
			}
			remedy.End()
			o.Close()
		}
	}
}

func TestExisting(t *testing.T) {
	names := []string{"/a/gone", "/a/here", "/a/refused", "https://example.org/here", "https://example.org/refused", "s3://b/gone", "s3://b/here"}
	var got []string
	for info, err := range storage.Existing(t.Context(), new(absent), names, nil) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, info.Name)
	}
	if !slices.Equal(got, []string{names[1], names[3], names[6]}) {
		t.Errorf("%q", got)
	}
	for _, err := range storage.Existing(t.Context(), new(absent), []string{"s3://b/refused"}, nil) {
		if err != nil {
			return
		}
	}
	t.Error("an object that a bucket refuses counts as missing")
}
