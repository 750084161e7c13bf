package lease

import (
	"context"
	"io/fs"
	"math"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/platform"
	"halorun/internal/storage"
)

func TestTakeWaitsUnlessTheHolderHasCertainlyEnded(t *testing.T) {
	const unusedPID = math.MaxInt32
	here := platform.ProcessesID()
	for name, c := range map[string]struct {
		former State
		waits  bool
		err    error
	}{
		"released":         {former: State{Released: true}},
		"dead here":        {former: State{Processes: here, PID: unusedPID}, waits: here == ""},
		"alive here":       {former: State{Processes: here, PID: os.Getpid()}, waits: true},
		"invalid PID":      {former: State{Processes: here, PID: -unusedPID}, waits: true},
		"another machine":  {former: State{Processes: "elsewhere", PID: unusedPID}, waits: true},
		"unknown machine":  {former: State{PID: unusedPID}, waits: true},
		"over":             {former: State{Over: true}, err: ErrOver},
		"later format":     {former: State{Format: format + 1}, err: ErrDamaged},
		"short name":       {former: State{Holder: "01"}, err: ErrDamaged},
		"a path as a name": {former: State{Holder: "0123/../89abcdef"}, err: ErrDamaged},
	} {
		simulate(t, name, func(t *testing.T) {
			m, began := newMemory(), time.Now()
			c.former.Content = []byte("7")
			m.set(folder+Suffix, encode(c.former))
			h, err := m.take(t.Context(), t)
			expectError(t, "Take", err, c.err)
			expect(t, "waited", time.Since(began) >= 5*Period, c.waits)
			if err == nil {
				expect(t, "contested", h.Contested, c.waits)
				expect(t, "content", string(h.Content()), "7")
			}
		})
	}
}

func TestEventsWhileAProcessWaits(t *testing.T) {
	renewed, again := encode(State{Beat: 1}), encode(State{Beat: 2})
	for name, c := range map[string]struct {
		writes  []string // one in every second period; "" removes the lease
		err     error
		periods time.Duration // until Take returns
		silent  bool
	}{
		"nothing":        {periods: 5, silent: true},
		"one late write": {writes: []string{renewed}, periods: 7},
		"renewals":       {writes: []string{renewed, again}, err: storage.ErrLocked, periods: 4},
		"release":        {writes: []string{encode(State{Released: true})}, periods: 2, silent: true},
		"takeover":       {writes: []string{encode(State{Holder: rivalName})}, err: storage.ErrLocked, periods: 2},
		"end":            {writes: []string{encode(State{Over: true})}, err: storage.ErrLocked, periods: 2},
		"removal":        {writes: []string{""}, err: storage.ErrLocked, periods: 2},
		"damage":         {writes: []string{strings.Replace(renewed, `"pid":0`, `"pid":""`, 1)}, err: ErrDamaged, periods: 2},
	} {
		simulate(t, name, func(t *testing.T) {
			play := func() *memory {
				m := newMemory()
				m.set(folder+Suffix, encode(State{}))
				for i, content := range c.writes {
					time.AfterFunc(time.Duration(2*i+2)*Period-1, func() { m.set(folder+Suffix, content) })
				}
				return m
			}
			began := time.Now()
			_, err := play().take(t.Context(), t)
			expectError(t, "Take", err, c.err)
			expect(t, "time", time.Since(began).Round(Period), c.periods*Period)
			expect(t, "IsSilent", IsSilent(t.Context(), play(), folder), c.silent)
		})
	}
}

func TestOptionsOfTake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, o := newMemory(), storage.LockOptions{Patient: true, AtOnce: true}
		_, err := Take(t.Context(), m, folder, o)
		expectError(t, "without Initial", err, fs.ErrNotExist)
		expect(t, "a missing lease is silent", IsSilent(t.Context(), m, folder), false)

		m.hold(t, nil)
		l, err := Take(t.Context(), m, folder, o)
		must(t, err)
		defer l.stop()
		expect(t, "objects after a takeover", m.names(), []string{folder + Suffix, l.witness()})
	})
}

func TestFailedTakeLeavesNothing(t *testing.T) {
	for _, call := range []string{"get", "put job/", "obeys", "put job.json"} {
		simulate(t, call, func(t *testing.T) {
			m, began := newMemory(), time.Now()
			m.disobeys = true
			m.fail(call, errBroken)
			_, err := m.take(t.Context(), t)
			expectError(t, "Take", err, errBroken)
			expect(t, "objects", m.names(), nil)
			expect(t, "time", time.Since(began), 0)
		})
	}
}

func TestFirstWriteProvesNothingWithoutConditions(t *testing.T) {
	for disobeys, want := range map[bool]error{false: nil, true: storage.ErrLocked} {
		synctest.Test(t, func(t *testing.T) {
			m := newMemory()
			m.disobeys = disobeys
			must(t, m.hold(t, nil).Release())
			time.AfterFunc(Period/2, func() { m.set(folder+Suffix, encode(State{Holder: rivalName})) })
			_, err := m.take(t.Context(), t)
			expectError(t, "Take", err, want)
		})
	}
}

func TestTakeCanBeInterrupted(t *testing.T) {
	for _, former := range []State{{}, {Released: true}} {
		synctest.Test(t, func(t *testing.T) {
			m := newMemory()
			m.disobeys = former.Released
			m.set(folder+Suffix, encode(former))
			ctx, cancel := context.WithTimeout(t.Context(), Period/3)
			defer cancel()
			_, err := m.take(ctx, t)
			expectError(t, "Take", err, context.DeadlineExceeded)
		})
	}
}

func TestIsOfOtherBoot(t *testing.T) {
	for processes, want := range map[string]bool{"": false, platform.Boot() + " container": false, platform.Boot() + "0 host": true} {
		expect(t, processes, (&State{Processes: processes}).IsOfOtherBoot(), want)
	}
}

func TestLockInAStoreWithoutConditions(t *testing.T) {
	s := storeWith(t, ignoreConditions)
	store, address, warnings := Store{s.Launcher()}, s.Address(folder), 0
	store.Client().Notify = func(string) { warnings++ }
	_, err := store.Lock(t.Context(), address, storage.LockOptions{})
	expectError(t, "a missing lease", err, fs.ErrNotExist)
	expect(t, "locked", store.IsLocked(t.Context(), address), false)

	lock, err := store.Lock(t.Context(), address, storage.LockOptions{Initial: []byte("1")})
	must(t, err)
	must(t, lock.Release())
	expect(t, "warned", warnings > 0, true)
	expect(t, "locked after Release", store.IsLocked(t.Context(), address), false)
}
