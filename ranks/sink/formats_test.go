package sink

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sync"
	"testing"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/rowbuf"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/worker"
	"halorun/kernels"
)

// The toy formats in this file have tiny pieces of varying sizes, and report each call as an event.

const imageRows, segmentRows, chunkRows, segmentFrames = 144, 4, 16, 4

func imageIn(format string) raster.Output {
	return raster.Output{Format: format, Image: metadata.Image{Width: 8, Height: imageRows, Channels: 1}}
}

func stackIn(format string) raster.Output {
	o := imageIn(format)
	o.Height, o.Stacked = chunkRows, true
	o.Stack = &raster.OutputStack{Arrangement: &raster.Arrangement{Count: 8}, Forms: []raster.Output{o}}
	return o
}

// processes has the processes of the present job by their Output.Python.
var processes sync.Map

func processOf(python string) *process {
	found, _ := processes.Load(python)
	p, _ := found.(*process)
	return p
}

var _ = []*raster.Format{
	raster.Register(raster.Format{
		Name: "segments", Writes: raster.Encoding{Encoder: newToyEncoder, Joiner: newToyJoiner, Parts: true, Note: 1},
	}),
	raster.Register(raster.Format{Name: "serial", Writes: raster.Encoding{Encoder: newToyEncoder, Joiner: newToyJoiner}}),
	raster.Register(raster.Format{Name: "pyramid", Writes: raster.Encoding{Container: newToyFile, Stack: toyStack}}),
	raster.Register(raster.Format{
		Name: "folder", Writes: raster.Encoding{Container: newToyFolder}, Kind: raster.OutputKind{Folder: new(storage.Folder)},
	}),
	raster.Register(raster.Format{Name: "reversed", Kind: raster.OutputKind{Pieces: newToyFile, Join: reverse}}),
	raster.Register(raster.Format{
		Name: "video", Writes: raster.Encoding{Video: struct{ raster.Video }{}, Stack: toyStack},
		Kind: raster.OutputKind{Join: reverse, Pieces: func(o raster.Output) (pyramid.Container, error) { return o.PlainRows(), nil }},
	}),
}

// pack appends rows, and some bytes whose number depends on them.
func pack(dst []byte, rows [][]byte) []byte {
	return append(rowbuf.Append(dst, rows), "++++"[:rows[0][0]%5]...)
}

type toyEncoder struct{ *process }

func newToyEncoder(o raster.Output) raster.Encoder { return toyEncoder{processOf(o.Python)} }

func (toyEncoder) SegmentRows() int { return segmentRows }
func (toyEncoder) Bound() int       { return 1 << 10 }

func (e toyEncoder) Encode(dst []byte, y int, rows [][]byte) ([]byte, error) {
	if err := e.does("encode"); err != nil {
		return nil, err
	}
	return append(pack(dst, rows), byte(y)), nil
}

// toyJoiner ends a file with the sizes and the notes of its segments.
type toyJoiner struct {
	*process
	to    io.Writer
	index []byte
}

func newToyJoiner(o raster.Output, _ raster.Encoder, to raster.Destination) raster.Joiner {
	return &toyJoiner{process: processOf(o.Python), to: to}
}

func (j *toyJoiner) write(b []byte) error {
	_, err := j.to.Write(b)
	return err
}

func (j *toyJoiner) Begin() error  { return j.write([]byte("header")) }
func (j *toyJoiner) Finish() error { return j.write(j.index) }

func (j *toyJoiner) Skip(size int, note []byte) error {
	j.index = append(j.index, byte(size), note[0])
	return j.does("frame")
}

func (j *toyJoiner) WriteSegment(b []byte) error {
	size := len(b) - 1
	j.index = append(j.index, byte(size), b[size])
	return j.write(b[:size])
}

// toyChunks has three levels. The first piece of each chunk is empty.
type toyChunks struct{ out raster.Output }

type toyFile struct{ toyChunks }
type toyFolder struct{ toyChunks }

