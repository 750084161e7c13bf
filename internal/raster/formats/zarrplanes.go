package formats

import (
	"encoding/json"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync"

	"halorun/internal/codec/zarr"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
)

// arraySource has the planes of a Zarr, and of a .npy with Options.Axes.
type arraySource struct {
	raster.File
	raster.Arrangement
	index  arrayIndex
	images []func() (*zarrImage, error) // each reads the metadata of a series once
	starts []int                        // the first plane of each series
	whole  bool                         // the job reads more than one plane
}

// arrayIndex is Arrangement.Index: all that the Arrangement needs. So a rank reads the metadata of its own series only,
// and has the same layers although its memory may differ.
type arrayIndex struct {
	zarr.Contents
	Series  []arraySeries
	Notices notice.List `json:",omitempty"`
}

type arraySeries struct {
	zarr.Layers
	Pages   int
	Z, T    metadata.Axis
	Guessed bool   `json:",omitempty"`
	Name    string `json:",omitempty"`
	NoAxes  string `json:",omitempty"`
}

// zarrPlanes implements Paging.Stack.
func zarrPlanes(f raster.File, o raster.Options) (source.Planes, error) {
	s, store := &arraySource{File: f}, zarrStore(f.Content, o)
	var err error
	switch {
	case o.Known != nil && o.Known.Index != nil:
		err = json.Unmarshal(o.Known.Index, &s.index)
	case o.Planes == "" && o.Series == 0:
		s.index.Folders = []string{""}
	default:
		s.index.Contents, err = store.Contents()
	}
	if err != nil {
		return nil, err
	}
	contents := s.index.Contents
	labels := sync.OnceValue(func() []string { // of all series
		all := make([][]string, len(s.images))
		_ = store.Each(len(all), func(i int) error { // arrange has reported any error
			m, err := s.images[i]()
			if err == nil {
				all[i] = m.LabelFolders()
			}
			return err
		})
		return slices.Concat(all...)
	})
	for i := range contents.Folders {
		s.images = append(s.images, sync.OnceValues(func() (*zarrImage, error) {
			m, err := store.Image(contents, i)
			if err != nil && len(contents.Folders) > 1 {
				return nil, fmt.Errorf("series %d: %w", i, err)
			} else if err != nil {
				return nil, err
			}
			image := newZarrImage(m, o.Level)
			if o.Series == 0 {
				image.labels = labels
			}
			return image, nil
		}))
	}
	return s, s.arrange(o, store.Each)
}

// arrange sets the Arrangement from the index, which it first fills in if it is empty. each calls a
// function for the numbers of all series, perhaps concurrently.
func (s *arraySource) arrange(o raster.Options, each func(int, func(int) error) error) (err error) {
	s.whole = o.Planes != "" || o.Project != ""
	if s.index.Series == nil {
		s.index.Series = make([]arraySeries, len(s.images))
		if err := each(len(s.images), func(i int) error { return s.survey(i, o) }); err != nil {
			return err
		}
		if o.Planes == raster.MainPlanes && o.Series == 0 {
			s.index.dropSmallImages()
		}
	}
	all := s.index.Series
	for _, series := range all {
		s.starts, s.Count = append(s.starts, s.Count), s.Count+series.Pages
	}
	if s.Count > source.MaxArrayPlanes {
		return notice.Errorf("the Zarr has %d planes, more than the limit of %d; choose a part with option series=N", s.Count, source.MaxArrayPlanes)
	}
	s.Groups, s.Notices = s.index.Groups, s.index.Notices
	s.setSeries()
	s.Alike = len(all) == 1 || s.Series != nil
	if slices.ContainsFunc(all, func(series arraySeries) bool { return series.Depths != nil }) {
		s.setLayers()
	}
	s.Index, err = json.Marshal(s.index)
	return err
}

