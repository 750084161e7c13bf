package server

// The tests in this file use the clock of synctest, so their sleeps take no time.

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log/slog"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"halorun/cmd/internal/server/store"
	"halorun/internal/files"
)

// writeResult stands for ranks that succeed.
func writeResult(p Image) error { return os.WriteFile(p.Output, []byte("result"), 0o600) }

// withClock runs a test on a server whose ranks compute nothing. It tries an image again after a
// minute, and keeps results for half an hour.
func withClock(t *testing.T, test func(t *testing.T, s *service)) {
	synctest.Test(t, func(t *testing.T) {
		s := startDirect(t, t.TempDir(), func(c *Config) {
			c.Heartbeat, c.Limits.Keep, c.Log = time.Minute, 30*time.Minute, slog.New(slog.DiscardHandler)
		})
		s.ranks.instead = writeResult
		test(t, s)
	})
}

// stateAfter lets time pass, and returns the state of a job's first image.
func (s *service) stateAfter(d time.Duration, id string) store.State {
	time.Sleep(d) // on synctest's clock
	synctest.Wait()
	if j := s.Store.Job(id); j != nil {
		return j.Images[0].State
	}
	return store.Deleted
}

// accept adds a job to the data folder alone, as a former server may have done.
func (s *service) accept(order string) *store.Job {
	j := &store.Job{ID: newID(), Client: anyone, Created: time.Now(), Order: json.RawMessage(order)}
	j.Images = []store.Image{{Name: "a", Bytes: int64(len(tiny)), Sum: []byte(j.ID), State: store.Waiting}}
	must(s.t, os.WriteFile(s.Store.Input(j.ID, 0), tiny, 0o600))
	must(s.t, s.Store.Accept(j))
	return j
}

const plainOrder = `{"format":"raw","read":{"max_pixels":100}}`

func TestAttemptsAtAnImage(t *testing.T) {
	for _, c := range []struct {
		cause              error
		failures, attempts int
		want               store.State
	}{
		{errBroken, maxTries - 1, maxTries, store.Done},
		{errBroken, maxTries, maxTries, store.Failed},
		{ErrLater, maxTries + 1, maxTries + 2, store.Done},
		{ErrDiskFull, maxTries + 1, maxTries + 2, store.Done},
		{&ImageError{"a", "is bad"}, 1, 1, store.Failed},
	} {
		withClock(t, func(t *testing.T, s *service) {
			attempts := 0
			s.ranks.instead = func(p Image) error {
				if _, err := os.Stat(p.Output); err == nil {
					t.Error("the ranks find the file of an earlier attempt")
				}
				if attempts++; attempts <= c.failures {
					return errors.Join(c.cause, os.WriteFile(p.Output, []byte("half"), 0o600))
				}
				return writeResult(p)
			}
			j := s.post("", tiny)
			if got := s.stateAfter(10*time.Minute, j.ID); got != c.want || attempts != c.attempts {
				t.Fatalf("%+v: %s after %d attempts", c, got, attempts)
			}
			s.wantEmpty("inputs")
			if c.want == store.Failed {
				s.wantEmpty("results")
			} else {
				s.do("GET", "/v1/jobs/"+j.ID+"/pictures/0", nil).want(t, 200, "result")
			}
		})
	}
}

func TestImagesThatNoRankGets(t *testing.T) {
	for name, c := range map[string]struct {
		order string
		fault func(s *store.Store, id string) error
		after time.Duration
		fact  string // in the error
	}{
		"reader":        {order: `{"read":{"max_pixels":100,"reader":{}}}`, fact: "halorun convert"},
		"file":          {order: `{"read":{"max_pixels":100},"ops":["conv:kernel=@kernel"]}`},
		"damaged order": {order: `{"read":{"max_pixels":100},"ops":1}`, after: 10 * time.Minute},
		"lost input":    {order: plainOrder, fault: func(s *store.Store, id string) error { return os.Remove(s.Input(id, 0)) }},
		"cancelled": {order: plainOrder, fault: func(s *store.Store, id string) error {
			return s.Cancel(id, store.End{Time: time.Now()})
		}},
		"occupied result": {order: plainOrder, after: 10 * time.Minute, fault: func(s *store.Store, id string) error {
			return os.MkdirAll(s.Result(s.NewResult(id, 0))+"/other", 0o700)
		}},
	} {
		withClock(t, func(t *testing.T, s *service) {
			j := s.accept(c.order)
			if c.fault != nil {
				must(t, c.fault(s.Store, j.ID))
			}
			s.feed(j)
			if got := s.stateAfter(c.after, j.ID); got != store.Failed || len(s.ranks.did) > 0 {
				t.Errorf("%s: %s after %d attempts", name, got, len(s.ranks.did))
			}
			if body := s.do("GET", "/v1/jobs/"+j.ID, nil).want(t, 200, c.fact).body; strings.Contains(string(body), s.Store.Dir()) {
				t.Errorf("%s: the client sees a path in %s", name, body)
			}
		})
	}
}

