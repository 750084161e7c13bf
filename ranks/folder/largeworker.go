package folder

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"halorun/comm"
	"halorun/internal/backlog"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/ranks"
	"halorun/ranks/sink"
)

// newLargeJob returns the job in which all members compute a large image.
func (m *Member) newLargeJob(w *work) (*largeJob, error) {
	j, out, size := m.job, w.image.Output, m.epochs.get().Size
	q := w.request
	q.Read = j.Reading(w.Entry)
	q.Read.Parallel = j.Memory == 0 // FitMemory below knows only the stream
	q.Ops = w.image.Ops
	if w.image.Stack == nil {
		q.Results = nil // its operations have them
	}

	l := &largeJob{Entry: w.Entry, Record: w.record(Done), Most: out.Most(), Type: out.MediaType()}
	l.Record.Rank = m.rank()
	if w.image.JoinsCompressedPieces() {
		l.Compressor = raster.CompressorRevision
	}
	l.Bytes, _ = out.Size()
	l.Job = ranks.Job{
		Recipe: q.Recipe, Findings: q.Findings, Resources: j.Resources, Options: j.Options, Caller: j.caller(w),
		Input:  ranks.File{Path: w.In, Links: w.Links, With: w.With},
		Output: ranks.File{Name: w.Out, Path: j.Output}, // FitMemory needs to know its store; the draft replaces Path
		Table:  j.tableFile(), Outlines: j.Outlines,
	}
	l.Job.Fsync = j.durable()

	if j.Memory == 0 { // the limit for the garbage collector
		l.Job.Memory = max(j.ImageMemory+ranks.ProgramBytes, l.Job.MinMemory(w.image, size))
	}
	p := l.Job.LeanIfTight(w.image, size)
	if err := l.Job.FitMemory(p, size); err != nil {
		return nil, notice.NoMemory.Wrap(err)
	}
	return l, nil
}

// largePart is a member's part of the current large image. It lasts across epochs.
type largePart struct {
	*ranks.Rank
	turns   ranks.EpochRunner
	ctx     context.Context // ends with the image
	cancel  context.CancelFunc
	prefix  string   // of its segments in the ledger
	table   *os.File // on the head, which may have filled it in an earlier epoch
	tableAt platform.Alias
}

// largeWorker carries out a member's orders about large images, in sequence, on a goroutine of its
// own. The methods enter and end only queue their work, so that the member keeps receiving orders
// about small images.
type largeWorker struct {
	*Member
	ctx     context.Context
	cancel  context.CancelFunc
	steps   *backlog.Backlog[func()]
	present *largePart // nil between images
}

func (m *Member) newLargeWorker(ctx context.Context) *largeWorker {
	s := &largeWorker{Member: m, steps: backlog.New[func()]()}
	s.ctx, s.cancel = context.WithCancel(ctx)
	go func() {
		for step, ok := s.steps.Take(); ok; step, ok = s.steps.Take() {
			step()
		}
	}()
	return s
}

// enter begins an image, or continues it in another epoch.
func (s *largeWorker) enter(l *largeJob) {
	if s.present == nil {
		s.present = &largePart{Rank: ranks.New(time.Now(), s.probe), prefix: l.Job.Checkpoint.Prefix}
		s.present.ctx, s.present.cancel = context.WithCancel(s.ctx)
	}
	p := s.present
	s.steps.Put(func() { s.turn(p, l) })
}

