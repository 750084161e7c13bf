package raster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"image/gif"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

var errWriteFault = errors.New("write fault")

// faultyTarget is a file or a folder that fails one of its calls, and takes all others.
type faultyTarget struct {
	appendedFile
	calls, failAt int
}

func (f *faultyTarget) next() error {
	if f.calls++; f.calls == f.failAt {
		return errWriteFault
	}
	return nil
}

func (f *faultyTarget) WriteAt(ctx context.Context, at int64, bufs ...[]byte) error {
	return cmp.Or(f.next(), f.appendedFile.WriteAt(ctx, at, bufs...))
}

func (f *faultyTarget) Put(context.Context, string, []byte) error { return f.next() }

func (f *faultyTarget) Get(context.Context, string) ([]byte, error) { return nil, fs.ErrNotExist }

// writeUntilError writes all planes, and stops at the first error.
func writeUntilError(t *testing.T, o Output, to storage.Writer) error {
	if err := o.Check(); err != nil {
		t.Fatal(err)
	}
	w := NewWriter(t.Context(), to, o, false)
	defer w.Abort()

	err, rows := w.Begin(), slices.Collect(slices.Chunk(slope(o, 0), o.Width*o.PixelBytes()))
	for plane := 0; err == nil && plane < cmp.Or(o.Stack, &OutputStack{Arrangement: &Arrangement{Count: 1}}).Count; plane++ {
		err = w.WriteRows(plane*o.Height, rows)
	}
	if err != nil {
		return err
	}
	return w.Finish()
}

// outputsOfAllWriters returns a small image for each way of writing.
func outputsOfAllWriters() map[string]Output {
	of := func(format string, tiling Tiling) Output {
		o := outputOf(18, 2, 1, format, 90)
		o.Tiling, o.Scratch = tiling, scratch.InMemory
		return o
	}
	stack := func(o Output, planes int) Output {
		o = stackOf([]Output{o}, along(1, 1, planes))
		o.Stack.AlongZ, o.Scratch, o.Stack.Forms[0].Scratch = true, scratch.InMemory, scratch.InMemory
		return o
	}
	reordered := of("npy", Tiling{})
	reordered.Channels, reordered.Axes = 2, "cyx"
	patches := of("pgm", Tiling{})
	patches.Cut = &Cut{Patches: Patches{Side: 2, Stride: 8}, Across: 3, Down: 1}
	patches.Cut.At = func(int, int) Output { return outputOf(2, 2, 1, "pgm", 0) }
	return map[string]Output{
		"rows": of("pgm", Tiling{}), "converted rows": of("ppm", Tiling{}), "segments": of("jpeg", Tiling{}),
		"tiles": of("tiff", Tiling{Block: 16}), "stack": stack(of("tiff", Tiling{}), 2), "reordered": reordered,
		"lone rows": stack(of("pgm", Tiling{}), 1), "lone segments": stack(of("jpeg", Tiling{}), 1),
		"animation": stack(of("gif", Tiling{}), 2), "folder": of("ome-zarr", Tiling{Block: 16}), "patches": patches,
	}
}

// A write that fails once leaves a hole, even if all later ones succeed.
func TestEachFailedWriteIsReported(t *testing.T) {
	for name, o := range outputsOfAllWriters() {
		sound := new(faultyTarget)
		if err := writeUntilError(t, o, sound); err != nil || sound.calls == 0 {
			t.Fatalf("%s: %d calls, and the error %v", name, sound.calls, err)
		}
		for at := 1; at <= sound.calls; at++ {
			if err := writeUntilError(t, o, &faultyTarget{failAt: at}); !errors.Is(err, errWriteFault) {
				t.Errorf("%s, call %d of %d fails: got the error %v", name, at, sound.calls, err)
			}
		}
	}
}

func TestAnimationHasAllFrames(t *testing.T) {
	o := outputsOfAllWriters()["animation"]

	file := encodeTiny(t, o, [][]byte{slope(o, 0), slope(o, 1)})

	if all, err := gif.DecodeAll(bytes.NewReader(file)); err != nil || len(all.Image) != 2 {
		t.Errorf("got %+v and the error %v", all, err)
	}
}

