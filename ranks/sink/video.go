package sink

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/rowset"
	"halorun/internal/storage"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// video is the sink of a video. Its pieces are segments, which the head joins.
//
//	a thread has all frames of a segment ──► an encoder, while it computes ────────────────► segment
//	threads take its frames in turn ──► one member's encoder (videoteam.go) ───────────────► segment
//	one has only some ──► plain frames, as items ──► one member, at the end ──► an encoder ──► segment
//
// The frames of a slow function become items in any case, so that the ledger has them until their
// segment is encoded. A member whose encoder differs from the head's uses that of the head (videohead.go).
type video struct {
	*levels
	sums  []int               // by member: worker.Encoder.Sum, or 0 if it has none
	turns *semaphore.Weighted // of the encoders that the head runs for others
}

// Tests replace these functions, which start PyAV or ffmpeg.
var findEncoder, hostEncoder = worker.FindEncoder, raster.Output.Encodes

func newVideo(m *member) *video {
	s := &video{levels: newLevels(m)}
	s.to = filePlacer(m, s)
	return s
}

// Open implements Sink.
func (s *video) Open(ctx context.Context, g *group.Group, resumed bool) (o plan.Output, _ error) {
	own, err := findEncoder(ctx, s.Output.Python)
	if err != nil && g.IsHead() {
		return o, err
	}
	if s.sums, err = group.Allgather(ctx, g, cmp.Or(own, new(worker.Encoder)).Sum); err != nil {
		return o, fmt.Errorf("compare the encoders of all ranks: %w", err)
	}
	s.cascade.Encoder = s.sums[g.Head]
	return s.levels.Open(ctx, g, resumed)
}

// encodes reports whether a member has the head's encoder.
func (s *video) encodes(member int) bool { return s.sums[member] == s.cascade.Encoder }

// Write implements Sink.
func (s *video) Write(ctx context.Context, start Threads) error {
	return s.withEncoders(ctx, func(ctx context.Context, encoders []raster.FrameEncoder) error {
		var threads []frameThread
		inOrder := s.plan.Plane == plan.AllPlanes && !s.Output.InTurns()
		for i, runs := range s.plan.Last().ThreadsOf(s.group.Rank(), s.plan.Threads) {
			t := frameThread{video: s, encoder: encoders[i], keeper: s.threads[i], since: time.Now()}
			if inOrder {
				t.rows = rowset.Union(runs)
			}
			threads = append(threads, t)
		}

		g, ctx := errgroup.WithContext(ctx)
		if inOrder && !s.RunsCode {
			s.startTeams(ctx, g, threads)
		}
		start(ctx, g, func(thread int, tile kernels.Rows, rows [][]byte) ([][]byte, error) {
			return rows, threads[thread].put(ctx, tile.Lo, rows[:tile.Len()])
		})
		return g.Wait()
	})
}

// frameThread takes the frames of one thread.
type frameThread struct {
	*video
	encoder raster.FrameEncoder
	keeper  *cascade.Thread
	rows    rowset.Set                // that it gets in their order
	toTeam  func(rows [][]byte) error // nil unless it is in a team

	since     time.Time     // when it has taken the latest rows
	computing time.Duration // since the present frame began
	costly    bool          // the present frame is worth a checkpoint
}

// A frame is worth a checkpoint if it takes about ten times as long to compute as to record.
const costlyFrame, costlyByte = 2 * time.Millisecond, 12 * time.Nanosecond

func (t *frameThread) put(ctx context.Context, y int, rows [][]byte) (err error) {
	if t.toTeam != nil {
		return t.toTeam(rows)
	}
	c := t.cascade
	plane := c.PlaneAt(y)
	t.computing += time.Since(t.since)
	defer func() { t.since = time.Now() }()
	if y == c.Top(plane) {
		t.costly = t.RunsCode && t.computing > costlyFrame+costlyByte*time.Duration(t.Output.Height*len(rows[0]))
		t.computing = 0
	}

	frames := c.SegmentAt(plane)
	own := t.rows.Within(kernels.Rows{Lo: c.Top(frames.Lo), Hi: c.Top(frames.Hi)})
	hasAll := own.Len() == frames.Len()*t.Output.Height
	var kept, encoded bool
	stop := t.Meter.Time(meter.Write)
	if !hasAll || (t.costly && t.Ledger.Active()) {
		kept, err = t.keeper.Put(ctx, plane, y-c.Top(plane), rows)
	}
	if hasAll && err == nil {
		encoded, err = t.encoder.Put(y, rows)
	}
	stop()

	if err == nil && (kept || encoded) {
		t.Ledger.SaveItems(encoded)
		t.step("gather")
	}
	return err
}

