package cascade

import (
	"slices"

	"halorun/kernels"
)

// The planes of a video are encoded in segments. The item of a segment replaces the chunk rows of its
// frames. Those have plain rows, and exist only for frames that must wait or are worth a checkpoint.

// IsSegment reports whether the item has the encoded frames of a segment.
func (k Key) IsSegment() bool { return k.From == segment }

// SegmentAt returns the frames of the segment that has a plane.
func (s *Planes) SegmentAt(plane int) kernels.Rows {
	i := lastAtMost(s.Segments, plane)
	return kernels.Rows{Lo: s.Segments[i], Hi: s.Segments[i+1]}
}

// SegmentOf returns the key of the segment that has a plane. If there are no Segments, no item has that key.
func (s *Planes) SegmentOf(plane int) Key {
	if s.Segments == nil {
		return Key{ChunkRow{Plane: -1}, segment}
	}
	return Key{ChunkRow{Plane: s.SegmentAt(plane).Lo, Row: s.Encoder}, segment}
}

// ChunksOf returns the keys of the chunk rows of some frames, in their order.
func (s *Planes) ChunksOf(frames kernels.Rows) (keys []Key) {
	for plane := frames.Lo; plane < frames.Hi; plane++ {
		for row := range s.owned(plane, 0) {
			keys = append(keys, ChunkRow{plane, 0, row}.Chunks())
		}
	}
	return keys
}

// KeepSegment keeps an encoded segment in place of its frames.
func (c *Cascade) KeepSegment(frames kernels.Rows, encoded []byte) error {
	err := c.Put(c.SegmentOf(frames.Lo), func(yield func([]byte, error) bool) {
		slices.Chunk(encoded, pageBytes)(func(page []byte) bool { return yield(page, nil) })
	})
	if err == nil {
		c.DropFrames(frames)
	}
	return err
}

// DropFrames drops the chunk rows of some frames.
func (c *Cascade) DropFrames(frames kernels.Rows) {
	for _, k := range c.ChunksOf(frames) {
		c.Drop(k)
	}
}
