package folder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"halorun/internal/backlog"
	"halorun/internal/files"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/ranks/sink"
)

// service is the Dispatcher's work for one member.
type service struct {
	*Dispatcher
	ctx    context.Context // ends with the link
	member uint32
	link   Link
	files  map[int]*incoming // outputs that are being received, by lane

	// Guarded by Dispatcher.mu:
	lanes   int // how many ask for pictures
	place   place
	account account
	has     map[int]*ticket   // pictures that the member has, by number
	perLane map[int]int       // how many pictures each lane has
	freed   map[int]time.Time // when each lane has finished its last picture
	alone   bool              // it has a suspect, and gets no other picture meanwhile
	holds   bool              // it may have tiles of a large picture
	drained bool              // it has got orderLeave

	asked     bool // for a picture
	succeeded int  // the number of its pictures that are done
	inRow     int  // of those, since its latest failure that was retried

	outbox  *backlog.Backlog[order]
	sending sync.WaitGroup
}

// tickets returns the member's pictures in their order.
func (s *service) tickets() []*ticket {
	return slices.SortedFunc(maps.Values(s.has), func(a, b *ticket) int { return a.N - b.N })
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
		lane, piece, err := parse(b, &r)
		if err == nil && piece != nil {
			err = s.receive(lane, piece)
		} else if err == nil {
			err = s.handle(&r)
		}
		if err != nil {
			// Only a broken program sends this. Its pictures wait until the launcher ends it.
			s.post(order{Kind: orderFail, Reason: err.Error()})
		}
	}
}

