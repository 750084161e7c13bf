package lease

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"strings"
	"sync"
	"time"

	"halorun/internal/platform"
	"halorun/internal/sleep"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
)

// The holder is the process that has the lease. It renews the lease by writing the State again in
// every Period. Before its first write it creates its witness, the object FOLDER/owner-HOLDER. A
// process that takes the lease over or sweeps the folder removes that witness. So a holder whose
// witness is missing has lost the lease, even if the store has accepted its write.

// Period is the interval at which a lease is renewed. Only tests change it.
var Period = time.Second

// Silence returns how long Take watches a lease that is not renewed.
func Silence() time.Duration { return silence * Period }

const (
	// silence is the number of periods without a renewal after which another process takes over. A wrong guess
	// costs only work, since the former holder's next write fails.
	silence = 5
	// fresh is the number of periods after the start of a write in which nobody can have taken over.
	fresh = silence - 2
	// outage is the number of periods for which writes may fail before the holder gives up, unless its job waits
	// for a store that does not answer.
	outage = 30
	// patience limits a write. After a failure, the shorter limit keeps a broken store from delaying the job.
	patience, shortPatience = 15 * time.Second, 3 * time.Second

	// repeatAfter is when a write that has no answer is sent again, so that one slow request does not cost the lease.
	// S3's performance patterns recommend this time for small requests.
	repeatAfter = 2 * time.Second

	// purgeEvery is the number of periods after which old versions of the lease are removed.
	purgeEvery = 60
	purgeTime  = 2 * time.Minute

	witnessPrefix = "owner-"
)

var (
	// ErrLost means that another process has taken or removed the lease.
	ErrLost = errors.New("another process has taken over")
	// ErrGivenUp means that the lease could not be renewed for a long time, so another process may have taken it.
	ErrGivenUp = errors.New("the lease cannot be renewed")
	// ErrOver means that a lease has State.Over.
	ErrOver = errors.New("it has ended, or is being removed")
)

// Lease makes this process the only owner of a folder in a store, as a lock does for a local one. A goroutine
// renews it until Release or End. It is safe for concurrent use.
type Lease struct {
	store   Medium
	client  *web.Client // of the store; nil for LockOptions.Patient
	address string
	owns    func(name string) bool

	// Contested says that the former holder was only silent, so it may wake up.
	Contested bool
	IsNew     bool // Take has created it
	onLost    func(error)
	stop      context.CancelFunc // ends the renewals
	stopped   <-chan struct{}

	writing sleep.Mutex
	state   State           // as written last; guarded by writing
	content json.RawMessage // for the next write, or nil; guarded by writing
	sent    time.Time       // when the latest write ended; guarded by writing
	failing time.Time       // when the first write failed since one succeeded; guarded by writing

	mu      sync.Mutex
	written time.Time     // when the latest successful write began
	err     error         // of the latest write
	changed chan struct{} // closed after each write
}

// Take returns the lease of the folder at an address, or storage.ErrLocked. Of several callers, at most one succeeds.
func Take(ctx context.Context, s Medium, address string, o storage.LockOptions) (*Lease, error) {
	st, err := Read(ctx, s, address)
	if errors.Is(err, fs.ErrNotExist) && o.Initial != nil {
		st, err = &State{Format: format, Released: true, Content: o.Initial}, nil
	}
	if err == nil && !o.AtOnce {
		st, err = watch(ctx, s, address, st, silence, 1)
	}
	if err != nil {
		return nil, err
	} else if st.Over {
		return nil, ErrOver
	}
	id := make([]byte, holderBytes)
	rand.Read(id) // never fails
	l := &Lease{
		store: s, address: address, owns: o.Owns, state: *st, changed: make(chan struct{}),
		Contested: !st.Ended(), IsNew: st.tag == "",
	}
	l.state.Holder, l.state.Released, l.state.Processes, l.state.PID = hex.EncodeToString(id), false, platform.ProcessesID(), os.Getpid()
	l.state.Host, _ = os.Hostname()
	if !o.Patient {
		l.client = s.(*remote.Store).Client()
	}
	if _, err := s.Put(ctx, l.witness(), int64(len(l.state.Holder)), storage.Bytes([]byte(l.state.Holder)), remote.Condition{}); err != nil {
		return nil, err
	}
	if err := l.acquire(ctx); err != nil {
		l.removeWitness(l.state.Holder)
		if err == ErrLost {
			err = storage.ErrLocked
		}
		return nil, err
	}
	if !st.Released {
		l.removeWitness(st.Holder)
	}
	l.onLost = o.Lost
	ctx, l.stop = context.WithCancel(context.Background())
	l.stopped = ctx.Done()
	go l.renew(ctx, Period)
	go l.purge(ctx, purgeEvery*Period)
	return l, nil
}

