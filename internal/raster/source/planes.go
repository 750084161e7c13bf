package source

import (
	"fmt"
	"image"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// Planes opens the sources of a stack. It is safe for concurrent use.
type Planes interface {
	// Arranged returns the same value in every process. The caller must not change it.
	Arranged() *Arrangement
	// Open returns the source of a plane, from 0. Its cost does not grow with the number of planes.
	Open(plane int, o Request) (Source, error)
}

// Layers is implemented by all Planes whose Arrangement has layers.
type Layers interface {
	Planes
	// OpenLayer returns one source for some planes of a layer, which are in ascending order. Its header may be bare.
	OpenLayer(planes []int, o Request) (Source, error)
}

// MaxArrayPlanes limits the planes of all series, which take memory in every process.
const MaxArrayPlanes = 1 << 22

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
	// Areas has for each plane the part of the grid outside which its pixels are missing or transparent. It may be nil.
	Areas []image.Rectangle `json:"-"`
	// InWhole has the Locations of a range of pages in the whole stack. Otherwise it is nil.
	InWhole []Location `json:"-"`
	// Pages has the page of the TIFF, from 1, from which each plane comes. It is nil unless INPUT is a TIFF whose own
	// description holds for these planes. With Projected, each stands for all pages along z.
	Pages     metadata.Numbers `json:",omitempty"`
	Projected bool             `json:",omitempty"`
	// Banded says that the bands of a plane are stored as pages. Pages then has the first of them.
	Banded bool `json:",omitempty"`
	// Chosen has the number of each plane in the whole stack, from 0. It is nil if this is the whole stack.
	Chosen  metadata.Numbers `json:",omitempty"`
	Notices notice.List      `json:",omitempty"`
	// Index is what spares other processes the search for the planes; see raster.Options.Known.
	Index []byte `json:",omitempty"`
}

// Arranged implements Planes for a type that embeds the Arrangement.
func (a *Arrangement) Arranged() *Arrangement { return a }

// SeriesOfPlanes returns a function that gives the index in Series for a plane.
func (a *Arrangement) SeriesOfPlanes() func(plane int) int {
	if len(a.Series) <= 1 {
		return func(int) int { return 0 }
	}
	numbers := make([]int, a.Count)
	for n, series := range a.Series {
		for i := range series.Places {
			numbers[series.Plane(i)] = n
		}
	}
	return func(plane int) int { return numbers[plane] }
}

// Location is where a plane lies in its series, with the Path of that series.
type Location struct {
	metadata.Place
	Path string
}

// Locations returns the Location of each plane. A range of pages keeps those of the whole stack.
func (a *Arrangement) Locations() []Location { return a.LocationsIn(0, a.Count) }

// LocationsIn returns the Locations of the planes from lo to hi-1.
func (a *Arrangement) LocationsIn(lo, hi int) []Location {
	if len(a.InWhole) == a.Count {
		return a.InWhole[lo:hi]
	}
	all := make([]Location, hi-lo)
	for _, series := range a.Series {
		for plane, at := range series.Within(lo, hi) {
			all[plane-lo] = Location{at, series.Path}
		}
	}
	return all
}

// Places returns where each plane lies in its series.
func (a *Arrangement) Places() metadata.Places {
	if len(a.Series) == 1 && a.Series[0].Of == nil {
		return a.Series[0].Places
	}
	all := make(metadata.Places, a.Count)
	for _, series := range a.Series {
		for i, at := range series.Places {
			all[series.Plane(i)] = at
		}
	}
	return all
}

// Page returns the number by which users know a plane.
func (a *Arrangement) Page(plane int) int { return a.Original(plane) + 1 }

// Original returns the number that a plane has in the whole stack, from 0.
func (a *Arrangement) Original(plane int) int {
	if a.Chosen == nil {
		return plane
	}
	return a.Chosen[plane]
}

// PagesText names some planes, which are in ascending order.
func (a *Arrangement) PagesText(planes []int) string {
	const mostNamed = 3
	n, first, last := len(planes), a.Page(planes[0]), a.Page(planes[len(planes)-1])
	switch {
	case n == 1:
		return fmt.Sprint("page ", first)
	case last-first == n-1:
		return fmt.Sprintf("pages %d to %d", first, last)
	}
	var names []string
	for _, plane := range planes[:min(n-1, mostNamed)] {
		names = append(names, fmt.Sprint(a.Page(plane)))
	}
	if n-1 > mostNamed {
		names = append(names, "…")
	}
	return fmt.Sprintf("pages %s, %d", strings.Join(names, ", "), last)
}

// Layers returns the planes of each layer.
func (a *Arrangement) Layers() (all [][]int) {
	for plane, layer := range a.Layer {
		if layer == len(all) {
			all = append(all, nil)
		}
		all[layer] = append(all[layer], plane)
	}
	return all
}

// HasAxes reports whether the file says where its planes lie.
func (a *Arrangement) HasAxes() bool { return a.Series != nil && !a.Series[0].Guessed }

// PlaceAlong returns the coordinate for an axis: z, c or t.
func PlaceAlong(at *metadata.Place, axis string) *int {
	switch axis {
	case "c":
		return &at.C
	case "t":
		return &at.T
	}
	return &at.Z
}

// SetSeries sets Series, or NoAxes if there is an error.
func (a *Arrangement) SetSeries(series []metadata.Series, err error) {
	a.Series, a.NoAxes = series, ""
	if err != nil {
		a.Series, a.NoAxes = nil, err.Error()
	}
}

// CountText names the number of planes for messages.
func (a *Arrangement) CountText() string {
	switch {
	case a.Count == 1:
		return "1 plane"
	case len(a.Series) > 1:
		return fmt.Sprintf("%d planes in %d series", a.Count, len(a.Series))
	case !a.HasAxes():
		return fmt.Sprintf("%d planes", a.Count)
	}
	s := a.Series[0]
	return fmt.Sprintf("%d planes (t, c, z: %d, %d, %d)", a.Count, max(1, s.T.Size), max(1, s.Channels()), max(1, s.Z.Size))
}

// Stated is what a file says about its planes, beyond their Arrangement.
type Stated struct {
	NamesAxes  bool // the file itself names the axes
	HasOrigin  bool // the first series states an origin, even one of 0
	Incomplete bool // the last time lacks some planes, and was left out
}

// StatedBy calls the method Stated of the planes. It returns the zero value if they have no such method.
func StatedBy(p Planes) Stated {
	if stating, ok := p.(interface{ Stated() Stated }); ok {
		return stating.Stated()
	}
	return Stated{}
}
