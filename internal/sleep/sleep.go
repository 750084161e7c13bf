// Package sleep provides a pause that a context can end, and a mutex for long waits.
package sleep

import (
	"context"
	"time"
)

// For waits until d has passed or ctx has ended. It reports whether d has passed.
func For(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