// turn starts the work in an epoch, which ends with one verdict. All members must connect, even if the
// image is over by then.
func (s *largeWorker) turn(p *largePart, l *largeJob) {
	s.meter.setShare(p.Rank)
	tell := func(r report) { _ = send(s.ctx, s.link, &r) } // an error means that the link has ended
	epoch := s.epochs.get()
	if epoch.Number != l.Epoch {
		tell(report{Kind: tellVerdict, Verdict: &verdict{N: l.Entry.N, Epoch: l.Epoch}})
		return
	}
	e := epoch.Epoch
	e.Drained = func() { tell(report{Kind: tellHandedOver}) }
	e.Stuck = func(lost *comm.RankError) {
		select {
		case <-p.ctx.Done():
		case <-e.Latest.Done():
		case <-time.After(linkErrorDelay):
			epoch.Stuck(lost)
		}
	}
	conclude := func(table *Rows, err error) {
		fault := hostFault(err)
		if !s.here && ranks.IsDiskFault(err) && e.Context.Err() == nil { // otherwise it tells of a lost host
			fault = err
		}
		if fault != nil {
			s.group.Go(func() error { return fault })
			return
		}
		if errors.As(err, new(*scratch.Error)) {
			err = fmt.Errorf("host %s: %w", epoch.Host, err)
		}
		v := verdict{Done: err == nil, Table: table}
		if err != nil && p.ctx.Err() == nil && !e.Recovers(err) {
			v = s.job.verdict(l.Entry, err)
		}
		result := p.Result()
		v.N, v.Epoch, v.Seams = l.Entry.N, l.Epoch, result.Seams
		v.Left, v.Damage, v.Findings, v.Notices = result.Left, result.Damage, result.Findings, result.Notices
		tell(report{Kind: tellVerdict, Verdict: &v})
	}
	joining, joined := mergeContexts(e.Latest, s.ctx)
	defer joined()
	entered := e
	entered.Latest = joining
	if err := p.turns.Enter(entered, l.Job, func(ctx context.Context, w *comm.World, job ranks.Job) {
		ctx, cancel := mergeContexts(ctx, p.ctx)
		defer cancel()
		table, err := s.withTable(p, job, epoch, func(job ranks.Job) error {
			return l.Entry.limit(ctx, 0, func(ctx context.Context) error { return s.run(ctx, p, l, w, e.Key, job) })
		})
		if err != nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		conclude(table, err)
	}); err != nil {
		conclude(nil, err)
	}
}

// linkErrorDelay is how long a member waits before it reports a broken connection. The image may
// have failed on the other rank. That rank is then healthy and must stay.
const linkErrorDelay = 5 * time.Second

// mergeContexts returns a context that ends with a or b.
func mergeContexts(a, b context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(a)
	stop := context.AfterFunc(b, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// run computes this member's part with the threads and the memory that small images leave.
func (s *largeWorker) run(ctx context.Context, p *largePart, l *largeJob, w *comm.World, key []byte, job ranks.Job) error {
	if l.Share {
		job.Threads = max(1, job.Threads-1)
		half := s.job.ImageMemory / 2
		if err := s.memory.Acquire(ctx, half); err != nil {
			return context.Cause(ctx)
		}
		defer s.memory.Release(half)
	}
	job.Checkpoint.Dir = s.job.Checkpoint.Dir // on this host
	job.Use(s.job.Store)
	job.Caller.Workers = s.job.Workers
	s.atImage(l.Entry)
	defer s.follow(ctx, l.Entry, p.Rank)()
	return p.Run(ctx, w, key, job)
}

// end ends the work on the present image. Its ledger stays unless the image is over.
func (s *largeWorker) end(over bool) {
	p := s.present
	s.present = nil
	if p == nil {
		return
	}
	p.cancel()
	s.steps.Put(func() {
		p.turns.End()
		s.meter.setShare(nil)
		_ = s.epochs.get().Joined() // see Member.Enter; an error means that the agent is gone
		if p.table != nil {
			p.tableAt.Close()
			p.table.Close()
		}
		p.Close()
		if over {
			s.job.removeLedger(p.prefix)
			if e := s.epochs.get(); e.Rank == e.Head {
				s.job.Checkpoint.RemoveMirrored(s.ctx, p.prefix)
			}
		}
	})
}

// close ends all work and waits for it.
func (s *largeWorker) close() {
	s.cancel()
	s.end(false)
	done := make(chan struct{})
	s.steps.Put(func() { close(done) })
	<-done
	s.steps.Close()
	select {
	case <-s.ended:
		s.job.removeLedger(ledgerPrefix) // of images that have changed since an earlier attempt
	default:
	}
}

// setShare makes r, which may be nil, the work on the present large image.
func (m *counters) setShare(r *ranks.Rank) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.share != r {
		m.addShare(&m.large)
		m.share = r
		m.worked()
	}
}

// shared returns the result of the present large image so far, or nil.
func (m *counters) shared() *ranks.Result {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.share == nil {
		return nil
	}
	return m.share.Result()
}

// verdict returns what the Dispatcher needs to know about the failure of a large image.
func (j *Job) verdict(e *Entry, err error) verdict {
	if errors.Is(err, ranks.ErrInputChanged) && e.With == nil { // otherwise err may name a partner
		err = errChanged // a later attempt begins again
	} else if errors.As(err, new(*sink.Error)) && !errors.As(err, new(*StoreError)) {
		err = j.outputFailure(err)
	}
	return verdict{Failed: failed(e, err), Fatal: j.fatal(err) != nil}
}
