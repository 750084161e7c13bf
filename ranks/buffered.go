package ranks

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/kernels"
)

// bufferedReader returns a reader for the messages in all, in their order. A goroutine calls fetch
// to fill the rows of all[i], which need not be adjacent in memory.
//
// If ahead is set, the buffer holds two full messages, or many short ones. A halo then arrives while
// the rows above it are computed. Otherwise each message takes the whole buffer, so the next fetch
// waits for the reader.
func bufferedReader(ctx context.Context, g *errgroup.Group, all []kernels.Rows, rowBytes int, ahead bool, fetch func(i int, rows [][]byte) error) kernels.Reader {
	type message struct {
		at   kernels.Rows
		rows [][]byte
		room int64 // the rows of the buffer that it takes
	}
	size, least := rowset.Longest(all), 0 // least is the room that any message takes
	if ahead {
		full := min(rowset.Longest(rowset.Union(all)), rowsOfMessage(rowBytes))
		size = 2 * max(size, full)
	} else {
		least = size
	}

	ring := slices.Repeat(rowbuf.New(size, rowBytes), 2) // twice, so that a message may wrap around
	ready, room := make(chan message, min(size, len(all))), semaphore.NewWeighted(int64(size))
	current := message{room: int64(least)}
	room.TryAcquire(current.room) // until the first read

	var failed error // written before ready is closed
	g.Go(func() error {
		defer close(ready)
		at := 0
		for i, c := range all {
			m := message{c, ring[at:][:c.Len()], int64(max(least, c.Len()))}
			if room.Acquire(ctx, m.room) != nil {
				return context.Cause(ctx)
			}
			if failed = fetch(i, m.rows); failed != nil {
				return failed
			}
			ready <- m // never blocks, since each message takes a row
			at = (at + c.Len()) % size
		}
		return nil
	})

	next := 0 // the first row of current that is left; a later message may have earlier ones again
	return func(y int, dst [][]byte) error {
		for len(dst) > 0 {
			if y >= current.at.Hi || y < next {
				room.Release(current.room)
				var ok bool
				if current, ok = <-ready; !ok {
					// Fetching has ended early. Return its error first, because ctx may not have
					// ended yet. If there is no error, the plan lacks rows, which must not look
					// like success.
					return cmp.Or(failed, context.Cause(ctx), fmt.Errorf("row %d was not sent", y))
				}
				next = current.at.Lo
				continue
			}
			n := min(len(dst), current.at.Hi-y)
			for i, row := range dst[:n] {
				copy(row, current.rows[y+i-current.at.Lo])
			}
			y, next, dst = y+n, y+n, dst[n:]
		}
		return nil
	}
}