func TestFolderIsNotWrittenToAFile(t *testing.T) {
	o := outputsOfAllWriters()["folder"]
	if err := writeUntilError(t, o, new(appendedFile)); !errors.Is(err, errNoFolder) {
		t.Errorf("got the error %v", err)
	}
	if err := PutMetadata(t.Context(), new(appendedFile), o.Planes().Folder); !errors.Is(err, errNoFolder) {
		t.Errorf("its metadata get the error %v", err)
	}
}

func TestReorderedFileNeedsAllItsPieces(t *testing.T) {
	for _, name := range []string{"reordered", "lone rows"} {
		o := outputsOfAllWriters()[name]
		discard := func([]byte) error { return nil }

		if err := o.Reorder(t.Context(), func(io.WriterAt) error { return errWriteFault }, discard); !errors.Is(err, errWriteFault) {
			t.Errorf("%s: after a failure, got the error %v", name, err)
		}
		if err := o.Reorder(t.Context(), func(io.WriterAt) error { return nil }, discard); err == nil {
			t.Errorf("%s: a file was made without pieces", name)
		}
		o.Scratch = func() (*os.File, error) { return nil, errWriteFault }
		if err := writeUntilError(t, o, new(appendedFile)); !errors.Is(err, errWriteFault) {
			t.Errorf("%s: without a scratch file, got the error %v", name, err)
		}
	}
}

func TestLonePlaneIsNotWrittenWithoutItsMetadata(t *testing.T) {
	o := outputsOfAllWriters()["lone rows"]
	o.Stack.Meta = func(int) (metadata.Metadata, error) { return metadata.Metadata{}, errWriteFault }

	if err := writeUntilError(t, o, new(appendedFile)); !errors.Is(err, errWriteFault) {
		t.Errorf("got the error %v", err)
	}
}

// fakeSegments has segments of two rows, and counts those that it joins.
type fakeSegments struct {
	Encoder
	joined              int
	ofEncoder, ofJoiner error
}

func (f *fakeSegments) SegmentRows() int                             { return 2 }
func (f *fakeSegments) Encode([]byte, int, [][]byte) ([]byte, error) { return nil, f.ofEncoder }
func (f *fakeSegments) Begin() error                                 { return nil }
func (f *fakeSegments) Finish() error                                { return nil }

func (f *fakeSegments) WriteSegment([]byte) error {
	f.joined++
	return f.ofJoiner
}

func TestSegmentsAreJoinedOnlyInOrder(t *testing.T) {
	rows := func(y, n int) func(*SegmentWriter) error {
		return func(w *SegmentWriter) error { return w.WriteRows(y, slices.Repeat([][]byte{{0}}, n)) }
	}
	segment := func(y int) func(*SegmentWriter) error {
		return func(w *SegmentWriter) error { return w.WriteSegment(y, nil) }
	}
	for name, c := range map[string]struct {
		fake           fakeSegments
		first, refused func(*SegmentWriter) error
		joined         int
	}{
		"twice":                {first: segment(0), refused: segment(0), joined: 1},
		"with a gap":           {first: segment(0), refused: segment(4), joined: 1},
		"after a single row":   {first: rows(0, 1), refused: segment(1)},
		"after a failed one":   {fakeSegments{ofJoiner: errWriteFault}, segment(0), segment(2), 1},
		"that is not encoded":  {fakeSegments{ofEncoder: errWriteFault}, rows(0, 0), rows(0, 2), 0},
		"whose rows were held": {fakeSegments{ofEncoder: errWriteFault}, rows(0, 1), rows(1, 1), 0},
		"after an encoder's error": {fakeSegments{ofEncoder: errWriteFault}, func(w *SegmentWriter) error {
			return cmp.Or(rows(0, 1)(w), rows(1, 1)(w))
		}, segment(2), 0},
	} {
		w := &SegmentWriter{Encoder: &c.fake, Joiner: &c.fake, out: outputOf(1, 6, 1, "png", 0), order: inOrder{height: 6}}
		_ = c.first(w) // it only prepares the writer

		if err := c.refused(w); err == nil || c.fake.joined != c.joined {
			t.Errorf("a segment %s: %d were joined, with the error %v", name, c.fake.joined, err)
		}
	}
}

