package zarr

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strconv"

	"golang.org/x/sync/errgroup"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// ErrPagesDiffer says that pages cannot be the planes of one array.
var ErrPagesDiffer = errors.New("the planes of an OME-Zarr must have the same size, bands, type and nodata")

// Stack describes an OME-Zarr of several planes.
type Stack struct {
	Series []metadata.Series
	Groups []metadata.Group // of a plate; without them, several series get the layout of bioformats2raw
	// Writer returns what encodes a plane.
	Writer func(plane int) *Writer
	// Meta returns the metadata of a plane alone. Only Metadata calls it.
	Meta func(plane int) (metadata.Metadata, error)
}

// StackWriter is the pyramid.Files of a Stack.
type StackWriter struct {
	Stack
	images []stackImage // for each series
	places []planePlace // for each plane; nil if the only series has them in order
}

// stackImage is a series, with a Writer that has its axes.
type stackImage struct {
	*Writer
	folder string // with a slash, or ""
}

// planePlace has the indexes of a plane in Series and in Places.
type planePlace struct{ series, place int32 }

// NewStackWriter returns an error if the format cannot hold the stack.
func NewStackWriter(s Stack, planes int) (*StackWriter, error) {
	w := &StackWriter{Stack: s}
	if s.Series[0].Of != nil {
		w.places = make([]planePlace, planes)
	}
	for i, series := range s.Series {
		whole := *s.Writer(series.Plane(0))
		whole.Axes = metadata.Axes{Z: series.Z, T: series.T, Channels: make([]metadata.Channel, series.Channels()*whole.Channels)}
		folder, err := s.folderOf(i)
		if err != nil {
			return nil, err
		}
		w.images = append(w.images, stackImage{&whole, folder})
		for place, plane := range series.Of {
			w.places[plane] = planePlace{int32(i), int32(place)}
		}
	}
	return w, nil
}

// SameArray reports whether the planes of two Writers have the same samples.
func (w *Writer) SameArray(other *Writer) bool {
	return w.Channels == other.Channels && w.Type == other.Type && bytes.Equal(w.fill, other.fill)
}

// locate returns the series of a plane, and its place there.
func (w *StackWriter) locate(plane int) (stackImage, metadata.Place) {
	p := planePlace{0, int32(plane)}
	if w.places != nil {
		p = w.places[plane]
	}
	return w.images[p.series], w.Series[p.series].Places[p.place]
}

// Name implements pyramid.Files.
func (w *StackWriter) Name(b pyramid.Chunk, piece int) string {
	image, at := w.locate(b.Plane)
	z := at.Z + b.Slab // one of them is 0
	return image.folder + image.Writer.folder(b.Level, at.T, at.C*image.Channels+piece, z) + "/" + strconv.Itoa(b.Row) + "/" + strconv.Itoa(b.Column)
}

// Metadata implements pyramid.Files.
func (w *StackWriter) Metadata(read pyramid.ReadFile) (files []pyramid.Entry, err error) {
	described := make([]*Writer, len(w.images))
	shown := make([]sampledPlanes, len(w.images))
	var readers errgroup.Group
	readers.SetLimit(windowReaders)
	for i := 0; err == nil && i < len(described); i++ {
		described[i], shown[i], err = w.sample(i, read, &readers)
	}
	if err = cmp.Or(readers.Wait(), err); err != nil {
		return nil, err
	}
	for i, whole := range described {
		whole.Axes.Channels = shown[i].channels(w.Series[i].Planes)
		name := "image"
		if len(w.Series) > 1 {
			name = cmp.Or(w.Series[i].Name, name)
		}
		for _, f := range whole.describe(name, whole.Axes.Channels) {
			files = append(files, pyramid.Entry{Name: w.images[i].folder + f.Name, Content: f.Content})
		}
	}
	return append(files, w.parentGroupFiles(described)...), nil
}

// A channel's window is the range of values that viewers show from black to white. It is measured
// on only some planes, so that writing the metadata takes no longer for a large stack.
const (
	mostSampled      = 32   // planes of a channel
	mostSampledFiles = 4096 // unless there are more channels
	windowReaders    = 16   // in a store, each file takes a request
)

