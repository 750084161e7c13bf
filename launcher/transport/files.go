package transport

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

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

// Files brings the files of a job to its hosts. The launcher sends them to one host, unless one has them.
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
	return &Files{setup: s, set: set, sources: newSources(0)}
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
	h.progressed = f.progress(h, "received", "the job's files", stock.Lacks)

	t := f.sources.newTransfer(jobFiles, true)
	for done := stock.Complete; !done && err == nil; {
		done, err = f.fetch(ctx, h, t, &d)
	}
	if err == nil && !head {
		f.sources.add(jobFiles, h)
	}
	t.end(true) // no source is to blame for an error
	return d, err
}

// Unpack returns when a host that has all files has unpacked their Python environment, if there is
// one.
func (f *Files) Unpack(ctx context.Context, h *Holder) error {
	if f.set.Environment == nil {
		return nil
	}
	h.progressed = f.progress(h, "unpacked", "the Python environment", f.set.Environment[0].Size)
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

// fetch lets a host try one source. If that fails, it returns neither done nor an error.
func (f *Files) fetch(ctx context.Context, h *Holder, t *transfer, d *Delivered) (done bool, err error) {
	source, err := t.next(ctx, f.setup)
	if err != nil {
		return false, err
	}
	var stock *control.Stock
	from := ""
	if source == nil {
		stock, err = f.send(ctx, h)
	} else {
		from = source.host
		stock, err = h.ask(ctx, &control.Fetch{Address: source.address.String(), Token: source.token})
	}
	if err != nil {
		return false, err
	}
	if stock.Received > 0 {
		d.Bytes, d.From = d.Bytes+stock.Received, from
	}
	if !stock.Complete && (stock.Final || source == nil) {
		return false, stock.Error.Err()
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
