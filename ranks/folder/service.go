package folder

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/internal/backlog"
)

// service is the Dispatcher's work for one member.
type service struct {
	*Dispatcher
	ctx     context.Context // ends with the link
	member  uint32
	link    Link
	traffic traffic
	files   map[int]*servedFiles // of images whose outputs are being received, by number

	// Guarded by Dispatcher.mu:
	threads   int // how many ask for images
	place     place
	account   account
	has       map[int]*ticket   // images that the member has, by number
	perThread map[int]int       // how many images each thread has
	freed     map[int]time.Time // when each thread has finished its last image
	isolated  bool              // it has a suspect, and gets no other image meanwhile
	holds     bool              // it may have tiles of a large image
	lags      bool              // an image was recalled from it
	drained   bool              // it has got orderLeave

	asked     bool // for an image
	succeeded int  // the number of its images that are done
	inRow     int  // of those, since its latest failure that was retried

	outbox  *backlog.Backlog[order]
	sending sync.WaitGroup
	// committing has the batches of small outputs. Its limit makes the member wait for a slow disk.
	committing errgroup.Group
}

// tickets returns the member's images in their order.
func (s *service) tickets() []*ticket {
	return slices.SortedFunc(maps.Values(s.has), func(a, b *ticket) int { return a.N - b.N })
}

// ticket returns an image that the member has, or nil.
func (s *service) ticket(n int) *ticket {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.has[n]
}

// post sends an order without waiting for the member.
func (s *service) post(o order) { s.outbox.Put(o) }

// sendOrders sends orders one after the other until the outbox is closed or the link ends.
func (s *service) sendOrders() {
	for o, ok := s.outbox.Take(); ok; o, ok = s.outbox.Take() {
		if send(s.ctx, s.link, o) != nil {
			return // run learns why the link has ended
		}
	}
}

// run answers the member until its link ends. The error says why.
func (s *service) run() error {
	if err := s.prepare(); err != nil {
		s.post(order{Kind: orderFail, Reason: err.Error()})
		s.Fail(err)
	} else {
		s.post(order{Kind: orderWelcome, Key: s.key, Mark: &s.mark})
	}
	for {
		b, err := s.link.Recv(s.ctx)
		if err != nil {
			return err
		}
		if isRows(b) {
			s.keepRows(b)
			continue
		}
		var r report
		image, inner, err := parse(b, &r)
		if err == nil && inner != nil {
			err = s.serve(image, inner)
		} else if err == nil {
			err = s.handle(&r, b)
		}
		if err != nil {
			// Only a broken program sends this. Its images wait until the launcher ends it.
			s.post(order{Kind: orderFail, Reason: err.Error()})
		}
	}
}

func (s *service) handle(r *report, message []byte) error {
	switch r.Kind {
	case askCheck:
		s.sending.Go(func() { s.check(r) })
		return nil
	case tellPut:
		o := s.servedFilesOf(r.Record.N)
		delete(s.files, r.Record.N)
		s.sending.Go(func() { o.commit(r.Record) })
		return nil
	case tellEnd:
		_, outputs, _ := bytes.Cut(message, beforeOutputs)
		return s.takeEnds(r.Ends, r.Sizes, outputs)
	case tellPart:
		s.progress(r.N, r.Part, r.Pixels)
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r.Kind {
	case tellReady:
		s.threads, s.account = r.Threads, account{isHead: r.Head, ready: time.Now()}
		s.services[s.member] = s
		if s.failure != nil {
			s.post(order{Kind: orderFail, Reason: s.failure.Error()})
		}
		if s.ended {
			s.post(order{Kind: orderEnd})
		}
		for n := range s.pings {
			s.post(order{Kind: orderPing, N: n})
		}
	case tellPong:
		if p := s.pings[r.N]; p != nil {
			close(p.answered)
			delete(s.pings, r.N)
		}
	case tellEpoch:
		s.place = *r.Epoch
		s.recordHost(s.place)
	case askNext:
		s.account.effort, s.asked = r.Effort, true
		s.enqueue(&request{s, r.Thread, r.BatchSize})
	case tellLarge:
		if t := s.has[r.Large.Entry.N]; t != nil {
			s.release(t)
			t.job, r.Large.Entry.Store = r.Large, t.Store
			s.requeue(t)
		}
	case tellReturn:
		if t := s.has[r.N]; t != nil {
			s.release(t)
			s.requeue(t)
		}
	case tellHandedOver:
		s.holds = false
	case tellVerdict:
		if s.largeRun != nil {
			s.largeRun.handleVerdict(s, r.Verdict)
		}
	default:
		return fmt.Errorf("unknown report %q", r.Kind)
	}
	s.deal()
	return nil
}

// takeEnds commits the outputs that have come with records, and finishes their images.
func (s *service) takeEnds(ends []*Record, sizes []int, outputs []byte) error {
	var committed, small []*Record
	for i, r := range ends {
		if i >= len(sizes) || sizes[i] < 0 || sizes[i] > len(outputs) {
			return errors.New("invalid message: a record without its output")
		}
		if sizes[i] == 0 {
			committed = append(committed, r)
			continue
		}
		r.output, outputs = bytes.Clone(outputs[:sizes[i]]), outputs[sizes[i]:]
		small = append(small, r)
	}

	s.finish(committed...)
	if len(small) > 0 {
		s.committing.Go(func() error {
			s.commitSmall(small)
			return nil
		})
	}
	return nil
}

// finish handles the records of images that the member had.
func (s *service) finish(ends ...*Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range ends {
		if t := s.has[r.N]; t != nil {
			s.release(t)
			if t.isRecalled() && r.State == Failed {
				s.requeue(t)
			} else if !s.retryElsewhere(t, r) {
				s.conclude(t, r)
			}
		}
	}
	s.deal()
}
