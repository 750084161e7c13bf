// Package orders lets a user's commands find running jobs and servers, change their hosts, and stop them.
// They speak HTTP over a socket in the private folder of package sockets.
package orders

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"time"

	"halorun/hostfiles"
	"halorun/launcher"
	"halorun/launcher/observe"
	"halorun/launcher/roster"
	"halorun/launcher/signals"
	"halorun/launcher/sockets"
)

// About describes a running job or server.
type About struct {
	observe.Job
	PID     int    `json:"pid"`
	DataDir string `json:"data_dir"` // of a server; "" for a job

	StandbyOf *observe.Head `json:"standby_of,omitempty"` // nil unless it waits as a standby
}

// Order asks for hosts to be added or removed.
type Order struct {
	Hosts  []hostfiles.Host `json:"hosts"`
	Remove bool             `json:"remove"`
}

// Reason is the kind of a Refusal.
type Reason string

const (
	Mistake    Reason = "mistake"     // the order does not suit the job's hosts
	WrongTime  Reason = "wrong time"  // the job has ended, or the host is still changing
	HostFailed Reason = "host failed" // the host or its ranks could not be started
)

// Refusal says why an order was not carried out for all of its hosts.
type Refusal struct {
	Reason Reason `json:"reason"`
	Text   string `json:"text"`
}

func (r *Refusal) Error() string { return r.Text }

// carryOut returns nil once all hosts work or have left.
func (o Order) carryOut(ctx context.Context, fleet *launcher.Fleet) *Refusal {
	if fleet == nil {
		return &Refusal{WrongTime, "it is a standby, and has no hosts yet"}
	}
	change := fleet.Add
	if o.Remove {
		change = fleet.Remove
	}
	err := change(ctx, o.Hosts...)
	switch is := func(target error) bool { return errors.Is(err, target) }; {
	case err == nil:
		return nil
	case is(roster.ErrEnded), is(roster.ErrChanging):
		return &Refusal{WrongTime, err.Error()}
	case is(roster.ErrWorking), o.Remove:
		return &Refusal{Mistake, err.Error()}
	}
	return &Refusal{HostFailed, err.Error()}
}

// lastAnswersTime limits how long open orders delay the end of a job.
const lastAnswersTime = 500 * time.Millisecond

// Serve takes orders for a fleet. Call stop after the fleet is closed, so that open orders get their
// answers.
func Serve(fleet *launcher.Fleet, about func() About) (stop func(), err error) {
	// The name has both IDs, because a suspended job cannot be asked for them.
	first := about()
	l, path, err := sockets.Orders.Listen(first.ID + "." + first.Run)
	if err != nil {
		return nil, err
	}
	routes := http.NewServeMux()
	routes.HandleFunc("POST /about", func(w http.ResponseWriter, _ *http.Request) {
		a := about()
		a.PID = os.Getpid()
		_ = json.NewEncoder(w).Encode(a) // fails if the command has ended
	})
	routes.HandleFunc("POST /order", func(w http.ResponseWriter, r *http.Request) {
		var o Order
		if err := json.NewDecoder(r.Body).Decode(&o); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		_ = json.NewEncoder(w).Encode(o.carryOut(context.WithoutCancel(r.Context()), fleet))
	})
	routes.HandleFunc("POST /stop", func(w http.ResponseWriter, _ *http.Request) {
		signals.Interrupt()
		_ = json.NewEncoder(w).Encode(nil)
	})
	server := &http.Server{Handler: routes, ReadHeaderTimeout: time.Minute, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)}
	go server.Serve(l)
	sockets.Orders.Sweep(context.Background())
	return func() {
		os.Remove(path)
		ctx, cancel := context.WithTimeout(context.Background(), lastAnswersTime)
		defer cancel()
		if server.Shutdown(ctx) != nil {
			server.Close()
		}
	}, nil
}
