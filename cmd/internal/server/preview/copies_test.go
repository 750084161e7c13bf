package preview

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"halorun/kernels"
)

// decodeTiny writes an image of four bytes.
func decodeTiny(_ context.Context, path string) (Copy, error) {
	return Copy{Shape: kernels.Shape{Width: 2, Height: 2, Channels: 1}}, os.WriteFile(path, []byte("abcd"), 0o600)
}

func newCopies(t *testing.T, bytes int64) (*Copies, string) {
	dir, n := t.TempDir(), new(atomic.Int64)
	c := New(Config{Path: func() string { return filepath.Join(dir, strconv.FormatInt(n.Add(1), 10)) }, Bytes: bytes, Idle: time.Minute})
	t.Cleanup(c.Close)
	return c, dir
}

// TestOneCopy checks that requests share the preparation of a copy, which leaves no file behind.
func TestOneCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, dir := newCopies(t, 100)
		var decoded atomic.Int32
		begin := make(chan struct{})
		decode := func(ctx context.Context, path string) (Copy, error) {
			decoded.Add(1)
			<-begin
			return decodeTiny(ctx, path)
		}
		key := Key{Upload: "a"}
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, _, err := c.Open(short, key, decode); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a request that waited for too long: %v", err)
		}
		var all sync.WaitGroup
		for range 5 {
			all.Go(func() {
				p, release, err := c.Open(t.Context(), key, decode)
				if err != nil {
					t.Error(err)
					return
				}
				defer release()
				if part, err := p.Part(t.Context(), View{}); err != nil || string(part.Rows[1]) != "cd" {
					t.Errorf("%v, %v", part, err)
				}
			})
		}
		synctest.Wait()
		close(begin)
		all.Wait()
		if n := decoded.Load(); n != 1 {
			t.Errorf("the picture was decoded %d times", n)
		}
		if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
			t.Errorf("%v stay: %v", files, err)
		}
		c.expect(t, "a")
		time.Sleep(2 * time.Minute) // in the time of synctest, so that the copy expires
		synctest.Wait()
		c.expect(t)
	})
}

// expect checks for which uploads there are copies.
func (c *Copies) expect(t *testing.T, uploads ...string) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, u := range uploads {
		if c.byKey[Key{Upload: u}] == nil {
			t.Errorf("%s has no copy", u)
		}
	}
	if len(c.byKey) != len(uploads) {
		t.Errorf("%d copies, want those of %s", len(c.byKey), uploads)
	}
}

// TestDeletedCopies checks that the copies that were used last stay, and that a copy in use outlives its
// upload.
func TestDeletedCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newCopies(t, 8)
		use := func(upload string) (*Image, func()) {
			p, release, err := c.Open(t.Context(), Key{Upload: upload}, decodeTiny)
			if err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			time.Sleep(time.Second) // in the time of synctest, so that times differ
			return p, release
		}
		for _, upload := range []string{"a", "b", "a", "c"} {
			_, release := use(upload)
			release()
		}
		c.expect(t, "a", "c")
		p, release := use("a")
		c.Forget("a")
		c.expect(t, "c")
		if _, err := p.Part(t.Context(), View{}); err != nil {
			t.Error(err)
		}
		release()
		if _, err := p.Part(t.Context(), View{}); !errors.Is(err, os.ErrClosed) {
			t.Errorf("the deleted copy still occupies the disk: %v", err)
		}
	})
}

// TestFailedCopy checks that the next request tries again.
func TestFailedCopy(t *testing.T) {
	c, _ := newCopies(t, 8)
	broken := errors.New("broken")
	if _, _, err := c.Open(t.Context(), Key{}, func(context.Context, string) (Copy, error) { return Copy{}, broken }); !errors.Is(err, broken) {
		t.Error(err)
	}
	_, release, err := c.Open(t.Context(), Key{}, decodeTiny)
	if err != nil {
		t.Fatal(err)
	}
	release()
}

// A copy stays while it is used, and for Idle after its latest use.
func TestCopyInUseDoesNotExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newCopies(t, 100)
		use := func(d time.Duration) {
			_, release, err := c.Open(t.Context(), Key{Upload: "a"}, decodeTiny)
			must(t, err)
			defer release()
			time.Sleep(d) // in the time of synctest, like the others
			c.expect(t, "a")
		}
		use(time.Second)
		use(2 * c.Idle)
		time.Sleep(c.Idle / 2) // on synctest's clock
		use(0)
		time.Sleep(c.Idle * 3 / 4) // on synctest's clock
		c.expect(t, "a")
	})
}

// Neither the failure nor the timer of a forgotten copy removes the copy that has replaced it.
func TestCopiesEndAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newCopies(t, 100)
		a, b, fail := Key{Upload: "a"}, Key{Upload: "b"}, make(chan struct{})
		go c.Open(t.Context(), a, func(context.Context, string) (Copy, error) {
			<-fail
			return Copy{}, errors.New("broken")
		})
		_, release, err := c.Open(t.Context(), b, decodeTiny)
		must(t, err)
		release()
		synctest.Wait()
		for _, key := range []Key{a, b} {
			c.Forget(key.Upload)
			_, release, err := c.Open(t.Context(), key, decodeTiny)
			must(t, err)
			defer release()
		}
		close(fail)
		time.Sleep(2 * c.Idle) // in the time of synctest
		c.expect(t, "a", "b")
	})
}
