package lease

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/sleep"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
	"halorun/internal/testutil/testfacts"
)

// waitingClient returns the client of a job that waits 100 periods for a store.
func waitingClient(job context.Context) *web.Client {
	c := web.New()
	c.Patience.Outage = 100 * Period
	c.Wait(web.Waiter{Job: job})
	return c
}

func TestHowLongAHolderOutlastsAnOutage(t *testing.T) {
	waiting := func() *web.Client { return waitingClient(context.Background()) }
	for name, c := range map[string]struct {
		client  *web.Client
		failure error
		periods time.Duration
		want    error
	}{
		"patient":                 {nil, errBroken, 200, nil},
		"short":                   {web.New(), errBroken, 25, nil},
		"long":                    {web.New(), errBroken, 35, ErrGivenUp},
		"short, before the job":   {web.New(), new(web.Error), 25, nil},
		"long, before the job":    {web.New(), new(web.Error), 35, ErrGivenUp},
		"the store refuses":       {waiting(), errBroken, 35, ErrGivenUp},
		"the store is down":       {waiting(), new(web.Error), 95, nil},
		"the store hangs":         {waiting(), context.DeadlineExceeded, 95, nil},
		"credentials are missing": {waiting(), remote.SignError{}, 95, nil},
		"the store stays down":    {waiting(), new(web.Error), 105, ErrGivenUp},
	} {
		simulate(t, name, func(t *testing.T) {
			m := newMemory()
			h := m.hold(t, c.client)
			for range 2 { // outages do not add up
				m.fail("", c.failure)
				time.AfterFunc(c.periods*Period+1, func() { m.intercept(nil) })
				pass(silence * Period)
				expect(t, "fresh during the outage", h.IsFresh(), false)
				expectError(t, "Check", h.Check(t.Context()), c.want)
				expect(t, "fresh after Check", h.IsFresh(), c.want == nil)
			}
			m.intercept(nil)
			expectError(t, "Confirm", h.Confirm(), c.want)
			expect(t, "given up", h.GivenUp(), c.want != nil)
			expect(t, "Lost was called once", h.losses.Load() == 1, c.want != nil)
		})
	}
}

func TestWhichCallsWaitForTheStore(t *testing.T) {
	within := func(periods time.Duration, call func(*Lease, context.Context) error) func(*Lease) error {
		return func(l *Lease) error {
			ctx, cancel := context.WithTimeout(context.Background(), periods*Period+1)
			defer cancel()
			return call(l, ctx)
		}
	}
	for name, c := range map[string]struct {
		client *web.Client
		call   func(*Lease) error
		want   error
	}{
		"Confirm":            {nil, (*Lease).Confirm, errBroken},
		"Release":            {nil, (*Lease).Release, errBroken},
		"Insist":             {nil, within(20, (*Lease).Insist), nil},
		"interrupted Insist": {nil, within(1, (*Lease).Insist), context.DeadlineExceeded},
		"interrupted Check":  {nil, within(1, (*Lease).Check), context.DeadlineExceeded},
		"patient End":        {nil, (*Lease).Retire, errBroken},
		"End before a job":   {web.New(), (*Lease).Retire, errBroken},
		"End in a job":       {waitingClient(context.Background()), (*Lease).Retire, nil},
	} {
		simulate(t, name, func(t *testing.T) {
			m := newMemory()
			h := m.hold(t, c.client)
			m.fail("put", errBroken)
			time.AfterFunc(10*Period+1, func() { m.intercept(nil) })
			pass(silence * Period)
			expectError(t, name, c.call(h.Lease), c.want)
			pass(10 * Period)
			must(t, h.Confirm())
		})
	}
}

func hang(ctx context.Context, _ string, _ func() error) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestHangingStoreIsAnnouncedAndDoesNotDelayTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		job, end := context.WithCancel(t.Context())
		defer end()
		m, client, notices := newMemory(), waitingClient(job), 0
		client.Patience.Outage, client.Notify = time.Hour, func(string) { notices++ }
		h := m.hold(t, client)
		h.stop()
		suffer := func() {
			m.intercept(hang)
			for _, want := range []time.Duration{patience + shortPatience, shortPatience} {
				pass(time.Minute)
				began := time.Now()
				expect(t, "the error names the lease", testfacts.States(h.Confirm(), folder+Suffix), true)
				expect(t, "time", time.Since(began), want)
			}
		}
		suffer()
		expect(t, "notices in the outage", notices, 1)
		m.intercept(nil)
		must(t, h.Confirm())
		expect(t, "notices after it", notices, 2)

		suffer()
		end()
		expectError(t, "after the end of the job", h.Retire(), ErrGivenUp)
		expect(t, "calls of Lost", h.losses.Load(), 0)
	})
}

func TestOutageOfOtherRequestsDoesNotConcernTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		job, end := context.WithCancel(t.Context())
		defer end()
		m, client := newMemory(), waitingClient(job)
		h := m.hold(t, client)
		client.Announce(web.Trouble{Lasted: time.Minute})
		must(t, h.Confirm())
		m.fail("", errBroken)
		expectError(t, "during the job", h.Confirm(), errBroken)
		end()
		expect(t, "the outage lasts", client.IsHurried(), true)
		expectError(t, "after the job", h.Confirm(), errBroken)
	})
}

func TestSlowRenewalIsRepeatedInTime(t *testing.T) {
	for name, c := range map[string]struct{ first, later time.Duration }{
		"one slow request": {first: 12 * time.Second},
		"a slow store":     {first: 3 * time.Second, later: 3 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newMemory()
			l, err := Take(t.Context(), m, folder, storage.LockOptions{Initial: []byte("{}"), Patient: true})
			if err != nil {
				t.Fatal(err)
			}
			defer l.Release()

			var puts atomic.Int32
			m.intercept(func(ctx context.Context, call string, do func() error) error {
				delay := c.later
				if strings.HasPrefix(call, "put") && puts.Add(1) == 1 {
					delay = c.first
				}
				if strings.HasPrefix(call, "put") && !sleep.For(ctx, delay) {
					return ctx.Err()
				}
				return do()
			})
			for range 3 {
				before := m.state().Beat
				time.Sleep(repeatAfter + 2*time.Second) // on synctest's clock; less than the silence of five seconds
				if m.state().Beat == before {
					t.Errorf("%s: the lease was not renewed", name)
				}
			}
		})
	}
}
