package tiles

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"halorun/internal/codec/pyramid"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/scratch"
)

// overview writes levels into scratch files, in one pass over a stored level.
type overview struct {
	levels []*level // the stored one and its halves; the first ones may stay without a file
	bytes  int64    // of all files

	begun  atomic.Bool
	rows   atomic.Int64  // that were read
	done   chan struct{} // closed when err and damage are set
	err    error
	damage raster.Damage
}

// planOverview decides which of a stored level and its halves are written.
func planOverview(levels []*level) {
	stored, first := levels[0], 2 // a tile of the first half costs only four of the file
	if stored.wide || !stored.reader.Direct() {
		first = 0
	}
	o := &overview{levels: levels, done: make(chan struct{})}
	for i := len(levels) - 1; i >= first; i-- {
		if o.bytes > 0 && o.bytes+levels[i].bytes() > stored.plane.owner.Disk && stored.reader.Direct() {
			break
		}
		levels[i].overview, o.bytes = o, o.bytes+levels[i].bytes()
	}
}

// start begins the pass, unless that was done before. The caller must be a user of the plane.
func (o *overview) start() {
	if o.begun.Swap(true) {
		return
	}
	pl, large := o.levels[0].plane, o.levels[0].pixels() > quickPixels
	pl.users.Go(func() {
		defer close(o.done)
		log, began := pl.owner.Log, time.Now()
		if large {
			log.Info(fmt.Sprintf("making an overview, with %s of temporary files", readable.Bytes(float64(o.bytes))))
		}
		switch o.err = o.pass(); {
		case !large || pl.ctx.Err() != nil:
		case o.err != nil:
			log.Error(notice.TextOf(o.err).In(pl.owner.Wording))
		default:
			log.Info(fmt.Sprintf("the overview is complete after %.1f s", time.Since(began).Seconds()))
		}
	})
}

// await reports whether the pass has ended before ctx.
func (o *overview) await(ctx context.Context) bool {
	select {
	case <-o.done:
	case <-ctx.Done():
	}
	select {
	case <-o.done:
		return true
	default:
		return false
	}
}

// progress returns the share of the rows that were read.
func (o *overview) progress() float64 { return float64(o.rows.Load()) / float64(o.levels[0].Height) }

func (o *overview) pass() error {
	if err := o.createFiles(); err != nil {
		return err
	}
	pl := o.levels[0].plane
	ctx, stop := context.WithCancelCause(pl.ctx)
	defer stop(nil)
	what := pl.readLevel(o.levels[0].number)
	what.Memory = pl.owner.Memory / 4
	r, err := pl.owner.open(ctx, what) // tiles keep their own reader
	if err != nil {
		return err
	}
	defer r.Close()
	first := newStep(o.levels)
	err = r.EachRow(func(row []byte) {
		if err := first.take(row); err != nil {
			stop(err)
		}
		o.rows.Add(1)
	})
	o.damage = r.Damage()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

const (
	inMemory = 2 << 20   // bytes of an overview that needs no disk
	leftFree = 256 << 20 // bytes of the disk
)

// DiskError means that an overview does not fit on the disk.
type DiskError struct{ Needed, Free int64 }

func (e *DiskError) Error() string { return e.Words().String() }

func (e *DiskError) Words() notice.Text {
	return notice.Textf("an overview takes %s of temporary files, but only %s are free; choose another folder with option scratch-dir, or make a pyramid",
		readable.Bytes(float64(e.Needed)), readable.Bytes(float64(e.Free)))
}

func (o *overview) createFiles() (err error) {
	create := o.levels[0].plane.owner.Scratch
	if o.bytes <= inMemory {
		create = scratch.InMemory
	}
	for _, l := range o.levels {
		if l.overview == nil || l.file != nil {
			continue
		}
		if l.file, err = scratch.New(create); err != nil {
			return err
		}
		disk, _ := platform.DiskOf(l.file.Descriptor())
		if disk.Size == 0 {
			continue // its size is unknown
		}
		if free := disk.Free; o.bytes > free-min(leftFree, free/2) {
			return &DiskError{o.bytes, free}
		}
	}
	return nil
}

// step takes the rows of a level, and passes their halves on.
type step struct {
	*level
	y           int
	unwritten   []byte
	next        *step // nil for the last level
	reducer     *pyramid.Reducer
	upper, half []byte
}

func newStep(levels []*level) *step {
	s := &step{level: levels[0]}
	if len(levels) > 1 {
		s.next, s.reducer = newStep(levels[1:]), s.plane.reducer(s.bounds().Size())
		s.half = make([]byte, s.next.rowBytes())
	}
	return s
}

// writeBytes are worth a system call. Small levels are written more often, to show the progress.
const writeBytes = 256 << 10

func (s *step) take(row []byte) error {
	y := s.y
	s.y++
	last := s.y == s.Height
	if s.file != nil {
		if s.unwritten = append(s.unwritten, row...); last || int64(len(s.unwritten)) >= min(writeBytes, s.bytes()/128) {
			if _, err := s.file.WriteAt(s.unwritten, s.written.Load()*int64(len(row))); err != nil {
				return err
			}
			s.written.Store(int64(s.y))
			s.unwritten = s.unwritten[:0]
		}
	}
	switch {
	case s.next == nil:
		return nil
	case y%2 == 1:
		s.reducer.Row(s.half, y/2, [][]byte{s.upper, row})
	case last:
		s.reducer.Row(s.half, y/2, [][]byte{row})
	default:
		s.upper = append(s.upper[:0], row...)
		return nil
	}
	return s.next.take(s.half)
}
