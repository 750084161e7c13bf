package job

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/web"
	"halorun/launcher/control"
	"halorun/launcher/jobs"
	"halorun/launcher/roster"
	"halorun/ranks"
)

// takeHead takes the lease of the job's command. Seizing needs a lease that another head has left.
func (s *imageSite) takeHead(take func(jobs.Candidate, context.Context) (*jobs.Head, error)) *jobs.Head {
	s.Helper()
	self := Election{Request: s.withDefaults()}.candidate(s.Context(), func() {})
	head, err := take(self, s.Context())
	for began := time.Now(); errors.Is(err, jobs.ErrRuns) && time.Since(began) < time.Minute; { // End does not wait for a slow disk
		head, err = take(self, s.Context())
	}
	s.must(err)
	s.Cleanup(func() { head.End(jobs.Ending{Over: true}) })
	return head
}

// A process that has lost any one of its leases changes nothing more.
func TestEachLostLeaseEndsOwnership(t *testing.T) {
	s, ctx := newImageSite(t), t.Context()
	former := s.takeHead(jobs.Candidate.Lead)
	if o := (&ownership{head: former, output: former}); o.confirm(ctx) != nil || o.confirmAbort() != nil || o.isReplaced() {
		t.Error("the holder of the leases is not the owner")
	}
	former.End(jobs.Ending{})

	address := s.address("job")
	stopped := make(chan error, 1)
	ofRecord := &ownership{store: s.Store, request: s.withDefaults(), stop: func(cause error) { stopped <- cause }}
	held, err := ofRecord.takeLease(ctx, address, "the job", storage.LockOptions{Initial: []byte("{}")})
	s.must(err)
	next, err := (&ownership{store: s.Store, request: s.withDefaults(), stop: func(error) {}}).takeLease(ctx, address, "the job", storage.LockOptions{AtOnce: true})
	s.must(err)
	defer next.Release()
	if err := saveIn(held)(new(jobs.Job), ""); !errors.Is(err, lease.ErrLost) {
		t.Errorf("saving the description: %v", err)
	}
	select {
	case cause := <-stopped:
		if !isA[*TakenOver](cause) {
			t.Errorf("the job is stopped with %v", cause)
		}
	case <-time.After(time.Minute):
		t.Fatal("the job is not stopped")
	}
	if err := (&ownership{head: former}).lockRecord(ctx, newTestRecord(t, nil)); !errors.Is(err, lease.ErrLost) {
		t.Errorf("taking the record: %v", err)
	}
	if answer := ofRecord.answer(ctx, []byte("{}")); answer != nil {
		t.Errorf("a rank gets the answer %q", answer)
	}

	for name, o := range map[string]*ownership{"head": {head: former}, "OUTPUT": {output: former}, "record": ofRecord} {
		if err := o.confirm(ctx); !errors.Is(err, lease.ErrLost) {
			t.Errorf("%s: %v", name, err)
		}
		if o.confirmAbort() == nil || !o.isReplaced() {
			t.Errorf("%s: aborting: %v, is replaced: %t", name, o.confirmAbort(), o.isReplaced())
		}
		r := newRun(s.withDefaults(), nil)
		r.owner, r.Events = o, func(roster.Event) { t.Errorf("%s: the loss of ranks is reported", name) }
		r.event(roster.Event{})
	}
}

// A head that is replaced commits nothing, and leaves the record and the draft to its successor.
func TestReplacedHeadLeavesItsFiles(t *testing.T) {
	for _, inStore := range []bool{false, true} {
		s := newImageSite(t)
		if inStore {
			s.Checkpoint.Root = s.address("jobs")
		}
		s.role.Head = s.takeHead(jobs.Candidate.Lead)
		report, err := s.attempt(func(ctx context.Context, j *imageJob) error {
			s.must(computeHere(ctx, j))
			s.role.Head.End(jobs.Ending{})
			return nil
		})
		if !errors.Is(err, lease.ErrLost) || report.Resumable || s.read("out.pgm") != "" {
			t.Errorf("in a store: %t; %v, resumable: %t", inStore, err, report.Resumable)
		}

		s.Checkpoint.Resume = true
		if _, err := s.attempt(failHalfDone); !errors.Is(err, lease.ErrLost) {
			t.Errorf("in a store: %t; another attempt: %v", inStore, err)
		}
		if !s.hasJob(report.Job) || len(s.drafts()) != 1 {
			t.Errorf("in a store: %t; listed: %t, drafts: %q", inStore, s.hasJob(report.Job), s.drafts())
		}
	}
}

