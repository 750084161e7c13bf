package raster

import (
	"fmt"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/storage"
)

// Arrange returns the planes that the options give, before Page, LastPage and Times choose among them.
func Arrange(in storage.File, o Options) (*Arrangement, error) {
	from, err := viewsOf(in, o)
	if err != nil {
		return nil, err
	}
	return from.Arranged(), nil
}

// Choose returns the planes of Arrange that Page, LastPage and Times choose.
func Choose(in storage.File, o Options) (*Arrangement, error) {
	from, err := viewsOf(in, o)
	if err == nil {
		from, err = pageRange(from, o)
	}
	if err != nil {
		return nil, err
	}
	return from.Arranged(), nil
}

func viewsOf(in storage.File, o Options) (_ source.Planes, err error) {
	defer func() { err = source.UnlessFailed(in, err) }()
	f, err := Identify(in, Options{Bands: []int{1}, Geometry: o.Geometry, Reader: o.Reader}) // as in Pages
	if err == nil {
		f, err = f.checked(o)
	}
	if err != nil {
		return nil, err
	}
	o.Page, o.LastPage = 0, 0
	return f.views(o)
}

// ChoosesTimes reports whether option every or option time is set.
func (o Options) ChoosesTimes() bool { return o.Times != view.Times{} }

// AsksForFrames reports whether an option is set that is meant for several planes.
func (o Options) AsksForFrames() bool { return o.LastPage > 0 || o.ChoosesTimes() || o.Rate > 0 }

// Rearranges reports whether the options give other planes than the pages of a file.
func (o Options) Rearranges() bool {
	return o.NamesPlanes() || o.Project != "" || o.Reader != nil
}

// NamesPlanes reports whether the user has said where planes lie, or has chosen their series.
func (o Options) NamesPlanes() bool {
	return o.Axes != "" || o.Along != "" || o.Series > 0 || o.Grid != "" || o.Reslice != ""
}

// allPlanes is views, but returns nil for a page that is read without looking at the others.
func (f File) allPlanes(o Options) (source.Planes, error) {
	bands, err := f.withChannels(o)
	needsAll := bands != nil || f.isList() || o.Planes != "" || o.AsksForFrames() || o.Rearranges()
	if err != nil || !needsAll {
		return nil, err
	}
	return f.viewsOver(bands, o)
}

// planes returns those of allPlanes that the options choose.
func (f File) planes(o Options) (source.Planes, error) {
	from, err := f.allPlanes(o)
	if err != nil {
		return nil, err
	}
	return f.choose(from, o)
}

// choose takes a result of allPlanes.
func (f File) choose(from source.Planes, o Options) (_ source.Planes, err error) {
	if from == nil {
		return nil, nil
	}
	count, banded := from.Arranged().Count, from.Arranged().Banded
	from, err = pageRange(from, o)
	if err != nil && banded && max(o.Page, o.LastPage) > count {
		return nil, notice.Errorf("%w, since a page has all channels here; option bands chooses among them", err)
	}
	if err != nil || o.Planes != "" || from.Arranged().Count == 1 {
		return from, err
	}
	several := &PagesError{Pages: count, Format: f.Title}
	if f.Name == ByReader {
		several.Format = "file"
	}
	switch {
	case o.LastPage > 0:
		return nil, notice.Errorf("option page=%s is a range, but the result holds one page: %w", o.PagesText(), several)
	case o.ChoosesTimes() && o.Project == "":
		return nil, notice.Errorf("%d pages are chosen, but the result holds one; add option page=all with a folder as OUTPUT, or write a video or a TIFF", from.Arranged().Count)
	case f.Name == ByReader && len(from.Arranged().Series) > 1:
		return nil, notice.Errorf("it has %d series, but the result holds one; choose it with option series=N, or convert all to OME-TIFF, or to OME-Zarr on the command line", len(from.Arranged().Series))
	case o.Project != "" && from.Arranged().Series[0].T.Size == count:
		_, method := view.SplitProject(o.Project)
		return nil, option.Errorf("project", " leaves %d pages, one for each time; option project=t:%s reduces time, and option page=N chooses one",
			count, method)
	case o.Project != "":
		return nil, option.Errorf("project", " leaves %d pages, one for each %s; choose one with option page=N, or all with option page=all",
			count, map[bool]string{true: "channel and time", false: "channel and depth"}[from.Arranged().Projected])
	}
	return nil, several
}

