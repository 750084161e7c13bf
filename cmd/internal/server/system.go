package server

import (
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"halorun/cmd/internal/server/store"
)

// systemView is what clients see of the servers and their ranks.
type systemView struct {
	Hosts   []Host       `json:"hosts"`
	Ranks   []rankView   `json:"ranks"`
	Waiting int          `json:"waiting"` // images of jobs that no rank has begun
	Servers []serverView `json:"servers"` // this one comes first
	Recent  []endedView  `json:"recent"`  // the images that ended last, the latest first
}

type rankView struct {
	Rank   int           `json:"rank"`
	Host   string        `json:"host"`
	State  string        `json:"state"` // ready, busy or lost
	Images []workingView `json:"pictures"`
}

type workingView struct {
	Name    string  `json:"name"` // "", like Client, if the image belongs to another client
	Client  string  `json:"client"`
	Seconds float64 `json:"seconds"`
	Part    float64 `json:"part"` // the fraction that is done, from 0 to 1
}

type serverView struct {
	Host  string    `json:"host"`
	PID   int       `json:"pid"`
	Role  string    `json:"role"` // active or standby
	Since time.Time `json:"since"`
}

type endedView struct {
	Name   string      `json:"name"` // "" if the image belongs to another client
	Client string      `json:"client"`
	State  store.State `json:"state"`
	Time   time.Time   `json:"time"`
	Error  string      `json:"error,omitempty"`
}

// maxRecent limits systemView.Recent.
const maxRecent = 20

// system answers with what the servers and their ranks do.
func (s *Server) system(w http.ResponseWriter, r *http.Request) error {
	client := clientOf(r.Context())
	_, all := s.Store.Usage("")
	host, _ := os.Hostname()
	v := systemView{Ranks: []rankView{}, Servers: []serverView{{host, os.Getpid(), "active", s.began}}, Recent: s.converted.list()}
	v.Hosts = append([]Host{}, s.Ranks.Hosts()...)
	for _, p := range s.Store.Latest(maxRecent) {
		v.Recent = append(v.Recent, endedView{p.Name, p.Client, p.State, p.End.Time, p.End.Error})
	}
	begun := make(map[string]bool) // by imageKey; all ranks may have the same image
	for _, rank := range s.Ranks.Status() {
		one := rankView{rank.Number, rank.Host, "ready", []workingView{}}
		for _, p := range rank.Images {
			one.State = "busy"
			one.Images = append(one.Images, workingView{s.visible(client, p.Client, p.Name), s.visible(client, p.Client, p.Client), time.Since(p.Since).Seconds(), p.Part})
			if p.Job != "" {
				begun[imageKey(p.Job, p.Number)] = true
			}
		}
		if rank.Lost {
			one.State = "lost"
		}
		v.Ranks = append(v.Ranks, one)
	}
	v.Waiting = max(0, all.Waiting-len(begun))
	for _, one := range s.Store.Standbys() {
		v.Servers = append(v.Servers, serverView{one.Host, one.PID, "standby", one.Since})
	}
	slices.SortStableFunc(v.Recent, func(a, b endedView) int { return b.Time.Compare(a.Time) })
	v.Recent = v.Recent[:min(maxRecent, len(v.Recent))]
	for i := range v.Recent {
		p := &v.Recent[i]
		if p.Error != cancelled {
			p.Error = s.visible(client, p.Client, p.Error)
		}
		p.Name, p.Client = s.visible(client, p.Client, p.Name), s.visible(client, p.Client, p.Client)
	}
	return writeJSON(w, http.StatusOK, v)
}

// visible returns a text about an image, or "" if the client may not see it.
func (s *Server) visible(client, owner, text string) string {
	if len(s.Tokens) > 0 && client != owner {
		return ""
	}
	return text
}

// converted holds the latest images that were computed for requests to /v1/convert.
type converted struct {
	mu     sync.Mutex
	latest []endedView
}

// add adds an image that is done, or that has failed with an error.
func (c *converted) add(client, name string, err error) {
	one := endedView{Name: name, Client: client, State: store.Done, Time: time.Now().UTC()}
	if err != nil {
		one.State, one.Error = store.Failed, explain(err).Detail
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.latest) == maxRecent {
		c.latest = slices.Delete(c.latest, 0, 1)
	}
	c.latest = append(c.latest, one)
}

func (c *converted) list() []endedView {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]endedView{}, c.latest...)
}
