package source_test

import (
	"context"
	"errors"
	"image"
	"syscall"
	"testing"

	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/testutil/testfacts"
)

// checkedCodec returns the checked source of scan.toy, whose codec is a function.
func checkedCodec(t *testing.T, f source.File, decode func(source.Box) error) source.Source {
	h := picture{width: 8, height: 8, bands: 1}.withCodec(source.Chunks{}, decode)
	return source.Checked(open(t, f, h, anySize), "scan.toy")
}

func TestCheckedBlamesTheInputForDamage(t *testing.T) {
	err := readError(checkedCodec(t, localFile(t, nil), func(source.Box) error { return errCodec }))

	if !errors.Is(err, errCodec) || !testfacts.States(err, "scan.toy", "TOY") {
		t.Errorf("got the error %v", err)
	}
	if got := notice.BlameOf(err); got != (notice.Blame{Kind: notice.BadInput, Subject: "scan.toy"}) {
		t.Errorf("got the blame %+v", got)
	}
}

func TestCheckedReportsAFailedReadThatTheCodecHides(t *testing.T) {
	for name, verdict := range map[string]error{"ignored": nil, "taken for damage": errCodec} {
		t.Run(name, func(t *testing.T) {
			f := remoteFile(t, &object{content: make([]byte, 64), err: syscall.EIO})
			f.Listed = "part-2.toy"
			s := checkedCodec(t, f, func(source.Box) error {
				_, _ = f.ReadAt(make([]byte, 8), 0)
				return verdict
			})

			err := readError(s)

			if !errors.Is(err, syscall.EIO) || errors.Is(err, errCodec) {
				t.Errorf("got %v, want only the error of the read", err)
			}
			if !testfacts.States(err, "scan.toy", "part-2.toy") {
				t.Errorf("%v does not name the image and its file", err)
			}
			if kind := notice.BlameOf(err).Kind; kind != notice.IO {
				t.Errorf("the fault is %q, so no other host would try", kind)
			}
			if err := source.UnlessFailed(f.File, verdict); !errors.Is(err, syscall.EIO) {
				t.Errorf("UnlessFailed returns %v", err)
			}
		})
	}
}

func TestCheckedDoesNotBlameTheInputForAScratchFile(t *testing.T) {
	full := &scratch.Error{Name: "scratch", What: "cannot write", Err: syscall.ENOSPC}

	err := readError(checkedCodec(t, localFile(t, nil), func(source.Box) error { return full }))

	if !errors.Is(err, full) || !testfacts.States(err, "scan.toy") {
		t.Errorf("got %v, want the error of the scratch file with the image's name", err)
	}
	if errors.As(err, new(*source.InputError)) || testfacts.States(err, "TOY") {
		t.Errorf("%v blames the input", err)
	}
}

func TestCheckedReturnsWhyTheJobWasCancelled(t *testing.T) {
	why := errors.New("interrupted")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(why)
	f := localFile(t, nil)
	f.Context = ctx

	for _, failure := range []error{errCodec, &scratch.Error{Err: syscall.ENOSPC}} {
		if err := readError(checkedCodec(t, f, func(source.Box) error { return failure })); err != why {
			t.Errorf("after %T: got %v, want the context's cause", failure, err)
		}
	}
}

func TestCheckedRecoversFromAPanicInPrefetch(t *testing.T) {
	p := newPicture(t, 8, 8, 1)
	d := open(t, source.File{Explains: true}, p.withCodec(tiles, p.decode), anySize).(*source.Decoder)
	d.Locate = func(image.Rectangle, *storage.Prefetch) { panic("bad index") }

	err := readError(source.Checked(d, "scan.toy"))

	if !errors.As(err, new(*source.InputError)) || !testfacts.States(err, "scan.toy", "bad index") {
		t.Errorf("got the error %v", err)
	}
}

func TestCheckedRequestsABoxAtOnce(t *testing.T) {
	p := newPicture(t, 3000, 40, 3)
	file := &object{content: p.samples}
	s := source.Checked(open(t, remoteFile(t, file), p.withRows(t), anySize), "")

	checkArea(t, s, p, image.Rect(10, 5, 20, 35))

	if n := file.reads.Load(); n != 1 {
		t.Errorf("%d requests, want 1", n)
	}
}

func TestCheckedAnnouncesAWholeStreamOnce(t *testing.T) {
	codec := &streams{picture: newPicture(t, 8, 8, 1)}
	d := open(t, source.File{Explains: true}, codec.header(), anySize).(*source.Decoder)
	var located []image.Rectangle
	d.Locate = func(area image.Rectangle, _ *storage.Prefetch) { located = append(located, area) }
	s := source.Checked(d, "")

	for y := range 3 {
		row := image.Rect(0, y, 8, y+1)
		s.Prefetch(row, new(storage.Prefetch))
		checkArea(t, s, codec.picture, row)
	}

	if len(located) != 1 || located[0] != codec.bounds() {
		t.Errorf("located %v, want the whole image once", located)
	}
}

func TestCheckedRequestsARemoteStreamInFewerParts(t *testing.T) {
	p := newPicture(t, 4096, 256, 1)
	requests := func(wrap func(source.Source) source.Source) int64 {
		file := &object{content: p.samples}
		f := remoteFile(t, file)
		codec := &streams{picture: p, beforeRow: func(y int) error {
			_, err := f.ReadAt(make([]byte, p.width), int64(y*p.width))
			return err
		}}

		checkArea(t, wrap(open(t, f, codec.header(), anySize)), p, p.bounds())
		return file.reads.Load()
	}

	unannounced := requests(func(s source.Source) source.Source { return s })
	announced := requests(func(s source.Source) source.Source { return source.Checked(s, "") })

	if announced >= unannounced {
		t.Errorf("%d requests, but %d without Checked", announced, unannounced)
	}
}
