package zarr

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/portable"
	"halorun/kernels/dtype"
)

// readPiece returns the file of a channel in the smallest level, or fs.ErrNotExist.
type readPiece func(channel int) ([]byte, error)

// withWindows returns the channels, each with a window: the range of values that viewers show from
// black to white. Most images of more than 8 bits would look black in the range of their type. So
// they get the range of the smallest level, which is one chunk in each slab (the planes that share
// chunks).
func (w *Writer) withWindows(slab int, read readPiece) ([]metadata.Channel, error) {
	channels := slices.Clone(w.Axes.Channels)
	for i := range channels {
		switch c := &channels[i]; {
		case c.Window != [2]float64{}:
		case w.Type == dtype.Uint8, w.isAlpha(i), w.Parent != nil: // its last level may have many chunks
			c.Window[1] = w.Type.White()
		default:
			samples, err := w.smallestLevelSamples(slab, read, i)
			if err != nil {
				return nil, fmt.Errorf("read the smallest level back: %w", err)
			}
			c.Window = w.window(samples)
		}
	}
	if w.isRGB() && !slices.ContainsFunc(w.Axes.Channels, func(c metadata.Channel) bool { return c.Window != [2]float64{} }) {
		all := widest(widest(channels[0].Window, channels[1].Window), channels[2].Window) // so that hues stay
		all[0] = min(all[0], 0)
		channels[0].Window, channels[1].Window, channels[2].Window = all, all, all
	}
	return channels, nil
}

func widest(a, b [2]float64) [2]float64 { return [2]float64{min(a[0], b[0]), max(a[1], b[1])} }

// window returns the range of the valid samples. It is never empty.
func (w *Writer) window(samples []byte) [2]float64 {
	all := [2]float64{math.Inf(1), math.Inf(-1)}
	missing, marked := w.Nodata.In(w.Type)
	for i := range len(samples) / w.Type.Bytes() {
		v := w.Type.At(samples, i)
		if all[0] < v && v < all[1] { // min and max are slow for floating point
			continue
		}
		if portable.IsFinite(v) && (!marked || v != missing) {
			all = widest(all, [2]float64{v, v})
		}
	}
	switch {
	case all[0] < all[1]:
		return all
	case all[0] == all[1] && all[0] != 0:
		return widest(all, [2]float64{})
	}
	return [2]float64{0, 1}
}

// smallestLevelSamples returns the samples of a channel in a slab of the last level, or none if all are the fill value.
func (w *Writer) smallestLevelSamples(slab int, read readPiece, channel int) ([]byte, error) {
	const indexBytes = indexEntryBytes + crc32.Size
	last := len(w.layout.Levels) - 1
	file, err := read(channel)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if !w.Zarr2 {
		file = file[:max(0, len(file)-indexBytes)]
	}
	size := w.layout.Levels[last]
	plane, stored := size.Width*size.Height*w.Type.Bytes(), io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file)))
	n := plane * w.layout.Slab(last, 0).Len()
	padded, err := new(unpacker).unpack(packing{compressor: compressors[w.Compression]}, nil, 0, n, n, stored)
	if err != nil {
		return nil, err
	}
	return padded[:plane*w.layout.Slab(last, slab).Len()], nil
}