// acquire is the first write. In a store that ignores conditions, each write follows a look at the lease instead. Two
// processes may then both write at first, so the lease belongs to the one that finds its own write a period later.
func (l *Lease) acquire(ctx context.Context) error {
	obeys, err := l.store.Obeys(ctx, l.witness(), []byte(l.state.Holder))
	if err != nil {
		return err
	}
	l.written = time.Now()
	if err := l.put(ctx, l.state, false); err != nil || obeys {
		return err
	}
	if !sleep.For(ctx, Period) {
		return context.Cause(ctx)
	}
	l.written = time.Now()
	if err = l.put(ctx, l.state, false); err == nil && l.client != nil {
		l.client.Warn("%s ignores conditional writes, so Halorun may miss a second job that does the same work; avoid starting one", storage.Origin(l.address))
	}
	return err
}

func (l *Lease) witness() string { return storage.Join(l.address, witnessPrefix+l.state.Holder) }

func (l *Lease) removeWitness(holder string) {
	ctx, cancel := context.WithTimeout(context.Background(), shortPatience)
	defer cancel()
	_ = l.store.Remove(ctx, storage.Join(l.address, witnessPrefix+holder)) // it holds no lease by itself, and Sweep removes it
}

// renew writes the lease a period after the start of the last write.
func (l *Lease) renew(ctx context.Context, period time.Duration) {
	for pause := period; ; {
		if !sleep.For(ctx, pause) {
			return
		}
		if age, _ := l.latest(); age >= period {
			_ = l.write(false, func(*State) {}) // Check and the next write report errors
		}
		age, err := l.latest()
		pause = period - age
		if err != nil {
			pause = period
		}
	}
}

func (l *Lease) purge(ctx context.Context, every time.Duration) {
	for sleep.For(ctx, every) {
		purge(l.store, l.address, Suffix, l.owns)
	}
}

// latest returns the age of the latest successful write, and the error of the latest one. The age includes the time
// for which the machine was suspended, which only the wall clock counts.
func (l *Lease) latest() (time.Duration, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(time.Since(l.written), time.Since(l.written.Round(0))), l.err
}

// isFinal reports whether all later writes fail in the same way.
func isFinal(err error) bool { return err == ErrLost || err == ErrGivenUp }

// isUnanswered reports whether an error may be that of an outage, of the store or of the source of credentials.
func isUnanswered(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.As(err, new(*web.Error)) || errors.As(err, new(remote.SignError))
}

