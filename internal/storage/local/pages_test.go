package local

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"syscall"
	"testing"

	"pgregory.net/rapid"
)

const testPage = 8

// nfsClient is the worst host that NFS allows: it has cached every page, and all are stale.
type nfsClient struct {
	server  []byte
	dirty   map[int64][]byte // pages by offset
	refusal error            // of uncached writes
	loss    error            // of the next Sync
}

const staleByte = 0

func (c *nfsClient) WriteAt(b []byte, at int64) (int, error) {
	for _, v := range b {
		start := at - at%testPage
		if c.dirty[start] == nil {
			c.dirty[start] = bytes.Repeat([]byte{staleByte}, testPage)
		}
		c.dirty[start][at-start] = v
		at++
	}
	return len(b), nil
}

func (c *nfsClient) Sync() error {
	if err := c.loss; err != nil {
		c.loss = nil
		return err
	}
	for at, page := range c.dirty {
		copy(c.server[at:], page)
	}
	clear(c.dirty)
	return nil
}

type bypass struct{ *nfsClient }

func (c bypass) WriteAt(b []byte, at int64) (int, error) {
	if c.refusal != nil {
		return 0, c.refusal
	}
	return copy(c.server[at:], b), nil
}

func mount(server []byte) (*pageWriter, *nfsClient) {
	c := &nfsClient{server: server, dirty: make(map[int64][]byte)}
	return newPageWriter(c, bypass{c}, testPage), c
}

func drawRange(t *rapid.T, size int) (from, to int) {
	from = rapid.IntRange(0, size-1).Draw(t, "from")
	return from, rapid.IntRange(from, size).Draw(t, "to")
}

// Whatever a host writes, and whenever its pages arrive, the server gets its latest bytes and no others.
func TestHostSendsOnlyItsOwnBytes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const ofOtherHosts = 255
		server := bytes.Repeat([]byte{ofOtherHosts}, rapid.IntRange(1, 70).Draw(t, "size"))
		want := bytes.Clone(server)
		w, client := mount(server)
		t.Repeat(map[string]func(*rapid.T){
			"write": func(t *rapid.T) {
				from, to := drawRange(t, len(server))
				b := rapid.SliceOfN(rapid.ByteRange(1, 254), to-from, to-from).Draw(t, "bytes")
				copy(want[from:], b)
				rows := slices.Collect(slices.Chunk(b, rapid.IntRange(1, 40).Draw(t, "row")))
				if err := w.writeAt(int64(from), rows); err != nil {
					t.Fatal(err)
				}
				clear(b) // callers use their memory again
			},
			"write back": func(*rapid.T) { _ = client.Sync() },
			"flush": func(t *rapid.T) {
				if err := w.flush(); err != nil || !bytes.Equal(server, want) {
					t.Fatalf("the server has %v, not %v; %v", server, want, err)
				}
			},
			"": func(t *rapid.T) {
				if slices.Contains(server, staleByte) {
					t.Fatalf("the server has stale bytes: %v", server)
				}
			},
		})
	})
}

func TestAdjacentWritesStayCached(t *testing.T) {
	w, client := mount(make([]byte, 3*testPage))
	client.refusal = errors.New("a write has bypassed the cache")
	rows := slices.Repeat([][]byte{{1, 2, 3}}, testPage)
	if err := cmp.Or(w.writeAt(0, rows), w.flush()); err != nil {
		t.Error(err)
	}
}

func TestLostPagesFailEveryLaterFlush(t *testing.T) {
	w, client := mount(nil)
	client.loss = syscall.ENOSPC
	for range 2 {
		if err := w.flush(); err != syscall.ENOSPC {
			t.Error(err)
		}
	}
}

func TestPartialPagesAreBounded(t *testing.T) {
	w, _ := mount(make([]byte, 3*maxPartialPages*testPage))
	for page := range int64(3 * maxPartialPages) {
		if err := w.writeAt(page*testPage, [][]byte{{1}}); err != nil || len(w.partial) > maxPartialPages {
			t.Fatalf("%d pages wait; %v", len(w.partial), err)
		}
	}
}

func TestSharedFileEndsItsWaitingBytes(t *testing.T) {
	for name, c := range map[string]struct {
		end     func(*File) error
		refusal error
		want    byte
	}{
		"sync":        {end: func(f *File) error { return f.Sync(t.Context()) }, want: 7},
		"close":       {end: (*File).Close, want: 7},
		"full share":  {end: (*File).Close, refusal: syscall.ENOSPC},
		"after reset": {end: func(f *File) error { return cmp.Or(f.Reset(t.Context()), f.Close()) }},
	} {
		pages, client := mount(make([]byte, 1))
		client.refusal = c.refusal
		f := &File{pages: pages}
		f.file, _ = os.Create(t.TempDir() + "/draft") // its use then fails
		f.uncached, _ = os.Open(os.DevNull)
		defer f.Close()

		if err := cmp.Or(f.WriteAt(t.Context(), 0, []byte{7}), c.end(f)); !errors.Is(err, c.refusal) {
			t.Errorf("%s: %v", name, err)
		}
		if client.server[0] != c.want {
			t.Errorf("%s: the server has %d", name, client.server[0])
		}
	}
}

// fullCache refuses all writes.
type fullCache struct{ *nfsClient }

func (fullCache) WriteAt([]byte, int64) (int, error) { return 0, syscall.ENOSPC }

func TestRefusedPageFailsItsWrite(t *testing.T) {
	page := make([]byte, testPage)
	for what, rows := range map[string][][]byte{"whole": {page, {1}}, "joined": {page[:3], page[3:], {1}}} {
		w, client := mount(nil)
		w.cached = fullCache{client}
		if err := w.writeAt(0, rows); err != syscall.ENOSPC {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestPartsAreNotSentAfterLostPages(t *testing.T) {
	w, client := mount(make([]byte, (maxPartialPages+1)*testPage))
	client.loss = syscall.EIO
	var err error
	for page := range int64(maxPartialPages + 1) {
		err = w.writeAt(page*testPage, [][]byte{{1}})
	}
	if err != syscall.EIO {
		t.Error(err)
	}
}

func TestSharedFileTakesNoInterruptedWrite(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	pages, _ := mount(nil)
	if err := (&File{pages: pages}).WriteAt(ctx, 0, []byte{7}); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