func TestImageWithoutAResultIsNotDone(t *testing.T) {
	withClock(t, func(t *testing.T, s *service) {
		s.ranks.instead = func(Image) error { return nil }
		if got := s.stateAfter(10*time.Minute, s.post("", tiny).ID); got != store.Failed {
			t.Errorf("the image is %s", got)
		}
	})
}

// An image waits for room on the disk, but not for longer than results are kept.
func TestImageWaitsForTheDisk(t *testing.T) {
	for _, c := range []struct {
		free int64 // from the 20th minute on
		want store.State
	}{{0, store.Done}, {1 << 60, store.Failed}} {
		withClock(t, func(t *testing.T, s *service) {
			j := s.accept(plainOrder)
			must(t, os.Link(s.Store.Input(j.ID, 0), s.Store.Work("upload"))) // so that the result frees nothing
			s.Limits.Free = 1 << 60
			s.feed(j)
			if got := s.stateAfter(20*time.Minute, j.ID); got != store.Waiting || len(s.ranks.did) > 0 {
				t.Errorf("on a full disk, the image is %s after %d attempts", got, len(s.ranks.did))
			}
			s.promises.mu.Lock() // the image reads the limit under this lock
			s.Limits.Free = c.free
			s.promises.mu.Unlock()
			if got := s.stateAfter(11*time.Minute, j.ID); got != c.want {
				t.Errorf("the image is %s, want %s", got, c.want)
			}
		})
	}
}

// Space that another image has reserved will come free, so waiting for it has no limit.
func TestImagesDoNotCountOnTheSameSpace(t *testing.T) {
	for _, account := range []string{"disk", "client " + anyone} {
		withClock(t, func(t *testing.T, s *service) {
			release, err := s.promise(t.Context(), account, 1<<60, func(int64) error { return nil })
			must(t, err)
			j := s.post("format=raw&op=resize:width=4000", tiny)
			if got := s.stateAfter(40*time.Minute, j.ID); got != store.Waiting || len(s.ranks.did) > 0 {
				t.Errorf("%s: the image is %s after %d attempts", account, got, len(s.ranks.did))
			}
			release()
			if got := s.stateAfter(0, j.ID); got != store.Done {
				t.Errorf("%s: after the release, the image is %s", account, got)
			}
		})
	}
}

func TestComputationEndsWhenTheDiskFills(t *testing.T) {
	withClock(t, func(t *testing.T, s *service) {
		s.ranks.before = func(ctx context.Context, _ Image) error {
			time.Sleep(time.Second) // on synctest's clock
			return ctx.Err()
		}
		for floor, want := range map[int64]error{math.MinInt64: nil, math.MaxInt64: ErrDiskFull} {
			ctx, stop := s.watchDisk(t.Context(), estimate{samples: math.MaxInt64}, floor)
			if _, err := s.compute(ctx, Image{Output: s.Store.Work("out")}); !errors.Is(err, want) {
				t.Errorf("with the floor %d: %v, want %v", floor, err, want)
			}
			stop()
			time.Sleep(time.Second) // on synctest's clock
		}
	})
}

func TestServerDeletesWhatHasExpired(t *testing.T) {
	withClock(t, func(t *testing.T, s *service) {
		j, upload := s.post("", tiny), s.uploadPath(tiny)
		must(t, os.Chtimes(filepath.Join(s.Store.Uploads(), path.Base(upload)), time.Now(), time.Now()))
		if got := s.stateAfter(s.Limits.Keep-time.Second, j.ID); got != store.Done {
			t.Errorf("before its time, the image is %s", got)
		}
		s.do("GET", upload+"/size", nil).want(t, 200)
		if got := s.stateAfter(2*time.Minute, j.ID); got != store.Deleted {
			t.Errorf("after its time, the image is %s", got)
		}
		s.wantEmpty("results", "uploads")
	})
}

