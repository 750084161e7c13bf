package source_test

import (
	"slices"
	"testing"

	"halorun/internal/raster/source"
)

func TestViewChangesOnlyItsOwnHeaderAndChunks(t *testing.T) {
	p := newPicture(t, 20, 10, 1)
	s := open(t, localFile(t, nil), p.withCodec(tiles, p.decode), anySize)

	view := source.ViewOf(s)
	view.Header.Height, view.Cost.Height = 5, 1

	if view.Describe().Height != 5 || view.Chunks().Height != 1 {
		t.Error("the view does not return its own header and chunks")
	}
	if s.Describe().Height != p.height || s.Chunks().Grid != tiles.Grid {
		t.Error("the view has changed the source under it")
	}
	checkArea(t, &view, p, view.Describe().Bounds())
}

func TestOnCloseCallsOnceFromTheInsideOut(t *testing.T) {
	var calls []string
	inner := source.OnClose(new(source.Decoder), func() { calls = append(calls, "inner") })
	outer := source.OnClose(inner, func() { calls = append(calls, "outer") })

	outer.Close()
	outer.Close()

	if !slices.Equal(calls, []string{"inner", "outer"}) {
		t.Errorf("got the calls %v", calls)
	}
}

func TestWithErrorsCanFailAGoodRead(t *testing.T) {
	p := newPicture(t, 4, 4, 1)
	s := open(t, localFile(t, p.samples), p.withRows(t), anySize)

	if err := readError(source.WithErrors(s, func(error) error { return errDisk })); err != errDisk {
		t.Errorf("got %v, want the function's error", err)
	}
}