func newToyFile(o raster.Output) (pyramid.Container, error)   { return toyFile{toyChunks{o}}, nil }
func newToyFolder(o raster.Output) (pyramid.Container, error) { return toyFolder{toyChunks{o}}, nil }

func (c toyChunks) Layout() pyramid.Layout {
	l := pyramid.Layout{Chunk: pyramid.Size{Width: 8, Height: chunkRows}, Pieces: 2}
	for level := range 3 {
		l.Levels = append(l.Levels, pyramid.Size{Width: c.out.Width >> level, Height: c.out.Height >> level})
	}
	return l
}

func (c toyChunks) Encode(dst []byte, sizes []uint32, _ pyramid.Chunk, rows [][]byte) ([]byte, error) {
	all := pack(dst, rows)
	sizes[0], sizes[1] = 0, uint32(len(all)-len(dst))
	return all, processOf(c.out.Python).does("encode")
}

func (f toyFile) Header(sizes [][]uint32) ([]byte, error) {
	return fmt.Append(nil, sizes), processOf(f.out.Python).does("frame")
}

func (toyFolder) Name(c pyramid.Chunk, piece int) string {
	return fmt.Sprintf("%d.%d.%d.%d", c.Level, c.Row, c.Column, piece)
}

func (f toyFolder) Metadata(pyramid.ReadFile) ([]pyramid.Entry, error) {
	return []pyramid.Entry{{Name: "index", Content: []byte("complete")}}, processOf(f.out.Python).does("frame")
}

func toyStack(o raster.Output, planes *cascade.Planes) error {
	planes.File = o.PlainRows()
	for frame := 0; o.IsVideo() && frame <= o.Stack.Count; frame += segmentFrames {
		planes.Segments = append(planes.Segments, frame)
	}
	return nil
}

// reverse writes a file backwards.
func reverse(_ context.Context, _ raster.Output, file *scratch.File, collect func(io.WriterAt) error, write func([]byte) error) error {
	if err := collect(file); err != nil {
		return err
	}
	all, err := io.ReadAll(file.Descriptor())
	slices.Reverse(all)
	for b := range slices.Chunk(all, 500) {
		if err == nil {
			err = write(b)
		}
	}
	return err
}

// useToyEncoders replaces PyAV and ffmpeg. The encoder of host c gives other bytes.
func useToyEncoders(t *testing.T) {
	find, begin := findEncoder, hostEncoder
	t.Cleanup(func() { findEncoder, hostEncoder = find, begin })
	version := func(p *process) int { return max(1, int(p.host-'a')) }
	findEncoder = func(_ context.Context, python string) (*worker.Encoder, error) {
		p := processOf(python)
		if err := p.does("find encoder"); err != nil {
			return nil, err
		}
		return &worker.Encoder{Sum: version(p)}, nil
	}
	hostEncoder = func(o raster.Output, _ context.Context) func(kernels.Rows) (worker.Segment, error) {
		return func(frames kernels.Rows) (worker.Segment, error) {
			p := processOf(o.Python)
			return &toySegment{p, []byte{byte(version(p)), byte(frames.Lo)}}, p.does("begin segment")
		}
	}
}

type toySegment struct {
	*process
	content []byte
}

func (s *toySegment) Write(rows []byte) error {
	s.content = append(s.content, rows...)
	return s.does("encode")
}

func (s *toySegment) End() ([]byte, error) {
	return fmt.Append(nil, crc32.ChecksumIEEE(s.content)), s.does("end segment")
}

// toyFilm returns the video that the head's encoder makes of some frames.
func toyFilm(rows [][]byte, height int) (file []byte) {
	for y := 0; y < len(rows); y += segmentFrames * height {
		file = fmt.Append(file, crc32.ChecksumIEEE(rowbuf.Append([]byte{1, byte(y / height)}, rows[y:][:segmentFrames*height])))
	}
	slices.Reverse(file)
	return file
}