// sampledPlanes has the bands of some planes of each channel, as they would be shown alone.
type sampledPlanes [][][]metadata.Channel

// sample returns the Writer of a series with its pixel size and origin. The readers fill in the sampled planes.
func (w *StackWriter) sample(i int, read pyramid.ReadFile, readers *errgroup.Group) (*Writer, sampledPlanes, error) {
	series, whole := w.Series[i], *w.images[i].Writer
	planes := make([][]int, series.Channels())
	for place, at := range series.Places {
		planes[at.C] = append(planes[at.C], series.Plane(place))
	}
	most := max(1, min(mostSampled, mostSampledFiles/len(w.Series)/len(whole.Axes.Channels)))
	shown := make(sampledPlanes, len(planes))
	var bands []metadata.GDALBand
	for c, all := range planes {
		one := w.Writer(all[0]).Output
		m, err := w.Meta(all[0])
		if err != nil {
			return nil, nil, err
		}
		one.Describe(m)
		if all[0] == series.Plane(0) {
			whole.Axes.X, whole.Axes.Y, whole.Axes.NoData = one.Axes.X, one.Axes.Y, one.Axes.NoData
			whole.Geo, whole.Legend = one.Geo, one.Legend
		}
		bands = append(bands, metadata.Metadata{Geo: one.Geo}.GDAL(one.Channels).Bands...)
		standalone, choices := NewWriter(one), w.windowChunks(whole.layout, all)
		standalone.layout = whole.layout
		n := min(most, len(choices))
		shown[c] = make([][]metadata.Channel, n)
		for k := range n {
			chunk := choices[len(choices)/2]
			if n > 1 {
				chunk = choices[k*(len(choices)-1)/(n-1)]
			}
			readers.Go(func() error {
				bands, err := standalone.withWindows(chunk.Slab, func(band int) ([]byte, error) { return read(w.Name(chunk, band)) })
				shown[c][k] = standalone.labelled(bands[:min(len(bands), standalone.Channels)])
				return err
			})
		}
	}
	if len(planes) > 1 && whole.Geo != nil {
		whole.Geo = metadata.WithGDALBands(whole.Geo, bands)
	}
	return &whole, shown, nil
}

// windowChunks returns the chunks of the smallest level for some planes of a series.
func (w *StackWriter) windowChunks(l pyramid.Layout, planes []int) (all []pyramid.Chunk) {
	last := len(l.Levels) - 1
	for _, plane := range planes {
		_, at := w.locate(plane)
		if l.Depths != nil && at.Z > 0 {
			continue
		}
		for slab := range l.Slabs(last) {
			all = append(all, pyramid.Chunk{Plane: plane, Level: last, Slab: slab})
		}
	}
	return all
}

// channels returns the channels of the array.
func (shown sampledPlanes) channels(p metadata.Planes) (all []metadata.Channel) {
	for c, planes := range shown {
		for band, first := range planes[0] {
			channel, standalone := metadata.Channel{Name: first.Name, Colour: first.Colour, Window: first.Window}, len(planes[0]) == 1
			for _, other := range planes[1:] {
				channel.Window = widest(channel.Window, other[band].Window)
			}
			if channel.Name == defaultChannelName(band) {
				channel.Name = ""
			}
			if standalone && len(p.Names) == len(shown) {
				channel.Name = cmp.Or(channel.Name, p.Names[c])
			}
			if standalone && len(p.Colours) == len(shown) {
				channel.Colour = cmp.Or(p.Colours[c], channel.Colour)
			}
			all = append(all, channel)
		}
	}
	if !slices.ContainsFunc(all, func(c metadata.Channel) bool { return c.Colour != white }) {
		for i := range all {
			all[i].Colour = "" // each was alone in its plane
		}
	}
	return all
}

// folderOf returns the folder of a series, with a slash, or "" for the root.
func (s Stack) folderOf(i int) (string, error) {
	switch path := s.Series[i].Path; {
	case s.Groups != nil && !plainPath(path):
		return "", notice.Errorf("cannot write a field with the path %.80q; choose one field with option series=N", path)
	case s.Groups != nil:
		return path + "/", nil
	case len(s.Series) > 1:
		return strconv.Itoa(i) + "/", nil
	}
	return "", nil
}
