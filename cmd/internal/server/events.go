package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/coder/websocket"

	"halorun/cmd/internal/server/store"
)

// quietTime is the longest time without a message, so that proxies keep the connection, and the
// server notices clients that have gone.
const quietTime = 15 * time.Second

// event tells a client that images have ended, or how much of them is done.
type event struct {
	Images   []imageView    `json:"pictures"` // that have ended since the last event
	Progress []progressView `json:"progress,omitempty"`
	Waiting  int            `json:"waiting"`
	Finished bool           `json:"finished"` // this is the last event
}

// events follows a job until all its images have ended: as server-sent events, or over a WebSocket
// if the client asks for one.
func (s *Server) events(w http.ResponseWriter, r *http.Request) error {
	if _, err := s.job(r); err != nil {
		return err
	}
	release, err := s.admission.admit(clientOf(r.Context()), amount{followers: 1})
	if err != nil {
		return err
	}
	defer release()
	pace := s.Limits.pace(w)
	if strings.EqualFold(r.Header.Get("Upgrade"), "websocket") { // some clients offer h2c everywhere
		return s.webSocket(w, r)
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would hold events back
	s.follow(r.Context(), r.PathValue("job"), func(_ context.Context, message []byte) error {
		pace.writing(0)
		text := ": still there\n\n"
		if message != nil {
			text = fmt.Sprintf("data: %s\n\n", message)
		}
		if _, err := w.Write([]byte(text)); err != nil {
			return err
		}
		return pace.control.Flush()
	})
	return nil
}

func (s *Server) webSocket(w http.ResponseWriter, r *http.Request) error {
	answer := &foreign{ResponseWriter: w}
	c, err := websocket.Accept(answer, r, nil) // it also refuses pages of other sites
	if err != nil {
		return answer.failure()
	}
	defer c.CloseNow()
	ctx := c.CloseRead(r.Context()) // clients send nothing
	s.follow(ctx, r.PathValue("job"), func(ctx context.Context, message []byte) error {
		ctx, cancel := context.WithTimeout(ctx, s.Limits.Patience)
		defer cancel()
		if message == nil {
			return c.Ping(ctx)
		}
		return c.Write(ctx, websocket.MessageText, message)
	})
	_ = c.Close(websocket.StatusNormalClosure, "") // fails only if the client has gone
	return nil
}

// follow sends an event for each change of a job, and nil if there was none for quietTime. The first
// event describes all images that have ended. Each later one takes no longer for a large job.
func (s *Server) follow(ctx context.Context, id string, send func(ctx context.Context, message []byte) error) {
	j, next := s.Store.Follow(id)
	if j == nil {
		return // it was deleted
	}
	e := event{Images: []imageView{}}
	for i := range j.Images {
		if p := &j.Images[i]; p.State == store.Waiting {
			e.Waiting++
		} else {
			e.Images = append(e.Images, s.describeImage(id, i, p))
		}
	}
	progress := newProgress(id)
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	last := time.Time{} // so that the first event is always sent
	for {
		e.Progress, e.Finished = progress.news(e.Images), e.Waiting == 0
		var message []byte
		if last.IsZero() || len(e.Images) > 0 || len(e.Progress) > 0 {
			message, _ = json.Marshal(e) // always succeeds
		}
		if message != nil || time.Since(last) > quietTime {
			last = time.Now()
			if send(ctx, message) != nil || e.Finished {
				return // the client has gone, or knows everything
			}
		}
		e.Images = []imageView{}
		select {
		case <-next.C:
		case <-tick.C:
			progress.look(s.Ranks.Status())
		case <-ctx.Done():
			return
		case <-s.ctx.Done():
			return
		}
		for ; next.Happened(); next = next.Next {
			if next.Next == nil {
				return // it was deleted
			}
			if next.Before == next.Image.State {
				continue // only its link has changed
			}
			if next.Before == store.Waiting {
				e.Waiting--
			}
			e.Images = append(e.Images, s.describeImage(id, next.Number, &next.Image))
		}
	}
}
