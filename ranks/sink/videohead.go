package sink

import (
	"context"
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"halorun/comm"
	"halorun/internal/machine"
	"halorun/internal/raster"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/ranks/group"
)

// The head encodes for the members that lack its encoder. Each of their threads has a tag:
//
//	thread ── the first plane of a segment, its rows, an empty message ──► head
//	thread ◄─ the encoded segment ──────────────────────────────────────── head
//
// An empty message in place of a plane ends this.

// withEncoders calls work with an encoder for each thread. All members call it.
func (s *video) withEncoders(ctx context.Context, work func(context.Context, []raster.FrameEncoder) error) error {
	const bytesPerPixel = 200 // of x264's frames, and of what it looks ahead at
	_, available := machine.Memory()
	s.turns = semaphore.NewWeighted(max(1, available/2/int64(bytesPerPixel*s.Output.Width*s.Output.Height)))

	g, ctx := errgroup.WithContext(ctx)
	encoders, begin := make([]raster.FrameEncoder, s.plan.Threads), hostEncoder(s.Output, ctx)
	var toHead []headSegment
	for thread := range encoders {
		tag := s.group.Tag()
		encoders[thread] = raster.FrameEncoder{Cascade: s.cascade, Begin: begin}
		if !s.encodes(s.group.Rank()) {
			toHead = append(toHead, headSegment{ctx, s.group, tag})
			encoders[thread].Begin = toHead[thread].begin
		}
		for member := range s.sums {
			if s.group.IsHead() && !s.encodes(member) {
				g.Go(func() error { return s.encodeFor(ctx, member, tag) })
			}
		}
	}

	return group.WaitWith(g, func() error {
		err := work(ctx, encoders)
		for i := 0; i < len(toHead) && err == nil; i++ {
			err = toHead[i].Write(nil)
		}
		return err
	})
}

// encodeFor encodes the segments of another member's thread.
func (s *video) encodeFor(ctx context.Context, member int, tag comm.Tag) error {
	begin := hostEncoder(s.Output, ctx)
	for {
		b, err := s.group.RecvBytes(ctx, member, tag, math.MaxInt)
		if err != nil || len(b) == 0 {
			return err
		}
		if s.turns.Acquire(ctx, 1) != nil {
			return context.Cause(ctx)
		}
		segment, err := begin(s.cascade.SegmentAt(int(binary.LittleEndian.Uint32(b))))
		for err == nil && len(b) > 0 {
			if b, err = s.group.RecvBytes(ctx, member, tag, math.MaxInt); err == nil {
				err = segment.Write(b)
			}
		}
		if err == nil {
			b, err = segment.End()
		}
		s.turns.Release(1)
		if err == nil {
			err = s.group.Send(ctx, member, tag, b)
		}
		if err != nil {
			return err
		}
	}
}

// headSegment is a worker.Segment that the head encodes.
type headSegment struct {
	ctx   context.Context
	group *group.Group
	tag   comm.Tag
}

func (h headSegment) begin(frames kernels.Rows) (worker.Segment, error) {
	return h, h.Write(binary.LittleEndian.AppendUint32(nil, uint32(frames.Lo)))
}

func (h headSegment) Write(rows []byte) error {
	return h.group.SendAsked(h.ctx, h.group.Head, h.tag, rows)
}

func (h headSegment) End() ([]byte, error) {
	if err := h.Write(nil); err != nil {
		return nil, err
	}
	return h.group.RecvBytes(h.ctx, h.group.Head, h.tag, math.MaxInt)
}

// encoderNotices names the hosts that have not encoded their frames.
func (s *video) encoderNotices() []string {
	var hosts []string
	for member := range s.sums {
		if host := s.group.Host(member); !s.encodes(member) && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	if hosts == nil {
		return nil
	}
	return []string{"the head has encoded the frames of " + strings.Join(hosts, ", ") + "; with its PyAV or ffmpeg, hosts encode their own"}
}