func TestClosingServerBeginsNothing(t *testing.T) {
	withClock(t, func(t *testing.T, s *service) {
		s.feeder.close()
		s.do("POST", "/v1/convert", tiny).want(t, 503)
		if got := s.stateAfter(0, s.post("", tiny).ID); got != store.Waiting || len(s.ranks.did) > 0 {
			t.Errorf("the image is %s after %d attempts", got, len(s.ranks.did))
		}
	})
}

// A follower gets signs of life, until it has gone or the job is deleted.
func TestEndsOfFollowing(t *testing.T) {
	withClock(t, func(t *testing.T, s *service) {
		j := s.accept(plainOrder)
		follow := func(atThird func() error) (signs []bool) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*quietTime)
			defer cancel()
			s.follow(ctx, j.ID, func(_ context.Context, message []byte) error {
				if signs = append(signs, message == nil); len(signs) == 3 {
					return atThird()
				}
				return nil
			})
			return signs
		}
		want := []bool{false, true, true}
		if got := follow(func() error { return errBroken }); !slices.Equal(got, want) {
			t.Errorf("a client that goes gets the signs %v", got)
		}
		if got := follow(func() error { return s.Store.Delete(j.ID) }); !slices.Equal(got, want) {
			t.Errorf("a job that is deleted gives the signs %v", got)
		}
		if got := follow(nil); got != nil {
			t.Errorf("a deleted job gives the signs %v", got)
		}
	})
}

func TestPixelsForAutoscaling(t *testing.T) {
	withClock(t, func(t *testing.T, s *service) {
		gate := make(chan struct{})
		s.ranks.before = func(context.Context, Image) error { <-gate; return nil }
		s.post("", tiny)
		synctest.Wait()
		s.ranks.progress("picture", 0.25)
		s.accept(plainOrder) // its header is unread
		if done, waiting := s.Pixels(); done != 2 || waiting != 6+8 {
			t.Errorf("during the image, %v pixels are done and %v wait", done, waiting)
		}
		close(gate)
		synctest.Wait()
		if done, _ := s.Pixels(); done != 8 {
			t.Errorf("after the image, %v pixels are done", done)
		}
	})
}

func TestSystemShowsTheLatestConversions(t *testing.T) {
	withClock(t, func(t *testing.T, s *service) {
		for i := range maxRecent + 1 {
			s.converted.add("former client", string(rune('a'+i)), nil)
			time.Sleep(time.Second) // on synctest's clock
		}
		s.do("POST", "/v1/convert?preview=true", tiny).want(t, 200)
		recent := s.system().Recent
		if len(s.converted.list()) != maxRecent || recent[0].Name != "u" || recent[maxRecent-1].Name != "b" {
			t.Errorf("the latest images are %+v", recent)
		}
	})
}

func TestResultThatFillsTheDiskIsNotKept(t *testing.T) {
	withClock(t, func(t *testing.T, s *service) {
		s.ranks.instead = func(p Image) error {
			s.Limits.Free = 1 << 60
			noise := make([]byte, 64<<10) // which no file system compresses
			rand.Read(noise)
			return errors.Join(os.WriteFile(p.Output, noise, 0o600), files.SyncFile(p.Output))
		}
		if got := s.stateAfter(5*time.Minute, s.post("", tiny).ID); got != store.Waiting || len(s.ranks.did) != 1 {
			t.Errorf("the image is %s after %d attempts", got, len(s.ranks.did))
		}
		s.wantEmpty("results")
	})
}

// Work that the end of the server interrupts is not the fault of its image.
func TestInterruptedWorkCanBeRepeated(t *testing.T) {
	withClock(t, func(t *testing.T, s *service) {
		s.ranks.before = func(ctx context.Context, _ Image) error { <-ctx.Done(); return errBroken }
		j := s.post("", tiny)
		time.AfterFunc(time.Second, func() { s.stop(errClosed) })
		s.do("POST", "/v1/convert", tiny).want(t, 503)
		if got := s.stateAfter(time.Second, j.ID); got != store.Waiting {
			t.Errorf("the image is %s", got)
		}
	})
}
