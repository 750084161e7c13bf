package source_test

import (
	"errors"
	"image"
	"testing"

	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/internal/testutil/testfacts"
)

func TestStreamIsOpenedAgainOnlyToGoBack(t *testing.T) {
	const width = 5
	codec := &streams{picture: newPicture(t, width, 10, 1)}
	s := open(t, localFile(t, nil), codec.header(), anySize)

	for _, step := range []struct{ top, end, opened, closed, decodedRows int }{
		{0, 2, 1, 0, 2},
		{2, 3, 1, 0, 3},
		{6, 8, 1, 0, 8},
		{7, 9, 2, 1, 17},
		{9, 10, 2, 2, 18}, // the last row frees the stream
		{0, 1, 3, 2, 19},
	} {
		checkArea(t, s, codec.picture, image.Rect(1, step.top, 4, step.end))

		if codec.opened != step.opened || codec.closed != step.closed {
			t.Fatalf("%+v: %d streams were opened and %d closed", step, codec.opened, codec.closed)
		}
		if got := s.Tally().Decoded; got != int64(step.decodedRows*width) {
			t.Fatalf("%+v: %d pixels were decoded", step, got)
		}
	}

	s.Close()
	s.Close()
	if codec.closed != codec.opened {
		t.Errorf("%d streams were opened, but %d closed", codec.opened, codec.closed)
	}
}

func TestFailedStreamIsClosedAndNotUsedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		badRow int
		panics bool
	}{
		"error in a skipped row": {1, false},
		"error in the box":       {4, false},
		"panic in a skipped row": {1, true},
		"panic in the box":       {4, true},
	} {
		t.Run(name, func(t *testing.T) {
			codec := &streams{picture: newPicture(t, 5, 10, 1)}
			codec.beforeRow = func(y int) error {
				if y != c.badRow {
					return nil
				}
				if c.panics {
					panic(errCodec)
				}
				return errCodec
			}
			s := open(t, localFile(t, nil), codec.header(), anySize)

			if _, err := read(s, image.Rect(0, 3, 5, 6)); !testfacts.States(err, "TOY", errCodec.Error()) {
				t.Errorf("got the error %v", err)
			}
			if codec.closed != 1 {
				t.Errorf("%d streams were closed, want 1", codec.closed)
			}

			codec.beforeRow = nil
			checkArea(t, s, codec.picture, image.Rect(0, 6, 5, 8))
		})
	}
}

func TestStreamGetsTheCurrentBudget(t *testing.T) {
	codec := &streams{picture: newPicture(t, 5, 4, 1)}
	request := anySize
	request.Memory = 1000
	s := open(t, localFile(t, nil), codec.header(), request)

	checkArea(t, s, codec.picture, codec.bounds())
	if codec.budget.Memory != 1000 {
		t.Errorf("the first stream got %d bytes, want those of the request", codec.budget.Memory)
	}

	s.Describe().Budget.Memory = 500
	checkArea(t, s, codec.picture, codec.bounds())
	if codec.budget.Memory != 500 {
		t.Errorf("the second stream got %d bytes, want those that the owner has set", codec.budget.Memory)
	}
}

// closedCodec is a StreamingCodec that cannot open a stream.
type closedCodec struct {
	keeps  bool
	memory int64
}

func (c closedCodec) Keeps() bool   { return c.keeps }
func (c closedCodec) Memory() int64 { return c.memory }
func (c closedCodec) Least() int64  { return 10 }

// StreamIn returns a nil pointer, which is not nil as a Stream, and on which Close panics.
func (c closedCodec) StreamIn(int64, scratch.Maker) (*stream, error) { return nil, errCodec }

func TestStreamThatCannotBeOpened(t *testing.T) {
	h := source.NewHeader(5, 4, samples.Plain(1, 8))
	h.Deliver = func(*samples.Step) (source.Source, error) { return source.StreamOf(h, closedCodec{}), nil }
	s := open(t, localFile(t, nil), h, anySize)

	if err := readError(s); !errors.Is(err, errCodec) {
		t.Errorf("got %v, want the codec's error", err)
	}
	if n := s.Tally().Decoded; n != 0 {
		t.Errorf("%d pixels count as decoded", n)
	}
}

func TestOnlyLargeOrKeepingStreamsMustFit(t *testing.T) {
	for codec, want := range map[closedCodec]source.Need{
		{memory: 64 << 20}:         {},
		{memory: 64<<20 + 1}:       {Full: 64<<20 + 1, Least: 10},
		{memory: 100, keeps: true}: {Full: 100, Least: 10},
	} {
		h := source.NewHeader(5, 4, samples.Plain(1, 8))

		if got := source.StreamOf(h, codec).Chunks().MustFit; got != want {
			t.Errorf("%+v: %+v must fit, want %+v", codec, got, want)
		}
	}
}