func (s *service) handle(r *report) error {
	switch r.Kind {
	case askProof:
		s.sending.Go(func() {
			o := order{Kind: orderAnswer, Lane: r.Lane}
			for _, path := range r.Inputs {
				o.Proofs = append(o.Proofs, s.identify(path))
			}
			s.post(o)
		})
		return nil
	case askBytes:
		s.sending.Go(func() { s.sendBytes(r.Lane, r.Entry, r.Entry.In) })
		return nil
	case askPage:
		s.sending.Go(func() { s.post(order{Kind: orderAnswer, Lane: r.Lane, Page: s.page(r)}) })
		return nil
	case askLinks:
		s.sending.Go(func() { s.sendLinks(r) })
		return nil
	case askCodec:
		s.sending.Go(func() { s.sendCodec(r) })
		return nil
	case tellPut:
		return s.beginFile(r.Lane, r.Record)
	case tellEnd:
		s.finish(r.Ends...)
		return nil
	case tellPart:
		s.progress(r.N, r.Part, r.Pixels)
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r.Kind {
	case tellReady:
		s.lanes, s.account = r.Lanes, account{isHead: r.Head, ready: time.Now()}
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
		s.seat(s.place)
	case askNext:
		s.account.effort, s.asked = r.Effort, true
		s.enqueue(&request{s, r.Lane, r.BatchSize})
	case tellLarge:
		if t := s.has[r.Large.Entry.N]; t != nil {
			s.release(t)
			t.job, r.Large.Entry.Store = r.Large, t.Store
			s.again(t)
		}
	case tellReturn:
		if t := s.has[r.N]; t != nil {
			s.release(t)
			s.again(t)
		}
	case tellHanded:
		s.holds = false
	case tellVerdict:
		if s.together != nil {
			s.together.hear(s, r.Verdict)
		}
	default:
		return fmt.Errorf("unknown report %q", r.Kind)
	}
	s.deal()
	return nil
}

// finish handles the records of pictures that the member had.
func (s *service) finish(ends ...*Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range ends {
		if t := s.has[r.N]; t != nil {
			s.release(t)
			if !s.retryElsewhere(t, r) {
				s.conclude(t, r)
			}
		}
	}
	s.deal()
}

// identify returns the identity of an input, or nil if it cannot be read.
func (s *service) identify(path string) *storage.Identity {
	f, err := local.Open(s.ctx, path)
	if err != nil {
		return nil
	}
	defer f.Close()
	id, err := storage.Identify(f, s.key)
	if err != nil {
		return nil
	}
	return &id
}

// sendBytes sends the bytes of an input, or of a file that it needs, and then an announcement or the
// error.
func (s *service) sendBytes(lane int, e *Entry, path string) {
	answer := func(a announcement) { s.post(order{Kind: orderAnswer, Lane: lane, File: a}) }
	failure := func(err error) announcement {
		return announcement{Error: reason(&raster.InputError{Err: err}), Kind: failed(e, err).Kind, Transient: isTransient(err)}
	}
	f, st, err := files.OpenRegular(path, os.O_RDONLY)
	if err != nil {
		answer(failure(err))
		return
	}
	defer f.Close()
	if err := sendFile(s.ctx, s.link, lane, f, st.Size()); err != nil {
		answer(failure(err))
		return
	}
	answer(announcement{Size: st.Size()})
}

var pieces = sync.Pool{New: func() any { return new([pieceHead + pieceBytes]byte) }}

// sendFile sends the first size bytes of a file in pieces.
func sendFile(ctx context.Context, to Link, lane int, f io.ReaderAt, size int64) error {
	buffer := pieces.Get().(*[pieceHead + pieceBytes]byte)
	defer pieces.Put(buffer)
	b := appendPiece(buffer[:0], lane)
	for at := int64(0); at < size; at += pieceBytes {
		b = b[:pieceHead+min(pieceBytes, size-at)]
		if _, err := f.ReadAt(b[pieceHead:], at); errors.Is(err, io.EOF) {
			return errChanged
		} else if err != nil {
			return err
		}
		if err := to.Send(ctx, b); err != nil {
			return err
		}
	}
	return nil
}

// incoming is an output that a member sends because it cannot write the output folder.
type incoming struct {
	record *Record
	out    *pending
	parcel *parcel // takes the pieces of an output of many files; otherwise nil
	at     int64
	err    error // of the disk
}

// abort removes the output, unless it is committed.
func (f *incoming) abort() {
	f.out.abort()
	if f.parcel != nil {
		f.parcel.Close()
	}
}

// beginFile prepares to receive an output.
func (s *service) beginFile(lane int, r *Record) error {
	if s.files[lane] != nil {
		return fmt.Errorf("lane %d sends two outputs at a time", lane)
	}
	f := &incoming{record: r}
	e := &Entry{N: r.N, Out: r.Out}
	s.mu.Lock()
	if t := s.has[r.N]; t != nil {
		e = t.Entry
	}
	s.mu.Unlock()
	if f.out, f.err = s.store.create(e, ""); f.err == nil && f.out.format != "" {
		f.parcel, f.err = newParcel()
	}
	s.files[lane] = f
	return s.receive(lane, nil)
}

// receive writes a piece of an output. After the last one it commits and records the output.
func (s *service) receive(lane int, piece []byte) error {
	f := s.files[lane]
	if f == nil {
		return fmt.Errorf("lane %d sends a piece of no output", lane)
	}
	if f.err == nil && f.parcel != nil {
		f.err = f.parcel.WriteAt(s.store.ctx, f.at, piece)
	} else if f.err == nil {
		f.err = f.out.file.WriteAt(s.store.ctx, f.at, piece)
	}
	f.at += int64(len(piece))
	if f.at < f.record.Bytes {
		return nil
	}
	delete(s.files, lane)
	s.sending.Go(func() { s.commit(f) })
	return nil
}

// commit gives an output its name and records it, or why it cannot be written.
func (s *service) commit(f *incoming) {
	defer f.abort()
	r := f.record
	if f.err == nil && f.parcel != nil {
		f.err = f.parcel.unpack(s.store.ctx, r.Bytes, f.out.file)
	}
	if f.err == nil {
		f.err = retry(s.ctx, func() error { return f.out.commit(r) })
	}
	if f.err == nil {
		s.finish(r)
		return
	}
	err := &sink.Error{Name: r.Out, Err: f.err}
	if fatal := s.job.fatal(err); fatal != nil {
		s.Fail(fatal)
		return
	}
	end := failed(&Entry{N: r.N, In: r.In, Page: r.Page, Out: r.Out, Size: r.Size, ModTime: r.ModTime, Tag: r.Tag}, err)
	end.Sample, end.Rank = r.Sample, r.Rank
	s.finish(end)
}