// Finish implements Sink.
func (s *video) Finish(ctx context.Context) error {
	return s.finish(ctx, s.encodeRest, func() ([]piece, error) {
		var own []int
		for _, k := range s.items() {
			if k == s.cascade.SegmentOf(k.Plane) {
				own = append(own, sort.SearchInts(s.cascade.Segments, k.Plane))
			}
		}
		all, err := s.placePieces(ctx, s, s.to, own, nil)
		for i := range all { // the bytes of a segment count for its first frame
			all[i].Key = s.cascade.Number(cascade.ChunkRow{Plane: s.cascade.Segments[i]})
		}
		return all, err
	})
}

// encodeRest encodes the segments whose frames have waited. In each round, a thread gets one at most,
// so few frames are on two disks at a time.
func (s *video) encodeRest(ctx context.Context) error {
	claims, err := group.Allgather(ctx, s.group, s.claim(s.cascade.Keys()))
	if err != nil {
		return fmt.Errorf("collect the segments of all ranks: %w", err)
	}
	all := newInventory(s.cascade.Planes)
	all.add(claims)
	left := slices.DeleteFunc(slices.Clone(s.cascade.Segments[:s.count()]), func(plane int) bool { return all.has(s.cascade.SegmentOf(plane)) })

	var encoders []int
	for member := range s.group.Size() {
		if s.encodes(member) && !s.group.Leaves(member) {
			encoders = append(encoders, member)
		}
	}
	for round := range slices.Chunk(left, len(encoders)*s.plan.Threads) {
		var moves []itemMove
		var own []kernels.Rows
		for i, plane := range round {
			frames, to := s.cascade.SegmentAt(plane), encoders[i%len(encoders)]
			moves = append(moves, s.movesOf(frames, claims, to)...)
			if to == s.group.Rank() {
				own = append(own, frames)
			}
		}
		if err := s.moveItems(ctx, s.group.Tag(), moves); err != nil {
			return fmt.Errorf("send frames to their encoders: %w", err)
		}
		if err := s.encodeKept(ctx, own); err != nil {
			return err
		}
	}
	return nil
}

// movesOf returns the moves that give a member some frames.
func (s *video) movesOf(frames kernels.Rows, claims []itemClaim, to int) (moves []itemMove) {
	for _, k := range s.cascade.ChunksOf(frames) {
		has := func(c itemClaim) bool { return c.Chunks.Has(rowset.One(s.cascade.Number(k.ChunkRow))) }
		if from := slices.IndexFunc(claims, has); from >= 0 && !has(claims[to]) {
			moves = append(moves, itemMove{k, from, to})
		}
	}
	return moves
}

func (s *video) encodeKept(ctx context.Context, segments []kernels.Rows) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, frames := range segments {
		g.Go(func() error {
			defer s.Meter.Time(meter.Write)()
			return (&raster.FrameEncoder{Cascade: s.cascade, Begin: hostEncoder(s.Output, ctx)}).EncodeKept(frames)
		})
	}
	err := g.Wait()
	if err == nil {
		s.Ledger.SaveItems(true)
	}
	return err
}

func (s *video) count() int { return len(s.cascade.Segments) - 1 }

func (s *video) content(key int) storage.Content {
	return s.cascade.Pages(s.cascade.SegmentOf(s.cascade.Segments[key]))
}

func (s *video) describe(key int) (piece, error) {
	p := piece{Key: key}
	for page, err := range s.content(key) {
		if err != nil {
			return p, err
		}
		p.Sizes = append(p.Sizes, uint32(len(page)))
	}
	return p, nil
}

func (s *video) frame([]piece) (*raster.Frame, error) {
	s.Notify(s.encoderNotices())
	return new(raster.Frame), nil
}
