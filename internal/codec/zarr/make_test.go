package zarr

// This file writes arrays as the specifications of Zarr 2 and 3 describe them. It shares no logic with Writer.

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"halorun/kernels/dtype"
)

// values is an array in memory. at returns a little-endian sample, also beyond the shape.
type values struct {
	shape []int
	at    func(index []int) []byte
}

// indexes yields all indexes within a shape, the last axis fastest.
func indexes(shape []int) iter.Seq[[]int] {
	return func(yield func([]int) bool) {
		index := make([]int, len(shape))
		for yield(index) {
			axis := len(shape) - 1
			for ; axis >= 0 && index[axis] == shape[axis]-1; axis-- {
				index[axis] = 0
			}
			if axis < 0 {
				return
			}
			index[axis]++
		}
	}
}

func permuted(list, order []int) (result []int) {
	for _, axis := range order {
		result = append(result, list[axis])
	}
	return result
}

func (v values) transposed(order []int) values {
	own := make([]int, len(order))
	return values{permuted(v.shape, order), func(index []int) []byte {
		for i, axis := range order {
			own[axis] = index[i]
		}
		return v.at(own)
	}}
}

// chunks yields each chunk with its place in the grid.
func (v values) chunks(shape []int) iter.Seq2[[]int, values] {
	grid, own := make([]int, len(shape)), make([]int, len(shape))
	for axis := range grid {
		grid[axis] = (v.shape[axis]-1)/shape[axis] + 1
	}

	return func(yield func([]int, values) bool) {
		for place := range indexes(grid) {
			at := func(index []int) []byte {
				for axis, i := range index {
					own[axis] = place[axis]*shape[axis] + i
				}
				return v.at(own)
			}
			if !yield(place, values{shape, at}) {
				return
			}
		}
	}
}

func (v values) bytes(big bool) (all []byte) {
	for index := range indexes(v.shape) {
		start := len(all)
		all = append(all, v.at(index)...)
		if big {
			slices.Reverse(all[start:])
		}
	}
	return all
}

// form says how an array is stored.
type form struct {
	Version     int
	Axes        string // of tczyx
	Shape       []int
	Chunk       []int // the shape of a file
	Type        dtype.Type
	Big         bool
	Order       []int // of the axes in a file
	Separator   string
	Compression string // or ""

	// Zarr 3
	Keys                           string
	SumBefore, SumAfter            bool  // the compression
	Inner, InnerOrder              []int // of the chunks in a shard, after Order; nil without shards
	IndexFirst, IndexBig, IndexSum bool
}

const fillValue = 7

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

func randomForm(r *rand.Rand) form {
	coin := func() bool { return r.IntN(2) == 0 }
	axes := []byte(oneOf(r, "yx", "cyx", "yxc", "zyx", "czyx", "tzyx", "tczyx"))
	if coin() {
		r.Shuffle(len(axes), func(i, j int) { axes[i], axes[j] = axes[j], axes[i] })
	}

	o := form{Version: 3, Axes: string(axes), Type: oneOf(r, dtype.All()...), Big: coin(), Separator: oneOf(r, ".", "/")}
	o.Compression = oneOf(r, "", "", "blosc", "gzip", "lz4", "zlib", "zstd")
	for _, axis := range axes {
		size := 1 + r.IntN(3)
		if axis == 'x' || axis == 'y' {
			size = 1 + r.IntN(9)
		}
		o.Shape = append(o.Shape, size)
		o.Chunk = append(o.Chunk, 1+r.IntN(size+1))
	}

	o.Order = firstNumbers(len(axes))
	if r.IntN(3) == 0 {
		o.Version = 2
		if coin() {
			slices.Reverse(o.Order)
		}
		return o
	}

	o.Keys, o.SumBefore, o.SumAfter = oneOf(r, "default", "v2"), r.IntN(4) == 0, r.IntN(4) == 0
	if coin() {
		o.Order = r.Perm(len(axes))
	}
	if coin() {
		o.Inner, o.InnerOrder = permuted(o.Chunk, o.Order), oneOf(r, firstNumbers(len(axes)), r.Perm(len(axes)))
		o.IndexFirst, o.IndexBig, o.IndexSum = coin(), coin(), coin()
		for axis := range o.Chunk {
			o.Chunk[axis] *= 1 + r.IntN(2)
		}
	}
	return o
}