// views returns the file's planes through the views that o chooses, before pages are selected.
func (f File) views(o Options) (source.Planes, error) {
	bands, err := f.withChannels(o)
	if err != nil {
		return nil, err
	}
	return f.viewsOver(bands, o)
}

// series returns the stored planes of the series that the options choose.
func (f File) series(o Options) (source.Planes, error) {
	from, err := f.stored(o)
	if err != nil {
		return nil, err
	}
	calibrate(from.Arranged(), o.PixelSize) // nothing else has the source yet
	if f.isList() {                         // whose files each have the series
		return from, nil
	}
	return view.Series(from, o.Series-1)
}

// stored returns the planes of a file without any view.
func (f File) stored(o Options) (source.Planes, error) {
	switch {
	case f.Reads.Pages.Stack != nil:
		o.Page, o.LastPage = 0, 0
		return f.Reads.Pages.Stack(f, o)
	case o.Axes != "":
		return nil, option.Errorf("axes", " works only with a .npy, a Zarr or a TIFF as INPUT, not with %s", f.Title)
	case f.Reads.Pages.Frames != nil && (o.Planes == AllPlanes || o.AsksForFrames() || strings.HasPrefix(o.Project, "t:")):
		return f.animation(o)
	}
	return OnePlane{f, o}, nil
}

// OnePlane is the source of a format without pages.
type OnePlane struct {
	File
	Options Options
}

func (OnePlane) Arranged() *Arrangement {
	return &Arrangement{Count: 1, Series: []metadata.Series{{Places: make(metadata.Places, 1)}}}
}

func (p OnePlane) Open(_ int, o Request) (source.Source, error) {
	p.Options.Request = o
	return p.File.Open(p.Options)
}

// pageRange returns the view of Options.Page, LastPage and Times.
func pageRange(from source.Planes, o Options) (source.Planes, error) {
	first, last, err := o.PagesOf(from.Arranged().Count)
	if err != nil {
		return nil, err
	}
	if o.reducesTime(from.Arranged()) {
		o.Times = view.Times{}
	}
	chosen, fit, err := view.Pages(from, first, last, o.Times)
	if err != nil {
		return nil, err
	}
	if !fit && o.Stacking != JoinPlanes {
		chosen.Arranged().Notices.Addf("the pages %d to %d do not fill the stack's axes, so they lie along z", first, last)
	}
	return chosen, nil
}

// PagesOf returns the pages, from 1, that Page and LastPage choose among count.
func (o Options) PagesOf(count int) (first, last int, err error) {
	switch last = max(o.Page, o.LastPage); {
	case o.Page == 0:
		return 1, count, nil
	case last <= count:
		return o.Page, last, nil
	case count == 1:
		return 0, 0, option.Errorf("page", " %s: there is only one page", o.PagesText())
	}
	return 0, 0, option.Errorf("page", " %s: there are only the pages 1 to %d", o.PagesText(), count)
}

// PlaneAmong returns the plane, from 0, that Page chooses among count. If there are several and none
// is chosen, it returns a *PagesError, which calls the file by its format's title.
func (o Options) PlaneAmong(count int, title string) (int, error) {
	if o.Page == 0 && count > 1 {
		return 0, &PagesError{Pages: count, Format: title}
	}
	first, _, err := o.PagesOf(count)
	return first - 1, err
}

// PagesText returns the value of option page, or "" if no page is chosen.
func (o Options) PagesText() string {
	switch {
	case o.Planes == AllPlanes && o.Page == 0:
		return "all"
	case o.LastPage > 0:
		return fmt.Sprintf("%d-%d", o.Page, o.LastPage)
	case o.Page > 0:
		return fmt.Sprint(o.Page)
	}
	return ""
}
