package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"halorun/cmd/internal/server/store"
	"halorun/internal/testutil/testsample"
)

// kill ends a server as SIGKILL does: it writes nothing more to the data folder, and its clients get
// no answer.
func (s *service) kill() {
	s.Store.Close()
	s.stop(errors.New("killed"))
}

// TestKilledServer kills servers at random moments while clients send jobs. Each job that a server has
// accepted ends once, with the right result.
func TestKilledServer(t *testing.T) {
	random := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	dir := t.TempDir()
	accepted := make(map[string]string) // jobs by Idempotency-Key
	results := make(map[string]string)  // ETags of jobs that have ended
	var s *service
	for round := range 8 {
		s = start(t, dir, nil)
		var left atomic.Int64 // answers and begun images until the kill
		left.Store(1 + random.Int64N(15))
		step := func() {
			if left.Add(-1) == 0 {
				s.kill()
			}
		}
		s.ranks.mu.Lock()
		s.ranks.before = func(context.Context, Image) error { step(); return nil }
		s.ranks.mu.Unlock()
		var clients sync.WaitGroup
		var mu sync.Mutex
		for client := range 3 {
			clients.Go(func() {
				for n := range 3 {
					key := fmt.Sprint(client, n, round/2) // every other round repeats the requests
					a := s.do("POST", "/v1/jobs?op=invert", testImage(t, client), "Idempotency-Key", key)
					if a.StatusCode != 202 {
						return
					}
					var j jobView
					a.json(t, &j)
					mu.Lock()
					if first := accepted[key]; first != "" && first != j.ID {
						t.Errorf("key %s has the jobs %s and %s", key, first, j.ID)
					}
					accepted[key] = j.ID
					mu.Unlock()
					step()
				}
			})
		}
		clients.Wait()
		s.kill()
		for _, j := range s.Store.Jobs() {
			for _, p := range j.Images {
				if p.End != nil {
					results[j.ID] = p.End.Result
				}
			}
		}
	}
	s = start(t, dir, nil)
	want := make(map[string][]byte)
	for client := range 3 {
		want[fmt.Sprint(client)] = expectedResult(t, testImage(t, client), "png", "invert")
	}
	for key, id := range accepted {
		j := s.waitFor(id)
		if j.Done != 1 {
			t.Fatalf("job %s has ended as %+v", id, j)
		}
		if a := s.do("GET", j.Images[0].Result, nil).want(t, 200); !bytes.Equal(a.body, want[key[:1]]) {
			t.Errorf("job %s has a wrong result", id)
		}
		if stored := s.Store.Job(id); results[id] != "" && stored.Images[0].End.Result != results[id] {
			t.Errorf("job %s has ended twice", id)
		}
	}
	if len(accepted) == 0 {
		t.Error("no server lived long enough to accept a job")
	}
}

// TestClose checks that Close finishes what ranks have begun, and keeps the queue.
func TestClose(t *testing.T) {
	dir := t.TempDir()
	s := start(t, dir, nil)
	began, converting, gate := make(chan struct{}), make(chan struct{}), make(chan struct{})
	s.ranks.before = func(_ context.Context, p Image) error {
		if c := map[string]chan struct{}{"0.png": began, "picture": converting}[p.Name]; c != nil {
			close(c)
			<-gate
			return nil
		}
		<-began
		<-s.ranks.stopped
		return ErrLater // no rank has begun it
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	body, kind := form(t, nil, testImage(t, 1), testImage(t, 2), testImage(t, 3))
	var j jobView
	s.do("POST", "/v1/jobs", body, "Content-Type", kind).want(t, 202).json(t, &j)
	<-began
	converted := make(chan answered)
	go func() { converted <- s.do("POST", "/v1/convert?op=gray", testImage(t, 4)) }()
	<-converting
	closed := make(chan struct{})
	go func() {
		s.Close(context.Background())
		close(closed)
	}()
	<-s.feeder.closing
	s.do("GET", "/readyz", nil).want(t, 503)
	s.do("GET", "/healthz", nil).want(t, 200)
	close(gate)
	(<-converted).want(t, 200)
	<-closed
	if err := <-served; err != nil {
		t.Errorf("Serve: %v", err)
	}
	if stored := s.Store.Job(j.ID); stored.Images[0].State != store.Done || stored.Images[1].State != store.Waiting {
		t.Errorf("after Close: %+v", stored.Images)
	}
	s.end()
	if j := start(t, dir, nil).waitFor(j.ID); j.Done != 3 {
		t.Errorf("after a restart: %+v", j)
	}
}

// TestReplacedServer checks that a server ends when a standby has taken over its data folder.
func TestReplacedServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s := startDirect(t, dir, nil)
		served := make(chan error, 1)
		go func() { served <- s.Serve(newPipes()) }()
		standby, err := store.Wait(t.Context(), dir, s.Heartbeat/8) // less than the server's pause between beats
		if err != nil {
			t.Fatal(err)
		}
		defer standby.Close()
		if err := <-served; !errors.Is(err, store.ErrReplaced) {
			t.Errorf("Serve: %v", err)
		}
		s.do("POST", "/v1/jobs", testImage(t, 1)).want(t, 503)
	})
}
