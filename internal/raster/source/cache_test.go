package source_test

import (
	"bytes"
	"context"
	"errors"
	"image"
	"math"
	"testing"

	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

func TestEachRowGivesTheRowsOfAnArea(t *testing.T) {
	p := newPicture(t, 700, 300, 3) // several batches of rows

	for name, s := range map[string]source.Source{
		"rows":        open(t, localFile(t, p.samples), p.withRows(t), anySize),
		"remote rows": open(t, remoteFile(t, &object{content: p.samples}), p.withRows(t), anySize),
		"stream":      open(t, localFile(t, nil), (&streams{picture: p}).header(), anySize),
		"tiles":       open(t, localFile(t, nil), p.withCodec(tiles, p.decode), anySize),
	} {
		for _, area := range []image.Rectangle{p.bounds(), randomArea(newRandom(t), p.bounds())} {
			before := s.Tally().Decoded
			var got []byte

			err := source.EachRow(s, area, func(row []byte) { got = append(got, row[area.Min.X*p.bands:area.Max.X*p.bands]...) })
			if err != nil {
				t.Fatalf("%s, %v: %v", name, area, err)
			}

			if !bytes.Equal(got, p.part(area)) {
				t.Errorf("%s: the rows of %v differ from the picture", name, area)
			}
			if n := s.Tally().Decoded - before; n > int64(p.width*p.height) {
				t.Errorf("%s, %v: %d pixels were decoded, more than the image has", name, area, n)
			}
		}
	}
}

func TestEachRowEndsAtAnError(t *testing.T) {
	p := newPicture(t, 40, 20, 1)
	noRow := func([]byte) { t.Error("a row was delivered") }

	failing := open(t, localFile(t, nil), p.withCodec(tiles, func(source.Box) error { return errCodec }), anySize)
	if err := source.EachRow(failing, p.bounds(), noRow); !errors.Is(err, errCodec) {
		t.Errorf("got %v, want the codec's error", err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	f := localFile(t, nil)
	f.Context = ctx

	cancelled := open(t, f, p.withCodec(tiles, p.decode), anySize)
	if err := source.EachRow(cancelled, p.bounds(), noRow); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the context's error", err)
	}
}

// mappable is a file that can be mapped into memory.
type mappable struct{ object }

func (m *mappable) Map() ([]byte, error) { return m.content, nil }

func TestOnlyUnchangedRowsAreMapped(t *testing.T) {
	p := newPicture(t, 4, 4, 3)
	onDisk := fileOf(t, &mappable{object{content: p.samples}}, len(p.samples))
	altered := p.withRows(t)
	altered.Altered = true
	oneBand := anySize
	oneBand.Bands = []int{2}

	for name, c := range map[string]struct {
		source source.Source
		want   bool
	}{
		"as stored":    {open(t, onDisk, p.withRows(t), anySize), true},
		"not mappable": {open(t, localFile(t, p.samples), p.withRows(t), anySize), false},
		"converted":    {open(t, onDisk, p.withRows(t), oneBand), false},
		"altered":      {open(t, onDisk, altered, anySize), false},
		"compressed":   {open(t, onDisk, p.withCodec(tiles, p.decode), anySize), false},
	} {
		if got := source.ReadingOf(c.source).Areas; got != c.want {
			t.Errorf("%s: Areas is %v", name, got)
		}
	}
}

func TestRemoteRowsAreReadThroughACache(t *testing.T) {
	p := newPicture(t, 4, 4, 3)
	local := open(t, localFile(t, p.samples), p.withRows(t), anySize)
	remote := open(t, remoteFile(t, &object{content: p.samples}), p.withRows(t), anySize)

	if source.ReadingOf(local).Chunks.Any() {
		t.Error("local rows have chunks")
	}
	if got := source.ReadingOf(remote).Chunks.Width; got != p.width {
		t.Errorf("the chunks of remote rows are %d pixels wide", got)
	}
	if extra := source.MemoryOf(remote) - source.MemoryOf(local); extra != int64(len(p.samples)) {
		t.Errorf("a small remote file takes %d more bytes, want its size", extra)
	}
}

func TestLinkedFilesHaveAnUnknownSizeButLimitedMemory(t *testing.T) {
	p := newPicture(t, 4, 4, 3)
	d := open(t, source.File{Explains: true, Links: true}, p.withCodec(tiles, p.decode), anySize).(*source.Decoder)
	d.Locate = func(image.Rectangle, *storage.Prefetch) {}

	how := source.ReadingOf(d)

	if how.RemoteBytes != math.MaxInt64 {
		t.Errorf("the size is %d", how.RemoteBytes)
	}
	if n := how.Fetching(0); n != storage.KeptBytes {
		t.Errorf("without readers, fetching takes %d bytes", n)
	}
}