// survey fills in the index for a series.
func (s *arraySource) survey(i int, o raster.Options) error {
	series := &s.index.Series[i]
	if o.Series > 0 && o.Series != i+1 { // it only keeps the numbers of the others, so it need not be readable
		series.Pages = 1
		return nil
	}
	m, err := s.images[i]()
	if err != nil {
		return err
	}
	planes, err := m.Planes()
	*series = arraySeries{Pages: m.Pages(), Z: planes.Z, T: planes.T, Guessed: planes.Guessed, Name: m.Title}
	if err != nil {
		series.NoAxes = err.Error()
	}
	memory := min(o.Budget().Memory, o.MostForChunk())
	if o.AsksLeast() {
		memory = 0
	}
	if level, err := o.LevelAmong(m.sizes(o), 1); err == nil { // Open reports the error
		series.Layers = m.Layers(level, memory)
	}
	return nil
}

// dropSmallImages leaves out the last series if Bio-Formats has named them as the label or overview of a slide.
func (x *arrayIndex) dropSmallImages() {
	names, n := []string{"label image", "macro image", "thumbnail image", "label", "macro", "overview", "thumbnail"}, len(x.Series)
	for n > 1 && x.Groups == nil && slices.Contains(names, strings.ToLower(x.Series[n-1].Name)) {
		n--
	}
	if n < len(x.Series) {
		x.Series = x.Series[:n]
		x.Notices = notice.List{notice.Dropped.Of("other images dropped: the label or overview of the slide").
			Use(fmt.Sprint("series=", n), "read them from {} on")}
	}
}

func (s *arraySource) setSeries() {
	for i, from := range s.index.Series {
		if from.NoAxes != "" {
			s.Series, s.NoAxes = nil, from.NoAxes
			return
		}
		places := zarr.Places(max(1, from.Z.Size), max(1, from.T.Size))
		series := metadata.Series{Z: from.Z, T: from.T, Places: places, Guessed: from.Guessed}
		if len(s.index.Series) > 1 {
			series.Name, series.Of = from.Name, make(metadata.Numbers, len(places))
			for page := range series.Of {
				series.Of[page] = s.starts[i] + page
			}
		}
		if s.Groups != nil {
			series.Name, series.Path = from.Name, s.index.Folders[i]
		}
		s.Series = append(s.Series, series)
	}
}

func (s *arraySource) setLayers() {
	s.Layer = make(metadata.Numbers, 0, s.Count)
	first := 0
	for _, series := range s.index.Series {
		for page := range series.Pages {
			s.Layer = append(s.Layer, first+series.Of(page))
		}
		first = s.Layer[len(s.Layer)-1] + 1
	}
}

// Stated is for source.StatedBy.
func (s *arraySource) Stated() source.Stated {
	m, err := s.images[0]()
	if err != nil {
		return source.Stated{}
	}
	return source.Stated{NamesAxes: m.NamesAxes, HasOrigin: m.HasOrigin}
}

// seriesOf returns the number of the series that has a plane.
func (s *arraySource) seriesOf(plane int) int { return sort.SearchInts(s.starts, plane+1) - 1 }

func (s *arraySource) Open(plane int, o raster.Request) (source.Source, error) {
	i := s.seriesOf(plane)
	m, err := s.images[i]()
	if err != nil {
		return nil, err
	}
	own := raster.Options{Request: o, File: s.Source()}
	cache := own.LayerCache()
	if s.index.Series[i].Depths != nil && s.whole && !o.ByPlane { // other pages are read through layers
		cache = 0
	}
	h, err := m.header(plane-s.starts[i], cache, own)
	if err != nil {
		return nil, err
	}
	return own.File.Open(h, o)
}

func (s *arraySource) OpenLayer(planes []int, o raster.Request) (source.Source, error) {
	o.Bare = true
	first, err := s.Open(planes[0], o)
	if err != nil {
		return nil, err
	}
	i, pages := s.seriesOf(planes[0]), slices.Clone(planes)
	for k := range pages {
		pages[k] -= s.starts[i]
	}
	first.Close()
	h := first.Describe()
	m, _ := s.images[i]() // Open has checked both
	level, _ := o.LevelAmong(h.Levels, h.Orientation)
	p := m.Plane(level, pages[0])
	if s.index.Series[i].Depths != nil { // otherwise the page is a layer only because other series have some
		p = m.Layer(level, pages)
	}
	p.Deliver(h.Step, 0)
	return h.File.Explained(m.decoder(h, p, raster.Options{File: h.File})), nil
}
