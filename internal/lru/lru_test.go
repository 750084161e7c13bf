package lru

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"
)

// The cache has the latest values that fit, and always the very last one. A key is its own size.
func TestKeepsTheLatestValues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var c Cache[int64, int64]
		var kept []int64 // the oldest comes first
		bytes := func() (n int64) {
			for _, key := range kept {
				n += key
			}
			return n
		}
		limit := rapid.Int64Range(0, 30).Draw(t, "limit")
		for range 50 {
			key := rapid.Int64Range(0, 9).Draw(t, "key")
			isKey := func(k int64) bool { return k == key }
			had := slices.Contains(kept, key)
			kept = slices.DeleteFunc(kept, isKey)
			switch rapid.IntRange(0, 9).Draw(t, "action") {
			case 8:
				c.Delete(key)
			case 9:
				c.DeleteFunc(isKey)
			default:
				loaded := false
				got, err := c.Get(t.Context(), key, limit, func() (int64, int64, error) {
					loaded = true
					return -key, key, nil
				})
				if got != -key || err != nil || loaded == had {
					t.Fatalf("key %d: %d, %v; loaded: %t", key, got, err, loaded)
				}
				kept = append(kept, key)
			}
			for bytes() > limit && len(kept) > 1 {
				kept = kept[1:]
			}
			if c.values.Bytes() != bytes() || c.values.Len() != len(kept) {
				t.Fatalf("%d bytes in %d entries, want %v", c.values.Bytes(), c.values.Len(), kept)
			}
		}
	})
}

// A caller waits for a load that has begun, and loads the value itself only if that load fails.
func TestWaitsForAnotherLoad(t *testing.T) {
	for want, first := range map[string]func() error{
		"first":          func() error { return nil },
		"after an error": func() error { return io.EOF },
		"after a panic":  func() error { panic("damaged") },
	} {
		synctest.Test(t, func(t *testing.T) {
			var c Cache[int, string]
			go func() {
				defer func() { _ = recover() }()
				_, _ = c.Get(t.Context(), 0, 1, func() (string, int64, error) {
					time.Sleep(time.Minute) // because synctest's clock moves only when the second reader waits
					return "first", 1, first()
				})
			}()
			synctest.Wait()
			second := func() (string, int64, error) { return "second", 1, nil }
			short, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, err := c.Get(short, 0, 1, second); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: a caller that gives up gets %v", want, err)
			}
			if got, err := c.Get(t.Context(), 0, 1, second); err != nil || (got == "second") == (want == "first") {
				t.Errorf("%s: got %q, %v", want, got, err)
			}
		})
	}
}