// randomValues returns an array whose end along one axis may have only the fill value.
func (o form) randomValues(r *rand.Rand) values {
	count, _ := product(o.Shape, math.MaxInt)
	all, fill := make([]byte, count*o.Type.Bytes()), o.Type.Sample(fillValue)
	for i := range count {
		o.Type.Set(all, i, float64(fillValue+1+r.IntN(max(100, int(min(o.Type.White(), 1<<30))-fillValue))))
	}

	filled := slices.Clone(o.Shape)
	axis := r.IntN(len(filled))
	filled[axis] = 1 + r.IntN(filled[axis])

	return values{o.Shape, func(index []int) []byte {
		at := 0
		for axis, i := range index {
			if i >= filled[axis] {
				return fill
			}
			at = at*o.Shape[axis] + i
		}
		return all[at*len(fill):][:len(fill)]
	}}
}

// write stores an array without the chunks that have only the fill value.
func (o form) write(f *folder, v values) {
	o.writeMetadata(f)
	for place, chunk := range v.chunks(o.Chunk) {
		var parts []string
		if o.Keys == "default" {
			parts = []string{"c"}
		}
		for _, i := range place {
			parts = append(parts, strconv.Itoa(i))
		}

		encode := o.encodeChunk
		if o.Inner != nil {
			encode = o.encodeShard
		}
		if stored := encode(chunk.transposed(o.Order)); stored != nil {
			f.files[strings.Join(parts, o.Separator)] = stored
		}
	}
}

func (o form) writeMetadata(f *folder) {
	names := strings.Split(o.Axes, "")
	if o.Version == 2 {
		fields := jsonObject{"chunks": o.Chunk, "fill_value": fillValue, "dimension_separator": o.Separator}
		fields["dtype"] = fmt.Sprintf("%s%.1s%d", map[bool]string{false: "<", true: ">"}[o.Big], o.Type, o.Type.Bytes())
		if o.Order[0] != 0 {
			fields["order"] = "F"
		}
		if o.Compression != "" {
			fields["compressor"] = jsonObject{"id": o.Compression}
		}
		f.putArray2("", o.Shape, fields)
		f.put(".zattrs", jsonObject{"_ARRAY_DIMENSIONS": names})
		return
	}

	transpose := func(order []int) []any { return []any{named("transpose", jsonObject{"order": order})} }
	plain := func(big bool) []any {
		return []any{named("bytes", jsonObject{"endian": map[bool]string{false: "little", true: "big"}[big]})}
	}
	optional := func(name string, used bool) []any { return map[bool][]any{true: {jsonObject{"name": name}}}[used] }

	codecs := slices.Concat(plain(o.Big), optional("crc32c", o.SumBefore), optional(o.Compression, o.Compression != ""))
	codecs = append(codecs, optional("crc32c", o.SumAfter)...)
	if o.Inner != nil {
		codecs = []any{named("sharding_indexed", jsonObject{
			"chunk_shape": o.Inner, "codecs": append(transpose(o.InnerOrder), codecs...),
			"index_codecs":   append(plain(o.IndexBig), optional("crc32c", o.IndexSum)...),
			"index_location": map[bool]string{false: "end", true: "start"}[o.IndexFirst],
		})}
	}
	f.putArray("", o.Shape, jsonObject{
		"data_type": o.Type, "fill_value": fillValue, "dimension_names": names, "codecs": append(transpose(o.Order), codecs...),
		"chunk_grid": regular(o.Chunk...), "chunk_key_encoding": named(o.Keys, jsonObject{"separator": o.Separator}),
	})
}

