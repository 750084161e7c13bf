package transport

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/notice"
	"halorun/internal/readable"
	"halorun/launcher/control"
	"halorun/launcher/sent"
)

const (
	// stallTime is how long a host may make no progress with its files.
	stallTime = time.Minute
	// noticeBytes is how much a host must lack for the user to be told why the job starts late.
	noticeBytes = 256 << 20
	// progressEvery is the shortest time between two notices about the progress of any hosts.
	progressEvery = 10 * time.Second
)

// ErrLost says that the stream of a Holder has ended.
var ErrLost = errors.New("the connection has ended")

// Holder is an agent that gets files, and passes them on. The reader of its stream calls Take and Close.
type Holder struct {
	name    string
	agent   *Agent
	link    *control.Link
	stock   chan *control.Stock
	sharing chan *control.Sharing
	alive   context.Context
	lose    context.CancelCauseFunc

	progressed func(bytes int64) // of the present request; may be nil
}

func NewHolder(name string, a *Agent) *Holder {
	h := &Holder{
		name: name, agent: a, link: control.NewLink(control.FilesMember, a.Conn.Send),
		stock: make(chan *control.Stock, 2), sharing: make(chan *control.Sharing, 1),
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
		offer(h.sharing, m)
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

// Files brings the files of a job to its hosts. The launcher sends them to one host, unless one has them. Each host
// that has them serves one other at a time, so that their number doubles in the time of one copy.
type Files struct {
	setup   *Setup
	set     *sent.Set
	sources *sources
	told    sync.Once
	toldAt  atomic.Int64 // of the latest notice of progress, in Unix nanoseconds
	turns   sync.Map     // by control.Machine.ID: a channel that holds a value while one of its agents gets the files
}

// Files returns the Files of a job.
func (s *Setup) Files(set *sent.Set) *Files {
	return &Files{setup: s, set: set, sources: newSources(0, 1)}
}

// Delivered says what a host has received.
type Delivered struct {
	Bytes int64
	From  string // the host that has sent the last of them; "" is the launcher
}

// Deliver returns when a host has all files. head says that it is this machine.
func (f *Files) Deliver(ctx context.Context, h *Holder, head bool) (d Delivered, err error) {
	// The tasks of an engine on one node have a cache in common.
	entry, _ := f.turns.LoadOrStore(h.agent.Machine.ID, make(chan struct{}, 1))
	turn := entry.(chan struct{})
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
		return d, context.Cause(ctx)
	}
	stock, err := h.ask(ctx, &control.Files{Set: *f.set, Head: head})
	if err != nil {
		return d, err
	}
	if stock.Error != "" {
		return d, stock.Error.Err()
	}
	if stock.Notice != "" {
		f.setup.Notice(fmt.Sprintf("host %s: %s", h.name, stock.Notice))
	}
	if stock.Lacks >= noticeBytes {
		f.told.Do(func() {
			f.setup.Notice(fmt.Sprintf("sending %s to host %s, and to all others that lack these files", readable.Bytes(float64(stock.Lacks)), h.name))
		})
	}
	if stock.Complete && !head {
		f.sources.add(&source{holder: h})
	}
	h.progressed = f.progress(h, "received", "the job's files", stock.Lacks)
	for done := stock.Complete; !done && err == nil; {
		done, err = f.transfer(ctx, h, &d)
	}
	return d, err
}

// Unpack returns when a host that has all files has unpacked their Python environment, if there is
// one.
func (f *Files) Unpack(ctx context.Context, h *Holder) error {
	if f.set.Environment == nil {
		return nil
	}
	h.progressed = f.progress(h, "unpacked", "the Python environment", f.set.Environment.Size)
	stock, err := h.ask(ctx, new(control.Unpack))
	if err == nil && stock.Error != "" {
		err = stock.Error.Err()
	}
	return err
}

// progress returns a Holder.progressed that tells the user of long work.
func (f *Files) progress(h *Holder, verb, what string, total int64) func(int64) {
	began := time.Now()
	return func(bytes int64) {
		last, now := f.toldAt.Load(), time.Now()
		due := now.Sub(began) > progressEvery/2 && now.Sub(time.Unix(0, last)) > progressEvery
		if due && total >= noticeBytes/8 && f.toldAt.CompareAndSwap(last, now.UnixNano()) {
			f.setup.Notice(fmt.Sprintf("host %s has %s %d %% of %s", h.name, verb, min(99, 100*bytes/total), what))
		}
	}
}

// transfer lets a host fetch from one source. If that fails, it returns neither done nor an error.
func (f *Files) transfer(ctx context.Context, h *Holder, d *Delivered) (done bool, err error) {
	t, err := f.sources.begin(ctx, "", true)
	if err != nil {
		return false, err
	}
	var added *source
	defer func() { f.sources.end(t, added, false) }()
	var stock *control.Stock
	from := ""
	if t.from == nil {
		stock, err = f.send(ctx, h)
	} else {
		from = t.from.holder.name
		stock, err = f.refer(ctx, h, t.from.holder)
	}
	if err != nil {
		return false, err
	}
	if stock.Received > 0 {
		d.Bytes, d.From = d.Bytes+stock.Received, from
	}
	switch {
	case stock.Complete:
		added = &source{holder: h}
	case stock.Final || t.from == nil:
		return false, stock.Error.Err()
	default:
		f.sources.fallBack(t)
	}
	return stock.Complete, nil
}

// send sends the files through the agent's own stream.
func (f *Files) send(ctx context.Context, h *Holder) (*control.Stock, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() {
		err := f.set.Serve(&control.Stream{Link: h.link, Context: ctx})
		if errors.As(err, new(*sent.ReadError)) {
			stop(err)
		}
	}()
	return h.ask(ctx, new(control.Fetch))
}

// refer makes one host listen, and the other fetch from it.
func (f *Files) refer(ctx context.Context, h, from *Holder) (*control.Stock, error) {
	for len(from.sharing) > 0 {
		<-from.sharing // for a host that has been given up
	}
	share := &control.Share{Files: true, Token: rand.Text(), Ports: f.setup.Ports, Interface: f.setup.Interface, Time: int64(shareTime)}
	_ = from.agent.Conn.Send(share) // after an error, its stream ends
	select {
	case sharing := <-from.sharing:
		if sharing.Address != "" {
			return h.ask(ctx, &control.Fetch{Address: sharing.Address, Token: share.Token})
		}
	case <-from.alive.Done():
	case <-time.After(f.setup.Timeout):
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	return new(control.Stock), nil
}
