package raster

import (
	"fmt"
	"image"

	"halorun/internal/codec/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/storage"
)

// A stack is read through a source of planes. A format is such a source, and a view is a source over another:
//
//	TIFF, Zarr, .npy, files ──► series ──► channels as bands ──► projection ──► range of pages ──► Stack

// planeSource gives the planes of an image. It is safe for concurrent use.
type planeSource interface {
	// arrangement returns the same value in every process. The caller must not change it.
	arrangement() *Arrangement
	// parse returns the header of a plane, from 0. Its cost does not grow with the number of planes. A bare header gives
	// the same samples, but may lack notices, and metadata that no operation uses.
	parse(plane int, o Options, bare bool) (*header, error)
}

// layerSource is a planeSource whose Arrangement has layers.
type layerSource interface {
	planeSource
	// layer returns the reader of some planes of one layer, in ascending order.
	layer(planes []int, o Options) (*layerReader, error)
}

// layerReader reads planes that share their chunks. Its functions are safe for concurrent use.
type layerReader struct {
	chunkrows.Grid
	ofPlanes chunkrows.Grid // the chunks of planes that are read one by one, and keep nothing for the next call
	// read decodes each chunk under an area once. dst has the rows of each plane, all of the same number and length, as
	// the access of its header delivers them. The rows of a plane that is not wanted are nil.
	read     func(x, y int, dst [][][]byte) error
	prefetch func(area image.Rectangle, v *storage.Prefetch) // may be nil
	work     int64                                           // memory of a call of read
	decoded  func() int64                                    // pixels of all planes so far
	close    func()                                          // may be nil
}

// release must be called after the last use.
func (l *layerReader) release() {
	if l.close != nil {
		l.close()
	}
}

// Arrangement says which planes an image has, and where they lie.
type Arrangement struct {
	Count int
	// Series has the images with their axes; usually there is one. It is nil if the planes fit no axes, and NoAxes
	// then says why.
	Series []metadata.Series `json:",omitempty"`
	NoAxes string            `json:",omitempty"`
	// Groups has the plate and the wells around the series, if there are any.
	Groups []metadata.Group `json:",omitempty"`
	// Alike says that all planes of a series have the same size, samples and chunks, so one header stands for all.
	Alike bool `json:",omitempty"`
	// Layer has the layer of each plane, numbered from 0 in the order of their first planes. The planes of a layer share
	// their chunks. It is nil if no planes do, or if single planes of a chunk should be read by themselves.
	Layer metadata.Numbers `json:",omitempty"`
	// Pages has the page of the TIFF, from 1, from which each plane comes. It is nil unless INPUT is a TIFF whose own
	// description holds for these planes. With Projected, each stands for all pages along z.
	Pages     metadata.Numbers `json:",omitempty"`
	Projected bool             `json:",omitempty"`
	// Banded says that the bands of a plane are stored as pages. Pages then has the first of them.
	Banded bool `json:",omitempty"`
	// First is Options.Page for the first plane alone, less 1.
	First   int         `json:",omitempty"`
	Notices notice.List `json:",omitempty"`
	// Index is what spares other processes the search for the planes; see Options.Known.
	Index []byte `json:",omitempty"`
}

// Arrange returns the planes that the options give, before Page and LastPage choose among them.
func Arrange(in storage.File, o Options) (_ *Arrangement, err error) {
	defer func() { err = unlessFailed(in, err) }()
	f, err := recognise(in, Options{Bands: []int{1}, Geometry: o.Geometry, Reader: o.Reader}) // as in Pages
	if err != nil {
		return nil, err
	}
	o.Page, o.LastPage = 0, 0
	source, err := f.views(o)
	if err != nil {
		return nil, err
	}
	return source.arrangement(), nil
}

// HasViews reports whether the options give other planes than the pages of a file.
func (o Options) HasViews() bool {
	return o.Project != "" || o.Axes != "" || o.Along != "" || o.Series > 0 || o.Reader != nil
}

// planes returns the source of the planes that the options choose.
func (f file) planes(o Options) (planeSource, error) {
	source, err := f.views(o)
	if err != nil {
		return nil, err
	}
	count, banded := source.arrangement().Count, source.arrangement().Banded
	source, err = pageRange(source, o)
	if err != nil && banded {
		return nil, fmt.Errorf("%w, since a page has all channels here; option bands chooses among them", err)
	}
	if err != nil || o.Planes != "" || source.arrangement().Count == 1 {
		return source, err
	}
	several := &PagesError{Pages: count}
	if f.Name != "tiff" {
		several.Format = f.Title
	}
	switch {
	case o.LastPage > 0:
		return nil, fmt.Errorf("option page=%s is a range, but the result holds one page: %w", o.PagesText(), several)
	case banded && len(o.Bands) > 0 && !o.Policy.KeepsAll:
		return nil, fmt.Errorf("the file has %d planes with all their channels; add option keep-all, and option page=N for only one of them", count)
	case o.Project != "":
		return nil, option.Errorf("project", " leaves %d pages, one for each %s; choose one with option page=N, or all with option page=all",
			count, map[bool]string{true: "channel and time", false: "channel and depth"}[source.arrangement().Projected])
	}
	return nil, several
}

// views is planes for all pages.
func (f file) views(o Options) (planeSource, error) {
	if o.Along != "" && !f.isList() {
		return nil, option.Errorf("stack", " needs a folder, a pattern or a list of files as INPUT")
	}
	source, err := f.withChannels(o)
	if o.Page > 0 && o.Planes == MainPlanes { // the user has counted the pages, which may include a label
		o.Planes = AllPlanes
	}
	if source == nil && err == nil {
		source, err = f.series(o)
	}
	if err == nil && o.Project != "" {
		return f.projected(source, o)
	}
	return source, err
}

// series returns the stored planes of the series that the options choose.
func (f file) series(o Options) (planeSource, error) {
	source, err := f.stored(o)
	if err != nil {
		return nil, err
	}
	source.arrangement().calibrate(o.PixelSize) // nothing else has the source yet
	if f.isList() {                             // whose files each have the series
		return source, nil
	}
	return oneSeries(source, o)
}

// stored returns the planes of a file without any view.
func (f file) stored(o Options) (planeSource, error) {
	switch {
	case f.Reads.stack != nil:
		o.Page, o.LastPage = 0, 0
		return f.Reads.stack(f, o)
	case o.Axes != "":
		return nil, option.Errorf("axes", " works only with a .npy, a Zarr or a TIFF, not with %s", f.Title)
	}
	return onePlane{f}, nil
}

// onePlane is the source of a format without pages.
type onePlane struct{ file }

func (onePlane) arrangement() *Arrangement {
	return &Arrangement{Count: 1, Series: []metadata.Series{{Planes: metadata.Planes{Places: make(metadata.Places, 1)}}}}
}

func (p onePlane) parse(_ int, o Options, _ bool) (*header, error) { return p.file.parse(o) }
