package web_test

import (
	"context"
	"io/fs"
	"net/http"
	"net/http/httptrace"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/sleep"
	"halorun/internal/storage"
	"halorun/internal/storage/web"
)

// waitFor lets the requests of a client wait for any outage, until the job ends.
func waitFor(job context.Context, c *web.Client, allow func(context.Context) error) {
	judge := func(_ context.Context, t web.Trouble) (bool, error) {
		c.Announce(t)
		return true, nil
	}
	c.Wait(web.Waiter{Job: job, Judge: judge, Resume: func(context.Context) { c.Recover() }, Allow: allow})
}

// downFor returns a client whose server is busy for some time, and then answers with a status.
func downFor(d time.Duration, status int) *web.Client {
	up := time.Now().Add(d)
	return clientOf(func(*http.Request) (*http.Response, error) {
		if time.Now().Before(up) {
			return answer(503, "")
		}
		return answer(status, "")
	})
}

func TestOnlyWaitingWritesNeedPermission(t *testing.T) {
	for method, want := range map[string]error{"GET": nil, "HEAD": nil, "PUT": fs.ErrPermission, "DELETE": fs.ErrPermission} {
		synctest.Test(t, func(t *testing.T) {
			c := downFor(time.Minute, 200)
			waitFor(t.Context(), c, func(context.Context) error { return fs.ErrPermission })
			if _, err := c.Do(t.Context(), request(method, loopback)); err != want {
				t.Errorf("%s: %v", method, err)
			}
		})
	}
}

func TestRefusalAfterAnOutageMayBeStale(t *testing.T) {
	for _, c := range []struct {
		outage time.Duration
		status int
		want   bool
	}{{time.Minute, 401, true}, {time.Minute, 403, true}, {time.Minute, 404, false}, {0, 403, false}} {
		synctest.Test(t, func(t *testing.T) {
			client := downFor(c.outage, c.status)
			waitFor(t.Context(), client, nil)
			r, _ := http.NewRequestWithContext(t.Context(), "GET", loopback, nil)
			if web.IsStale(client.RoundTrip(r)) != c.want {
				t.Errorf("%+v", c)
			}
		})
	}
}

func TestRenewalOfCredentialsEnds(t *testing.T) {
	for _, job := range []time.Duration{time.Minute, 24 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), job)
			defer cancel()
			c, began := clientOf(nil), time.Now()
			waitFor(ctx, c, nil)
			err := c.Renew(t.Context(), true, func(ctx context.Context) error {
				if ctx.Err() != nil {
					t.Fatal("it goes on after the job")
				}
				return fs.ErrPermission
			})
			if late := time.Since(began) - min(job, web.LongestOutage); err != fs.ErrPermission || late < 0 || late > time.Minute {
				t.Errorf("%v after %v", err, time.Since(began))
			}
		})
	}
}

func TestEndedJobDoesNotContinue(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	c, notices := clientOf(func(*http.Request) (*http.Response, error) { return answer(200, "") }), 0
	c.Notify = func(string) { notices++ }
	waitFor(ctx, c, nil)
	c.Announce(web.Trouble{Lasted: time.Minute})
	cancel()
	c.Recover()
	if notices != 1 || !c.IsHurried() {
		t.Errorf("%d notices, hurried: %t", notices, c.IsHurried())
	}
}

func TestSilentStrangerGetsTwoAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := clientOf(func(r *http.Request) (*http.Response, error) {
			httptrace.ContextClientTrace(r.Context()).GetConn(r.URL.Host)
			<-r.Context().Done()
			return nil, r.Context().Err()
		}).Do(t.Context(), request("GET", loopback))
		if e := gaveUp(t, err); e.Attempts != 2 {
			t.Error(err)
		}
	})
}

// A store that takes other parts is busy, but not silent.
func TestLargePartWaitsLongerWhileOthersAreSent(t *testing.T) {
	for _, c := range []struct {
		size       int64
		othersSend bool
		stalls     int // after which it is given up
	}{{1 << 20, true, 5}, {1 << 20, false, 1}, {1<<20 - 1, true, 1}} {
		synctest.Test(t, func(t *testing.T) {
			client := clientOf(func(r *http.Request) (*http.Response, error) {
				if r.ContentLength == 1 {
					_, err := r.Body.Read([]byte{0})
					return &http.Response{StatusCode: 200, Body: http.NoBody}, err
				}
				<-r.Context().Done()
				return nil, r.Context().Err()
			})
			put := func(size int64) *web.Request {
				r := request("PUT", loopback)
				r.Size, r.Content = size, storage.Bytes([]byte{0})
				return r
			}
			go func() {
				for c.othersSend && sleep.For(t.Context(), time.Second) {
					_, _ = client.Try(t.Context(), put(1), time.Minute)
				}
			}()

			began := time.Now()
			_, _ = client.Try(t.Context(), put(c.size), 8*time.Second)
			if took := time.Since(began); took != time.Duration(c.stalls)*8*time.Second {
				t.Errorf("%+v: given up after %v", c, took)
			}
		})
	}
}
