package transport

import (
	"context"
	"crypto/rand"
	"errors"
	"net/netip"
	"sync"
	"time"

	"halorun/internal/notice"
	"halorun/launcher/control"
)

// ErrLost says that the stream of a Holder has ended.
var ErrLost = errors.New("the connection has ended")

// Holder is an agent that gets files, and passes them and its program on. The reader
// of its stream calls Take and Close.
type Holder struct {
	name    string
	agent   *Agent
	link    *control.Link
	stock   chan *control.Stock
	sharing sync.Map // by token: a channel for the answer to Share
	alive   context.Context
	lose    context.CancelCauseFunc

	progressed func(bytes int64) // of the present request; may be nil
}

func newHolder(name string, a *Agent) *Holder {
	h := &Holder{
		name: name, agent: a, link: control.NewLink(control.FilesMember, a.Conn.Send),
		stock: make(chan *control.Stock, 2),
	}
	h.alive, h.lose = context.WithCancelCause(context.Background())
	return h
}

// Take reports whether a message of the agent is about files, and then handles it. It never blocks.
func (h *Holder) Take(m control.Message) bool {
	switch m := m.(type) {
	case *control.Stock:
		if !m.Busy || len(h.stock) == 0 { // which leaves room for the answer
			offer(h.stock, m)
		}
	case *control.Sharing:
		if answer, ok := h.sharing.Load(m.Token); ok {
			offer(answer.(chan *control.Sharing), m)
		}
	case *control.Data, *control.Credit:
		if *control.MemberOf(m) != control.FilesMember {
			return false
		}
		if h.link.Deliver(m) != nil {
			h.agent.Conn.Close() // it has broken the rules of a link
		}
	default:
		return false
	}
	return true
}

// offer drops a message that nobody has asked for.
func offer[T any](to chan T, m T) {
	select {
	case to <- m:
	default:
	}
}

// Close says that the agent's stream has ended.
func (h *Holder) Close() { h.lose(ErrLost) }

func (h *Holder) isLost() bool { return h.alive.Err() != nil }

// ask sends a message that the agent answers with Stock, and waits while it makes progress.
func (h *Holder) ask(ctx context.Context, m control.Message) (*control.Stock, error) {
	if err := h.agent.Conn.Send(m); errors.Is(err, control.ErrTooLarge) {
		return nil, notice.Errorf("the paths of option send are too many and too long; name fewer")
	}
	stalled := time.NewTimer(stallTime)
	defer stalled.Stop()
	for progress := int64(0); ; {
		select {
		case s := <-h.stock:
			if !s.Busy {
				return s, nil
			}
			if s.Progress != progress {
				progress = s.Progress
				stalled.Reset(stallTime)
				if h.progressed != nil {
					h.progressed(progress)
				}
			}
		case <-stalled.C:
			return nil, notice.Errorf("the files of option send or option python-env have made no progress for %v; check its disk, and that of this machine", stallTime)
		case <-h.alive.Done():
			return nil, ErrLost
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// port is where a Holder waits for one host.
type port struct {
	host    string
	address netip.AddrPort
	token   string
	close   func()
}

// listen makes the agent share the content of a transfer. It returns nil if the agent cannot.
func (h *Holder) listen(ctx context.Context, s *Setup, content string) *port {
	share := &control.Share{Files: content == jobFiles, Token: rand.Text(), Ports: s.Ports, Interface: s.Interface}
	answer := make(chan *control.Sharing, 1)
	h.sharing.Store(share.Token, answer)
	defer h.sharing.Delete(share.Token)

	// After an error, the agent's stream ends.
	p := &port{host: h.name, token: share.Token}
	p.close = func() { go h.agent.Conn.Send(&control.Share{Token: p.token, End: true}) }
	go h.agent.Conn.Send(share)
	select {
	case sharing := <-answer:
		p.address, _ = netip.ParseAddrPort(sharing.Address)
	case <-h.alive.Done():
	case <-ctx.Done():
	}

	// A zone could be any text, and the address goes to a shell.
	if !p.address.IsValid() || p.address.Addr().Zone() != "" {
		return nil
	}
	return p
}