// A former head that wakes up cannot write to the draft of its successor.
func TestSuccessorHasItsOwnDraft(t *testing.T) {
	lead, seize := jobs.Candidate.Lead, jobs.Candidate.Seize
	otherHead := func(j *jobs.Job) { j.Head = "ab" }
	otherRevision := func(j *jobs.Job) { j.Revisions["checkpoints"]++ }
	for name, c := range map[string]struct {
		take            func(jobs.Candidate, context.Context) (*jobs.Head, error)
		locked, inStore bool
		change          func(*jobs.Job)
		want            error
		takeovers       int
	}{
		"a head that has ended":  {take: lead, want: errHalfDone},
		"a seized lease":         {take: seize, want: errHalfDone, takeovers: 1},
		"a seized lease, stored": {take: seize, inStore: true, want: errHalfDone, takeovers: 1},
		"a lock without a lease": {take: lead, locked: true, want: errHalfDone, takeovers: 1},
		"another command's lock": {take: seize, locked: true, change: otherHead, want: jobs.ErrRuns},
		"a new start":            {take: seize, locked: true, change: otherRevision, want: errHalfDone},
		"a new start of another command": {take: seize, locked: true, want: jobs.ErrRuns, change: func(j *jobs.Job) {
			otherHead(j)
			otherRevision(j)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newImageSite(t)
			if c.inStore {
				s.Checkpoint.Root = s.address("jobs")
			}
			s.role.Head = s.takeHead(jobs.Candidate.Lead)
			id := s.leaveHalfDone()
			s.role.Head.End(jobs.Ending{Replaced: true}) // the lease stays
			former, err := os.OpenFile(s.jobs()[0].Remove[0], os.O_WRONLY, 0)
			s.must(err)
			defer former.Close()
			_, err = former.WriteString("rows")
			s.must(err)
			if c.change != nil {
				s.editJob(c.change)
			}
			if c.locked {
				unlock, err := jobs.Lock(s.Checkpoint.Root, id)
				s.must(err)
				defer unlock()
			}

			s.role.Head, s.Checkpoint.Resume = s.takeHead(c.take), true
			if _, err := s.attempt(failHalfDone); !errors.Is(err, c.want) {
				t.Fatalf("%v; want %v", err, c.want)
			}
			if got := s.jobs()[0].Takeovers; got != c.takeovers || len(s.drafts()) != 1 {
				t.Fatalf("%d takeovers; the drafts are %q", got, s.drafts())
			}
			_, err = former.WriteString("late")
			s.must(err)
			if draft := s.read(s.drafts()[0]); c.takeovers > 0 && strings.TrimRight(draft, "\x00") != "rows" {
				t.Errorf("the draft has %q", draft)
			}
		})
	}
}

// With many images, each draft is an output. Its successor keeps what it has.
func TestSuccessorCopiesAllDrafts(t *testing.T) {
	s := newImageSite(t)
	s.Many = new(Many)
	rec := newRun(s.withDefaults(), nil).owner.newRecord()
	rec.job = new(jobs.Job)
	for _, name := range []string{"a.tif", "b.tif"} {
		draft, err := s.Store.DraftName(s.path(name), [4]byte{1})
		s.must(err, os.WriteFile(draft, []byte(name), 0o666))
		rec.job.Remove = append(rec.job.Remove, draft)
	}
	former := rec.job.Remove[1]

	rec.isolateDrafts()
	if content, err := os.ReadFile(rec.job.Remove[1]); string(content) != "b.tif" || hasDraft(former) {
		t.Errorf("the last draft has %q, %v; the drafts are %q", content, err, s.drafts())
	}
}

// The former head may begin a draft after its successor has read the description.
func TestSuccessorLearnsOfTheLatestDrafts(t *testing.T) {
	s := newImageSite(t)
	s.Checkpoint.Root = s.address("jobs")
	id := s.leaveHalfDone()
	want := s.jobs()[0].Remove

	r := newRun(s.withDefaults(), func(error) {})
	rec := r.owner.newRecord()
	rec.job, rec.found = &jobs.Job{ID: id}, true
	s.must(r.owner.lockRecord(t.Context(), rec))
	defer rec.end(nil)
	if !slices.Equal(rec.job.Remove, want) {
		t.Errorf("the drafts are %q; want %q", rec.job.Remove, want)
	}
}

// Another process may remove a job after this one has read its description.
func TestLeaseOfARemovedJob(t *testing.T) {
	s := newImageSite(t)
	s.Checkpoint.Root = s.address("jobs")
	id := s.leaveHalfDone()
	held, err := lease.Take(t.Context(), s.Store.Remote, s.place().Folder(id), storage.LockOptions{})
	s.must(err)
	s.must(held.Retire())

	for _, id := range []string{id, "00000000"} {
		r := newRun(s.withDefaults(), func(error) {})
		rec := r.owner.newRecord()
		rec.job, rec.found = &jobs.Job{ID: id}, true
		if err := r.owner.lockRecord(t.Context(), rec); !errors.Is(err, lease.ErrOver) || Status(err) != StatusOptions {
			t.Errorf("job %s: %v", id, err)
		}
	}
}

