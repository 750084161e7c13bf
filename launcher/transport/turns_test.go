package transport

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyLoginsThatRunKeepTheirTurns(t *testing.T) {
	for runsFor, want := range map[time.Duration]time.Duration{0: 0, time.Second: 2 * time.Second, time.Hour: 2 * turnTime} {
		synctest.Test(t, func(t *testing.T) {
			turns, began := newTurns(2), time.Now()
			for range 6 {
				if err := turns.await(t.Context()); err != nil {
					t.Fatal(err)
				}
				start := time.Now()
				turns.add(func() bool { return time.Since(start) < runsFor })
				turns.pass()
			}
			if got := time.Since(began); got != want {
				t.Errorf("logins that run for %v: the last one began after %v, want %v", runsFor, got, want)
			}
		})
	}
}
