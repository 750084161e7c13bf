package storage_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"halorun/internal/storage"
)

// bucket has sorted objects, and counts the requests for single ones.
type bucket struct {
	absent
	entries             []storage.Info
	listError           error
	described, confined atomic.Int32
}

func (b *bucket) Describe(ctx context.Context, name string) (storage.Info, error) {
	b.described.Add(1)
	if storage.IsWithinOrigin(ctx) {
		b.confined.Add(1)
	}
	for _, info := range b.entries {
		if info.Name == name && info.Tag != "" {
			return info, nil
		}
	}
	return storage.Info{}, fs.ErrNotExist
}

func (b *bucket) Scan(_ context.Context, prefix string, _ bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		if b.listError != nil {
			yield(storage.Info{}, b.listError)
			return
		}
		for _, info := range b.entries {
			if strings.HasPrefix(info.Name, prefix) && !yield(info, nil) {
				return
			}
		}
	}
}

func TestExistingListsOnlyWhereThatSavesRequests(t *testing.T) {
	for what, c := range map[string]struct {
		folder    string
		names     int
		others    int // objects between the first two names
		listError error
		requests  int32
	}{
		"many names":         {folder: "s3://b/", names: 10, others: 3},
		"few names":          {folder: "s3://b/", names: 7, requests: 7},
		"the web":            {folder: "https://host.test/", names: 10, requests: 10},
		"no right to list":   {folder: "s3://b/", names: 10, listError: fs.ErrPermission, requests: 10},
		"many other objects": {folder: "s3://b/", names: 10, others: 1200, requests: 9},
	} {
		b := &bucket{listError: c.listError}
		var names []string
		var want []storage.Info
		for i := range c.names {
			info := storage.Info{Name: fmt.Sprint(c.folder, i), Size: int64(i), Version: storage.Version{Tag: "tag"}}
			names = append(names, info.Name)
			switch {
			case i == 4: // a folder is not an object
				b.entries = append(b.entries, storage.Info{Name: info.Name})
			case i%3 != 2:
				b.entries, want = append(b.entries, info), append(want, info)
			}
			for n := 0; i == 0 && n < c.others; n++ {
				b.entries = append(b.entries, storage.Info{Name: fmt.Sprintf("%s-%04d", info.Name, n), Version: info.Version})
			}
		}

		var got []storage.Info
		for info, err := range storage.Existing(t.Context(), b, names, nil) {
			must(t, err)
			got = append(got, info)
		}
		if !slices.Equal(got, want) || b.described.Load() != c.requests {
			t.Errorf("%s: %+v after %d requests", what, got, b.described.Load())
		}
	}
}

func TestExistingConfinesOnlyTheGivenNames(t *testing.T) {
	b, names := new(bucket), []string{"https://host.test/a", "https://host.test/b", "https://host.test/c"}
	for _, err := range storage.Existing(t.Context(), b, names, map[string]bool{names[1]: true}) {
		must(t, err)
	}
	if b.confined.Load() != 1 {
		t.Errorf("%d requests had to stay within their origin", b.confined.Load())
	}
}

// Otherwise the files that were not reached would count as missing.
func TestInterruptedExistingFails(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var errs []error
	for _, err := range storage.Existing(ctx, new(absent), []string{"/a/gone", "/a/here"}, nil) {
		errs = append(errs, err)
	}
	if len(errs) != 1 || !errors.Is(errs[0], context.Canceled) {
		t.Error(errs)
	}
}

func TestExistingAsksForEachNameIfItCannotList(t *testing.T) {
	names := append(slices.Repeat([]string{"s3://b/gone"}, 10), "s3://b/here")
	var got []string
	for info, err := range storage.Existing(t.Context(), new(absent), names, nil) {
		must(t, err)
		got = append(got, info.Name)
	}
	if !slices.Equal(got, names[10:]) {
		t.Errorf("%q", got)
	}
}