func TestRowsOfATruncatedFileAreNotReadBack(t *testing.T) {
	o := outputOf(2, 2, 1, "pgm", 0)
	o.Type = dtype.Uint16
	file := encodeTiny(t, o, [][]byte{slope(o, 0)})
	s := &linkedFiles{files: map[string][]byte{"a": file[:len(file)-1]}}

	if err := o.ReadBack(s.root("a"), 1, [][]byte{make([]byte, 4)}); err == nil {
		t.Error("there is no error")
	}
}

func TestGreyPixelWhoseSamplesDifferIsNotReadBack(t *testing.T) {
	o := outputOf(2, 1, 1, "ppm", 0)
	s := &linkedFiles{files: map[string][]byte{"a": encodeTiny(t, o, [][]byte{{1, 2}})}}
	got := make([]byte, 2)
	if err := o.ReadBack(s.root("a"), 0, [][]byte{got}); err != nil || !bytes.Equal(got, []byte{1, 2}) {
		t.Errorf("got %v and the error %v", got, err)
	}

	s.files["a"][len(s.files["a"])-1]++
	if err := o.ReadBack(s.root("a"), 0, [][]byte{got}); err == nil {
		t.Error("a changed blue sample is not noticed")
	}
}

// rawSegment is a segment of a video that consists of its rows.
type rawSegment struct{ rows []byte }

func (s *rawSegment) Write(rows []byte) error {
	s.rows = append(s.rows, rows...)
	return nil
}

func (s *rawSegment) End() ([]byte, error) { return s.rows, nil }

func TestVideoGetsItsRowsInOrder(t *testing.T) {
	for _, inTurns := range []bool{false, true} {
		o := stackOf([]Output{outputOf(2, 2, 1, "mp4", 90)}, along(2, 1, 1))
		o.Stack.Turns = inTurns
		w := NewWriter(t.Context(), new(appendedFile), o, false).(*videoWriter)
		defer w.Abort()
		w.encoder.Begin = func(kernels.Rows) (worker.Segment, error) { return new(rawSegment), nil }
		first, second := [][]byte{[]byte("ab"), []byte("cd")}, [][]byte{[]byte("ef"), []byte("gh")}

		if err := w.WriteRows(2, second); (err == nil) != inTurns {
			t.Errorf("in turns %v: the second frame comes first, with the error %v", inTurns, err)
		}
		err := w.WriteRows(0, first)
		if !inTurns {
			err = cmp.Or(err, w.WriteRows(2, second))
		}
		var got bytes.Buffer
		if err := cmp.Or(err, w.writeSegment(kernels.Rows{Hi: 2}, &got)); err != nil || !strings.HasSuffix(got.String(), "abcdefgh") {
			t.Errorf("in turns %v: got %q and the error %v", inTurns, got.String(), err)
		}
		if !inTurns && w.writeSegment(kernels.Rows{Hi: 2}, &failAfter{}) == nil {
			t.Error("a failed write is not reported")
		}
	}
}

// Checkpoints count on these bounds.
func TestSegmentsOfAVideo(t *testing.T) {
	for frames, want := range map[int][]int{
		250: {0, 250}, 251: {0, 125, 251}, 2400: {0, 300, 600, 900, 1200, 1500, 1800, 2100, 2400},
	} {
		o := Output{Format: "mp4", Stack: &OutputStack{Arrangement: &Arrangement{Count: frames}}}
		if got := o.Segments(); !slices.Equal(got, want) {
			t.Errorf("%d frames: got %v, want %v", frames, got, want)
		}
	}
}