func (o form) encodeChunk(v values) []byte {
	if len(bytes.ReplaceAll(v.bytes(false), o.Type.Sample(fillValue), nil)) == 0 {
		return nil
	}

	stored := v.bytes(o.Big)
	if o.SumBefore {
		stored = withChecksum(stored)
	}
	stored = compressed(o.Compression, stored)
	if o.SumAfter {
		stored = withChecksum(stored)
	}
	return stored
}

func (o form) encodeShard(v values) []byte {
	var chunks [][]byte
	for _, chunk := range v.chunks(o.Inner) {
		chunks = append(chunks, o.encodeChunk(chunk.transposed(o.InnerOrder)))
	}
	body := slices.Concat(chunks...)
	if len(body) == 0 {
		return nil
	}

	at := 0
	if o.IndexFirst {
		at = 16*len(chunks) + map[bool]int{true: 4}[o.IndexSum]
	}
	var index []byte
	order := map[bool]binary.AppendByteOrder{false: binary.LittleEndian, true: binary.BigEndian}[o.IndexBig]
	for _, chunk := range chunks {
		offset, size := uint64(at), uint64(len(chunk))
		if chunk == nil {
			offset, size = math.MaxUint64, math.MaxUint64
		}
		index = order.AppendUint64(order.AppendUint64(index, offset), size)
		at += len(chunk)
	}
	if o.IndexSum {
		index = withChecksum(index)
	}

	if o.IndexFirst {
		return append(index, body...)
	}
	return append(body, index...)
}

func withChecksum(b []byte) []byte {
	return binary.LittleEndian.AppendUint32(slices.Clip(b), crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// The encoders are kept, since making one takes longer than encoding a chunk.
var (
	gzipEncoder    = gzip.NewWriter(nil)
	zlibEncoder    = zlib.NewWriter(nil)
	zstdEncoder, _ = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest))
)

// compressed cannot fail, since it writes to memory.
func compressed(name string, data []byte) []byte {
	var packed bytes.Buffer
	le := binary.LittleEndian
	switch name {
	case "":
		return data
	case "zstd":
		return zstdEncoder.EncodeAll(data, nil)
	case "blosc": // a frame whose flag says that the bytes were copied
		header, _ := binary.Append([]byte{2, 1, 2, 1}, le, []uint32{uint32(len(data)), uint32(len(data)), uint32(len(data) + 16)})
		return append(header, data...)
	case "lz4":
		block := make([]byte, lz4.CompressBlockBound(len(data)))
		n, _ := lz4.CompressBlock(data, block, nil)
		return append(le.AppendUint32(nil, uint32(len(data))), block[:n]...)
	case "gzip":
		gzipEncoder.Reset(&packed)
		_, _ = gzipEncoder.Write(data)
		_ = gzipEncoder.Close()
	case "zlib":
		zlibEncoder.Reset(&packed)
		_, _ = zlibEncoder.Write(data)
		_ = zlibEncoder.Close()
	}
	return packed.Bytes()
}

// size returns the size along an axis, which is 1 if the array lacks the axis.
func (o form) size(axis byte) int {
	if i := strings.IndexByte(o.Axes, axis); i >= 0 {
		return o.Shape[i]
	}
	return 1
}

// box returns the pixels of a part of a page, with the given bands, from 1. Pages run along z first, then along time.
func (o form) box(v values, page, x, y, width, height int, bands []int) (pixels []byte) {
	index := make([]int, len(o.Axes))
	for at := range indexes([]int{height, width, len(bands)}) {
		place := [...]int{page / o.size('z'), bands[at[2]] - 1, page % o.size('z'), y + at[0], x + at[1]}
		for i, axis := range o.Axes {
			index[i] = place[strings.IndexRune("tczyx", axis)]
		}
		pixels = append(pixels, v.at(index)...)
	}
	return pixels
}

func (o form) allBands() []int { return firstNumbers(o.size('c') + 1)[1:] }