// write changes the state if this process still holds the lease. With strict, it always looks for
// the witness afterwards, because the caller takes success as proof that it holds the lease.
func (l *Lease) write(strict bool, change func(*State)) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	_, err := l.latest()
	if isFinal(err) {
		return err
	} else if l.state.Released || l.state.Over {
		return ErrLost
	}
	// The first limit may have passed while this process was stopped, which says nothing about the store.
	limits := []time.Duration{patience, shortPatience}
	if err != nil {
		limits = limits[1:]
	}
	next, began := l.state, time.Now()
	if l.content != nil {
		next.Content = l.content
	}
	change(&next)
	troubled := err != nil
	for _, limit := range limits {
		ctx, cancel := context.WithTimeout(web.Impatient(context.Background()), limit)
		err = l.put(ctx, next, strict)
		cancel()
		if err == nil || err == ErrLost {
			break
		}
		troubled = true
	}
	client, unanswered := l.client, isUnanswered(err)
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("%s: the store does not answer", l.address+Suffix)
	}
	if err == nil {
		l.failing, l.content = time.Time{}, nil
	} else if l.failing.IsZero() {
		l.failing = time.Now()
	}
	limit := outage * Period
	if client == nil {
		limit = math.MaxInt64
	} else if unanswered && client.IsHurried() { // the job has ended for another reason, and must not wait for the lease
		limit, l.onLost = -1, nil
	} else if unanswered && client.Waits() {
		limit = max(limit, client.Patience.Outage)
		client.Announce(web.Trouble{Name: l.address + Suffix, Cause: "the job's record cannot be renewed", Lasted: time.Since(l.failing)})
	} else if err == nil && troubled {
		client.Recover()
	}
	if err == ErrLost || err != nil && time.Since(l.failing) > limit {
		defer l.stop() // after Check can see the error
		if l.onLost != nil {
			l.onLost(err)
		}
		if err != ErrLost {
			err = ErrGivenUp
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.err = err
	if err == nil {
		l.written = began
	}
	close(l.changed)
	l.changed = make(chan struct{})
	return err
}

// put is one conditional write. Some stores, such as MinIO, ignore the condition if the object is missing. So a
// process that may have slept through its successor's whole job also looks for its witness, which Sweep removes first.
func (l *Lease) put(ctx context.Context, next State, strict bool) error {
	overdue := func() bool {
		age, _ := l.latest()
		return age > fresh*Period
	}
	if overdue() {
		if err := l.findWitness(ctx); err != nil {
			return err
		}
	}
	if err := l.replace(ctx, next); err != nil || !strict && !overdue() {
		return err
	}
	err := l.findWitness(ctx)
	if err != ErrLost {
		return err
	}
	if found, _ := Read(ctx, l.store, l.address); found != nil && found.Holder == next.Holder {
		_ = l.store.Remove(ctx, l.address+Suffix) // this write has brought it back; if it stays, it is pruned
	}
	return err
}

func (l *Lease) findWitness(ctx context.Context) error {
	_, _, err := l.store.Get(ctx, l.witness(), maxState)
	if errors.Is(err, fs.ErrNotExist) {
		return ErrLost
	}
	return err
}

// replace writes the next state over the one that this process knows.
func (l *Lease) replace(ctx context.Context, next State) error {
	for attempt := 0; ; attempt++ {
		if l.store.Throttles(l.address) { // some stores take one write a second for an object
			time.Sleep(Period - time.Since(l.sent))
		}
		l.state.Beat++
		next.Beat = l.state.Beat
		b, err := json.Marshal(next)
		if err != nil {
			return err
		}
		next.tag, err = l.send(ctx, b, remote.Condition{Absent: l.state.tag == "", Tag: l.state.tag})
		l.sent = time.Now()
		if err == nil {
			l.state = next
			return nil
		} else if !errors.Is(err, remote.ErrCondition) && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		// The other version may be an own write whose answer was lost.
		found, failed := Read(ctx, l.store, l.address)
		switch {
		case errors.Is(failed, fs.ErrNotExist), failed == nil && found.Holder != next.Holder:
			return ErrLost
		case failed != nil:
			return failed
		case found.Beat == next.Beat:
			l.state = *found
			return nil
		case attempt == 2:
			return err
		}
		l.state.tag = found.tag
	}
}

// send returns the first answer to a write. A copy follows a slow request, which goes on, since a store that is slow
// for all would never finish either. The condition lets only one of them succeed.
func (l *Lease) send(ctx context.Context, b []byte, c remote.Condition) (tag string, err error) {
	put := func() (string, error) { return l.store.Put(ctx, l.address+Suffix, int64(len(b)), storage.Bytes(b), c) }
	if l.store == (Disk{}) || c.Absent { // a late copy might bring a removed lease back
		return put()
	}

	type answer struct {
		tag string
		err error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan answer, 2)
	for _, delay := range []time.Duration{0, repeatAfter} {
		defer time.AfterFunc(delay, func() {
			tag, err := put()
			answers <- answer{tag, err}
		}).Stop()
	}
	a := <-answers
	return a.tag, a.err
}

// Content returns what the holder, or else the former one, has set.
func (l *Lease) Content() json.RawMessage {
	l.writing.Lock()
	defer l.writing.Unlock()
	return l.state.Content
}

// Note sets the content that the next write stores. It sends no request.
func (l *Lease) Note(content json.RawMessage) {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.content = content
}

// Set replaces the content at once. After an error, the next write tries to store it again.
func (l *Lease) Set(content json.RawMessage) error {
	l.Note(content)
	return l.write(false, func(*State) {})
}

// Folder returns the leased folder.
func (l *Lease) Folder() (*remote.Store, string) { return l.store.(*remote.Store), l.address }

// Journal returns the name of this holder, and State.Journal.
func (l *Lease) Journal() (holder string, pieces []Piece) {
	l.writing.Lock()
	defer l.writing.Unlock()
	return l.state.Holder, l.state.Journal
}

// SetJournal replaces State.Journal. Success proves that this process still holds the lease.
func (l *Lease) SetJournal(pieces []Piece) error {
	return l.write(true, func(st *State) { st.Journal = pieces })
}

// Confirm proves that no other process holds the lease: by a conditional write, or because this one has ended it.
func (l *Lease) Confirm() error {
	l.writing.Lock()
	over := l.state.Over
	l.writing.Unlock()
	if _, err := l.latest(); over && err != ErrLost { // the write of End may have brought a removed lease back
		return nil
	}
	return l.write(true, func(*State) {})
}

// Insist repeats Confirm while the store fails. It fails with ErrLost, ErrGivenUp or ctx's error.
func (l *Lease) Insist(ctx context.Context) error {
	for {
		if err := l.Confirm(); err == nil || isFinal(err) {
			return err
		}
		if !sleep.For(ctx, Period) { // a store that refuses at once must not be flooded
			return context.Cause(ctx)
		}
	}
}

// Check verifies without a request that the lease is not lost. If the latest renewal is too old to
// prove that, Check waits for the next. Its errors are ErrLost, ErrGivenUp and that of ctx.
func (l *Lease) Check(ctx context.Context) error {
	for {
		l.mu.Lock()
		changed := l.changed
		l.mu.Unlock()
		if age, err := l.latest(); isFinal(err) {
			return err
		} else if age <= fresh*Period {
			return nil
		}
		select {
		case <-changed:
		case <-l.stopped:
			if _, err := l.latest(); isFinal(err) {
				return err
			}
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// IsFresh reports whether the latest renewal proves that this process holds the lease.
func (l *Lease) IsFresh() bool {
	age, err := l.latest()
	return age <= fresh*Period && !isFinal(err)
}

// GivenUp reports whether the lease has ended with ErrGivenUp.
func (l *Lease) GivenUp() bool {
	_, err := l.latest()
	return err == ErrGivenUp
}

// Release lets the next process take the lease without waiting.
func (l *Lease) Release() error {
	l.stop()
	err := l.write(true, func(st *State) { st.Released = true })
	if err == nil {
		l.removeWitness(l.state.Holder)
		purge(l.store, l.address, "", l.owns)
	}
	return err
}

// End sets State.Over, and the last content. After it has succeeded, the caller may destroy what the content
// names, however long that takes.
func (l *Lease) End(content json.RawMessage) error {
	l.stop()
	for {
		err := l.write(true, func(st *State) { st.Over, st.Content = true, content })
		if err == nil || isFinal(err) || l.client == nil || !l.client.Waits() {
			return err
		}
		time.Sleep(Period) // a store that refuses at once must not be flooded
	}
}

// Retire ends the lease, and keeps its present content.
func (l *Lease) Retire() error { return l.End(l.Content()) }

// Sweep removes a folder whose lease is over or gone, and then the lease. Within the folder it
// removes only witnesses, and the names that owns accepts. owns may be nil.
func Sweep(ctx context.Context, s Medium, address string, owns func(name string) bool) error {
	// Uploads that were under way may arrive after a listing.
	for range 3 {
		var names []string
		for info, err := range s.Scan(ctx, address+"/", true) {
			if err != nil {
				return err
			}
			if isInFolder(address, info.Name, owns) {
				names = append(names, info.Name)
			}
		}
		if len(names) == 0 {
			break
		}
		if err := s.Remove(ctx, names...); err != nil {
			return err
		}
	}
	err := s.Remove(ctx, address+Suffix)
	if err == nil {
		purge(s, address, "", owns)
	}
	return err
}

// isInFolder reports whether an object is a witness or an owner's file in the folder at an address.
func isInFolder(address, object string, owns func(string) bool) bool {
	name, inside := strings.CutPrefix(object, address+"/")
	holder, isWitness := strings.CutPrefix(name, witnessPrefix)
	return inside && (owns != nil && owns(name) || isWitness && isHolder(holder))
}

// purge removes the old versions that a versioned bucket keeps of a lease and its folder. It covers
// the names that begin with address+start: start is Suffix for the lease alone, and "" for both.
func purge(s Medium, address, start string, owns func(string) bool) {
	ctx, cancel := context.WithTimeout(web.Impatient(context.Background()), purgeTime)
	defer cancel()
	s.Purge(ctx, address+start, func(name string) bool { return name == address+Suffix || isInFolder(address, name, owns) })
}
