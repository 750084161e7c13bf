package ranks

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"golang.org/x/sync/errgroup"

	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/kernels"
)

// A full message has 16 rows here. The first messages have one row, and later ones wrap around the buffer.
func TestRowsArriveAheadAsFarAsTheyFit(t *testing.T) {
	const rowBytes, height = rowMessageBytes / 16, 200
	all := cutMessages(rowset.Set{{Hi: height}}, 1, rowsOfMessage(rowBytes))
	for ahead, room := range map[bool]int{true: 32, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			var fetched atomic.Int64
			g, ctx := errgroup.WithContext(t.Context())
			read := bufferedReader(ctx, g, all, rowBytes, ahead, func(i int, rows [][]byte) error {
				for y, row := range rows {
					row[0] = byte(all[i].Lo + y)
				}
				fetched.Add(1)
				return nil
			})

			row, current := rowbuf.New(1, rowBytes), 0
			for y := range height {
				synctest.Wait()
				fitting := min(y, current+1)
				for fitting < len(all) && all[fitting].Hi-all[current].Lo <= room {
					fitting++
				}
				if got := int(fetched.Load()); got != fitting {
					t.Fatalf("ahead %t: %d messages have arrived before row %d, want %d", ahead, got, y, fitting)
				}
				if err := read(y, row); err != nil || row[0][0] != byte(y) {
					t.Fatalf("ahead %t: row %d is %d: %v", ahead, y, row[0][0], err)
				}
				if y == all[current].Hi {
					current++
				}
			}
			if err := g.Wait(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestReadsAfterAFailedMessageFail(t *testing.T) {
	lost := errors.New("lost")
	for _, ahead := range []bool{true, false} {
		g, ctx := errgroup.WithContext(context.Background())
		read := bufferedReader(ctx, g, []kernels.Rows{{Hi: 2}}, 1, ahead, func(int, [][]byte) error { return lost })
		for y := range 2 {
			if err := read(y, rowbuf.New(1, 1)); err != lost {
				t.Errorf("ahead %t, row %d: %v", ahead, y, err)
			}
		}
	}
}
