package server

import (
	"context"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"halorun/cmd/internal/server/store"
)

func (s *service) system() (v systemView) {
	s.t.Helper()
	s.do("GET", "/v1/system", nil).want(s.t, 200).json(s.t, &v)
	return v
}

// TestSystem checks what clients see of the images at work and of the latest ones: everything of their
// own, but neither names nor errors of others.
func TestSystem(t *testing.T) {
	s := start(t, t.TempDir(), func(c *Config) { c.Tokens = twoClients(t) })
	began, gate := make(chan struct{}), make(chan struct{})
	finish := sync.OnceFunc(func() { close(gate) })
	defer finish() // else the server could not end after a failure
	s.ranks.before = func(_ context.Context, p Image) error {
		if p.Job != "" {
			began <- struct{}{}
			<-gate
		}
		if p.Name == "1.png" {
			return &ImageError{p.Name, "is bad"}
		}
		return nil
	}
	s.token = adasToken
	if v := s.system(); v.Waiting != 0 || len(v.Recent) != 0 || len(v.Ranks) != 2 || v.Ranks[0].State != "ready" || v.Ranks[1].State != "lost" ||
		!slices.Equal(v.Hosts, s.ranks.Hosts()) ||
		len(v.Servers) != 1 || v.Servers[0].PID != os.Getpid() || v.Servers[0].Role != "active" {
		t.Errorf("at the beginning: %+v", v)
	}
	s.do("POST", "/v1/convert?op=invert", testImage(t, 1), "Content-Disposition", `attachment; filename="mine.png"`).want(t, 200)
	body, kind := form(t, nil, testImage(t, 1), testImage(t, 2))
	var j jobView
	s.do("POST", "/v1/jobs?op=invert&op=gray", body, "Content-Type", kind).want(t, 202).json(t, &j)
	<-began
	<-began
	s.ranks.progress("0.png", 0.25)
	for _, c := range []struct{ token, first, mine, client string }{{adasToken, "0.png", "mine.png", "ada"}, {bobsToken, "", "", ""}} {
		s.token = c.token
		v := s.system()
		now := v.Ranks[0].Images
		if i := slices.IndexFunc(now, func(p workingView) bool { return p.Part == 0.25 }); v.Waiting != 0 || v.Ranks[0].State != "busy" || len(now) != 2 || i < 0 || now[i].Name != c.first || now[i].Client != c.client {
			t.Errorf("%s sees %+v", c.token, v)
		}
		if len(v.Recent) != 1 || v.Recent[0].Name != c.mine || v.Recent[0].State != "done" || v.Recent[0].Client != c.client {
			t.Errorf("%s sees the latest pictures %+v", c.token, v.Recent)
		}
	}
	finish()
	s.token = adasToken
	s.waitFor(j.ID)
	if v := s.system(); v.Ranks[0].State != "ready" || len(v.Ranks[0].Images) != 0 {
		t.Errorf("at the end: %+v", v)
	}
	for _, c := range []struct{ token, name, reason string }{{adasToken, "1.png", "1.png: is bad"}, {bobsToken, "", ""}} {
		s.token = c.token
		recent := s.system().Recent
		if i := slices.IndexFunc(recent, func(p endedView) bool { return p.State == store.Failed }); len(recent) != 3 || i < 0 || recent[i].Name != c.name || recent[i].Error != c.reason {
			t.Errorf("%s sees the latest pictures %+v", c.token, recent)
		}
	}
}

// TestProgress checks that events tell how much of a slow image is done, once for each change, and
// nothing after it has ended.
func TestProgress(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	began, gate := make(chan struct{}), make(chan struct{})
	s.ranks.before = func(_ context.Context, p Image) error {
		if p.Name == "1.png" {
			close(began)
			<-gate
		}
		return nil
	}
	body, kind := form(t, nil, testImage(t, 1), testImage(t, 2))
	var j jobView
	s.do("POST", "/v1/jobs?op=invert", body, "Content-Type", kind).want(t, 202).json(t, &j)
	<-began
	socket, _, err := websocket.Dial(t.Context(), s.url+"/v1/jobs/"+j.ID+"/events", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.CloseNow()
	finish := sync.OnceFunc(func() { close(gate) })
	defer finish() // else the server could not end after a failure
	var parts []progressView
	for e := (event{}); !e.Finished; {
		e = event{}
		if err := wsjson.Read(t.Context(), socket, &e); err != nil {
			t.Fatal(err)
		}
		parts = append(parts, e.Progress...)
		switch len(parts) {
		case 0:
			s.ranks.progress("1.png", 0.25)
		case 1:
			s.ranks.progress("1.png", 0.5)
		case 2:
			finish()
		}
	}
	if want := []progressView{{1, 0.25}, {1, 0.5}}; !slices.Equal(parts, want) {
		t.Errorf("progress: %v, want %v", parts, want)
	}
}