func TestLostLeaseSilencesTheJob(t *testing.T) {
	for cause, want := range map[error]bool{errHalfDone: true, new(TakenOver): false, new(leaseRenewalError): false} {
		ctx, stop := context.WithCancelCause(t.Context())
		stop(cause)
		if speaks := (ownerLogHandler{new(toldLines).logger().Handler(), ctx}).Enabled(ctx, 0); speaks != want {
			t.Errorf("%T: speaks: %t", cause, speaks)
		}
	}
}

// A job without standbys takes the lease only if other machines can find its record.
func TestRunAloneLeadsASharedJob(t *testing.T) {
	for _, shared := range []bool{false, true} {
		s := newImageSite(t)
		s.Request = *s.withDefaults()
		e := Election{Request: &s.Request, Attempt: func(_ context.Context, role Role) (*Report, error) {
			s.role = role
			return s.attempt(failHalfDone)
		}}
		if err := e.RunAlone(t.Context(), func() bool { return shared }); err != errHalfDone {
			t.Fatal(err)
		}
		if key := s.jobs()[0].Head; (key != "") != shared {
			t.Errorf("shared: %t; the lease is %q", shared, key)
		}
		s.takeHead(jobs.Candidate.Lead) // it is free again
	}
}

// The same command may run twice, but not resume a job that runs.
func TestElectionBesideARunningHead(t *testing.T) {
	s := newImageSite(t)
	s.takeHead(jobs.Candidate.Lead)
	for resume, want := range map[bool]error{false: errHalfDone, true: jobs.ErrRuns} {
		s.Checkpoint.Resume = resume
		e := Election{Request: s.withDefaults(), Attempt: func(context.Context, Role) (*Report, error) { return nil, errHalfDone }}
		if _, err := e.Run(t.Context()); !errors.Is(err, want) {
			t.Errorf("resume: %t; %v", resume, err)
		}
	}
}

// Commands share a lease only if they would resume each other's job.
func TestHeadKeyCoversTheCommand(t *testing.T) {
	s := newImageSite(t)
	original, keys := s.Request, make(map[string]bool)
	for i, change := range []siteChange{
		nil, withZarrInput, withOutput("other.pgm"), func(s *imageSite) { s.Ops = nil }, func(s *imageSite) { s.Quality = 50 },
	} {
		s.Request = original
		s.apply(change)
		key := HeadKey(t.Context(), &s.Request)
		if keys[key] {
			t.Errorf("command %d has the key of another", i)
		}
		keys[key] = true
	}
}

// statusError is an error with an exit status.
type statusError int

func (e statusError) Error() string   { return fmt.Sprint("status ", int(e)) }
func (e statusError) ExitStatus() int { return int(e) }

// A standby takes over only after an error that may concern one machine.
func TestEnding(t *testing.T) {
	o := &Request{Checkpoint: Checkpoint{Root: "s3://own/jobs"}}
	signal := func(s syscall.Signal) error { return statusError(control.StatusSignal + int(s)) }
	for name, c := range map[string]struct {
		err                      error
		final, replaced, mayPass bool
	}{
		"success":             {final: true},
		"SIGINT":              {err: signal(syscall.SIGINT), final: true},
		"SIGTERM":             {err: signal(syscall.SIGTERM)},
		"SIGHUP":              {err: signal(syscall.SIGHUP)},
		"a timeout":           {err: statusError(control.StatusTimeout), final: true},
		"failed images":       {err: new(ImagesFailed), final: true},
		"a changed INPUT":     {err: ranks.ErrInputChanged, final: true},
		"spoiled checkpoints": {err: &roster.RankFailed{Status: StatusFailed, Spoiled: true}, final: true},
		"a failed rank":       {err: &roster.RankFailed{Status: StatusFailed}},
		"a takeover":          {err: new(TakenOver), replaced: true},
		"a race":              {err: lease.ErrOver, mayPass: true},
		"a busy store":        {err: &web.Error{Name: "s3://other/a", Status: http.StatusServiceUnavailable}, mayPass: true},
		"a silent store":      {err: &web.Error{Name: "s3://other/a"}},
		"silent checkpoints":  {err: &web.Error{Name: "s3://own/a"}, mayPass: true},
	} {
		if end := Ending(o, "job", c.err); (end.Outcome != nil) != c.final || end.Replaced != c.replaced || end.MayPass != c.mayPass {
			t.Errorf("%s: %+v", name, end)
		}
	}
}
