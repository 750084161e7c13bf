package links

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"halorun/internal/notice"
	"halorun/internal/storage"
	"halorun/internal/storage/head"
	"halorun/internal/storage/head/headtest"
	"halorun/internal/testutil/testfacts"
)

// line is a host's connection to the head, which a test can cut.
type line struct {
	*headtest.End
	cut     atomic.Bool
	failure atomic.Pointer[error] // the latest that Head.Fail was told
}

func (l *line) Send(ctx context.Context, bufs ...[]byte) error {
	if l.cut.Load() {
		return errBroken
	}
	return l.End.Send(ctx, bufs...)
}

func connect(t *testing.T, s *Set, from storage.Store) (*line, Head) {
	client, _ := headtest.Serve(t, s.Offer(from))
	l := &line{End: client}
	return l, Head{Store: head.Dial(l), Budget: 1 << 20, Fail: func(err error) { l.failure.Store(&err) }}
}

// The head has compared the host's copy, which then changes.
func TestAChangedCopyIsNotRead(t *testing.T) {
	t.Parallel()
	const chunk = onDisk + "0.0"
	for name, change := range map[string]func(*inventory){
		"size":    func(v *inventory) { v.change(chunk, func(e *entry) { e.content, e.Size = "longer chunk", 12 }) },
		"time":    func(v *inventory) { v.change(chunk, func(e *entry) { e.content, e.ModTime = "chunk X", 1 }) },
		"removed": func(v *inventory) { v.remove(chunk) },
	} {
		original, own := zarrInventory(onDisk, 1), zarrInventory(onDisk, 1)
		own.changeAll(func(e *entry) { e.Boot = "host" })
		s := original.survey(t, onDisk+".zarray")
		l, to := connect(t, s, original)
		root, err := onRank(t, s).Fetch(t.Context(), own, to)
		must(t, err)
		_, err = readAll(t.Context(), root, "0.0")
		must(t, err)
		if sent := l.Messages.Load(); sent != 2 {
			t.Errorf("%s: %d requests for the root and a chunk, of which the host has good copies", name, sent)
		}

		change(own)
		if got, err := readAll(t.Context(), root, "0.0"); string(got) != "chunk 0" || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
		root.Close()
		if own.open.Load() != 0 {
			t.Errorf("%s: %d files stay open", name, own.open.Load())
		}
	}
}

// A decoder may forgive a failed read, and a missing chunk would get the fill value.
func TestFailuresOfTheHeadAreReported(t *testing.T) {
	t.Parallel()
	const size = 2 * aheadBytes
	original := zarrInventory(onDisk, 2)
	original.put(onDisk+"1.0", strings.Repeat("x", size))
	s := original.survey(t, onDisk+".zarray")
	fetch := func() (l *line, root storage.File, large storage.Object) {
		original.fail("", nil)
		l, to := connect(t, s, original)
		root, err := onRank(t, s).Fetch(t.Context(), new(inventory), to)
		must(t, err)
		large, err = root.Object.(storage.Linker).Link(t.Context(), "1.0")
		must(t, err)
		t.Cleanup(func() { large.Close() })
		return l, root, large
	}
	readEnd := func(o storage.Object) error {
		_, err := o.ReadAt(t.Context(), size-1, make([]byte, 1))
		return err
	}

	l, root, large := fetch()
	original.fail("open "+onDisk+"0.0", errBroken)
	if _, err := readAll(t.Context(), root, "0.0"); notice.BlameOf(err).Kind != notice.IO {
		t.Errorf("the head cannot open a chunk: %v", err)
	}
	original.fail("read "+onDisk+"1.0", errBroken)
	err := readEnd(large)
	if !errors.As(err, new(*ReadError)) || !testfacts.States(err, "1.0") || notice.BlameOf(err).Kind != notice.IO {
		t.Errorf("the head cannot read a chunk: %v", err)
	}
	if l.failure.Load() == nil {
		t.Error("Fail was not told of the read")
	}

	l, root, _ = fetch()
	l.cut.Store(true)
	if _, err := readAll(t.Context(), root, "0.1"); !errors.Is(err, errBroken) || l.failure.Load() == nil {
		t.Errorf("without a connection: %v, and Fail was told %v", err, l.failure.Load())
	}
	if _, err := s.Fetch(t.Context(), new(inventory), Head{Store: head.Dial(l), Fail: func(error) {}}); !errors.Is(err, errBroken) {
		t.Errorf("the root without a connection: %v", err)
	}

	l, root, large = fetch()
	must(t, root.Close())
	sent := l.Messages.Load()
	_, opening := readAll(t.Context(), root, "0.1")
	if reading := readEnd(large); !errors.Is(opening, fs.ErrClosed) || !errors.Is(reading, fs.ErrClosed) || l.Messages.Load() != sent {
		t.Errorf("after Close: %v, %v and %d messages", opening, reading, l.Messages.Load()-sent)
	}
}

func TestRepliesOfTheHeadAreKept(t *testing.T) {
	t.Parallel()
	original := zarrInventory(onDisk, 3)
	s := original.survey(t, onDisk+".zarray")
	for budget, want := range map[int]int64{1 << 20: 2, 0: 4} {
		l, to := connect(t, s, original)
		to.Budget = budget
		to.Root = &head.Object{Info: storage.Info{Name: s.Root, Size: int64(len(array))}, Start: []byte(array)}
		root, err := onRank(t, s).Fetch(t.Context(), new(inventory), to)
		must(t, err)
		for _, chunk := range []int{2, 0, 2} {
			if got, err := readAll(t.Context(), root, fmt.Sprint("0.", chunk)); string(got) != fmt.Sprint("chunk ", chunk) {
				t.Errorf("chunk %d: %q, %v", chunk, got, err)
			}
		}
		if got := l.Messages.Load(); got != want {
			t.Errorf("with a budget of %d bytes: %d requests, want %d", budget, got, want)
		}
	}
}

// A host that lacks the files learns the arrays of a group, and that these are not all files.
func TestHostsListTheArraysOfAGroup(t *testing.T) {
	t.Parallel()
	original := groupInventory(onDisk)
	original.put(onDisk+"deeper/w/.zarray", array)
	original.put(onDisk+"v/zarr.json", "{}")
	s := original.survey(t, onDisk+".zgroup")
	for folder, want := range map[string][]string{
		onDisk:        {"time/.zarray", "v/.zarray", "v/zarr.json", "x/.zarray", "y/.zarray"},
		onDisk + "v/": {"v/.zarray", "v/zarr.json"},
	} {
		var names []string
		var last error
		for info, err := range (&fetcher{set: onRank(t, s)}).Find(t.Context(), folder, nil) {
			if last = err; err == nil {
				names = append(names, strings.TrimPrefix(info.Name, onDisk))
			}
		}
		if !slices.Equal(names, want) || !errors.Is(last, errors.ErrUnsupported) {
			t.Errorf("%s has %q, and then %v", folder, names, last)
		}
	}

	calls := 0
	(&fetcher{set: s}).Find(t.Context(), onDisk, nil)(func(storage.Info, error) bool { calls++; return false })
	if calls != 1 {
		t.Errorf("%d values after the caller has asked for no more", calls-1)
	}
}
