package python

import (
	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/worker"
	"halorun/kernels/dtype"
)

// windowed returns the array to which the reader applies the file's window, and the request for it.
func (l *Array) windowed(o source.Request) (*Array, source.Request) {
	own, described := *l, *l.Array
	described.Descr = "<f4"
	own.Array, own.window = &described, &worker.Windowing{Uncut: o.Project != ""}
	if given := o.GivenNodata(); given != "" && given != samples.None {
		own.window.Nodata, o.Nodata = given, "nan"
	}
	return &own, o
}

// displayNotices reports where the result of a step differs from how the file wants to be shown.
func (l *Array) displayNotices(s *samples.Step, o source.Request) (notices notice.List) {
	d, holds := l.Display, o.Policy.Holds
	if d == nil || l.Size(0, 'c') > 1 {
		return nil
	}

	reduces := s.Converted && s.Type == dtype.Uint8
	isPicture := holds.Types != nil && !holds.AnyBands
	isRadiograph := holds.Palette && !l.Affine.Valid() // even as a TIFF, it is meant for viewing
	switch {
	case l.window != nil && d.Lacking:
		notices.Add(notice.Of("a plane has no window, so the range of its %d bits became black to white", d.Bits).
			Use("scale=auto", "{} measures the samples"))
	case l.window != nil && d.Varies:
		notices.Add(notice.Of("the planes have different windows, and each got its own").Use("scale=MIN,MAX", "{} treats all alike"))
	case o.Scale == nil && l.Descr != "|u1" && (reduces || isPicture || isRadiograph):
		notices.Add(notice.Of("no window was applied to the samples of %d bits, so the result may look black", d.Bits).
			Use("scale=window", "{} applies the file's window, or else the range of these bits"))
	}

	switch {
	case o.GivenNodata() != "":
	case len(d.Padding) == 1:
		notices.Add(notice.Of("samples of %s are padding outside the scan, but count as valid", d.Padding[0]).
			Use("nodata="+d.Padding[0], "{} makes them missing"))
	case len(d.Padding) == 2:
		notices.Add(notice.Of("samples from %s to %s are padding outside the scan, but count as valid", d.Padding[0], d.Padding[1]).
			Use("nodata", "{} makes one value missing"))
	}
	return notices
}
