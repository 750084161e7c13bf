package metadata

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// NamedAxes is what the pages of a TIFF become if the user names their dimensions.
type NamedAxes struct {
	Series []Series
	Split  int  // if it is not 0, each page stands for so many planes: its bands
	Same   bool // the file has these axes anyway
}

// NameAxes gives letters such as tzyx to the dimensions of so many pages. series has their own axes, and may be nil.
// Dimensions of length 1 need no letter, and a c next to yx may stand for the bands of a page.
func (c *Contents) NameAxes(letters string, series []Series, pages int) (NamedAxes, error) {
	leading, ok := strings.CutSuffix(strings.ToUpper(letters), "YX")
	if !ok {
		leading, ok = strings.CutSuffix(leading, "YXC")
	}
	if !ok {
		return NamedAxes{}, errors.New("the pages of a TIFF are y and x, so end with yx, or with yxc for their bands")
	}
	bands := c.bands(0)
	if sizes, planar := c.arrayShape(pages, bands); sizes != nil {
		return nameShape(leading, series, sizes, planar)
	}
	// Without axes, or with one plane in each image, the pages are a row.
	if series == nil || series[0].Guessed || len(series) == pages && (pages == 1 || len(leading) == 1) {
		series = []Series{{Planes: AlongZ(pages)}}
	}
	named := NamedAxes{Same: true}
	for _, s := range series {
		own := s.dimensions()
		to, ok := own.renamed(leading)
		if rest, cut := strings.CutSuffix(leading, "C"); cut && bands > 1 {
			if other, fits := own.renamed(rest); fits {
				to, ok = other, true
			}
		}
		if !ok && s.Guessed {
			return named, fmt.Errorf("the file gives no shape for its %d pages; put them all on one axis with zyx, tyx or cyx", pages)
		} else if !ok {
			return named, own.mismatch()
		}
		if s.Guessed || to != own.Axes {
			s.Planes, named.Same = s.moved(own, to), false
		}
		named.Series = append(named.Series, s)
	}
	return named, nil
}

// AlongZ returns the planes of a file that names no axes.
func AlongZ(pages int) Planes {
	return Planes{Z: Axis{Size: pages}, T: Axis{Size: 1}, Places: shape{[]int{pages}, "Z"}.places(), Guessed: pages > 1}
}

// arrayShape returns the dimensions before y and x in tifffile's description, or nil if they are not those of the
// pages. planar is the number of bands if they are the last of these dimensions, and otherwise 0.
func (c *Contents) arrayShape(pages, bands int) (sizes []int, planar int) {
	var s shape
	if json.Unmarshal(c.text, &s) != nil || slices.ContainsFunc(s.Shape, func(n int) bool { return n < 1 }) {
		return nil, 0
	}
	fits := func(n int) bool { return n >= 0 && shape{Shape: s.Shape[:n]}.planes() == pages }
	// The cases: no dimensions before y and x; (…, y, x, bands); (…, bands, y, x); (…, y, x, 1);
	// and (…, y, x). The product of the leading dimensions must be the number of pages.
	switch n := len(s.Shape); {
	case n < 3:
	case bands > 1 && s.Shape[n-1] == bands && fits(n-3) && !strings.HasSuffix(s.Axes, "X"):
		return s.Shape[:n-3], 0
	case bands > 1 && s.Shape[n-3] == bands && fits(n-3):
		return s.Shape[:n-2], bands
	case s.Shape[n-1] == 1 && fits(n-3):
		return s.Shape[:n-3], 0
	case fits(n - 2):
		return s.Shape[:n-2], 0
	}
	return nil, 0
}

// nameShape gives axis letters to the dimensions that arrayShape has found. tifffile takes a
// dimension of 3 or 4 before y and x for colours.
//
// leading has the user's letters before yx. If that dimension is stored as bands (planar > 0), it
// stays bands when it gets the letter C or no letter. Any other letter splits the bands into
// planes.
func nameShape(leading string, series []Series, sizes []int, planar int) (named NamedAxes, err error) {
	all := shape{Shape: sizes}
	if len(leading) != len(sizes) {
		sizes = slices.DeleteFunc(slices.Clone(sizes), func(n int) bool { return n == 1 })
	}
	switch {
	case len(leading) == len(sizes) && planar > 0 && !strings.HasSuffix(leading, "C"):
		named.Split = planar
	case len(leading) == len(sizes) && planar > 0:
		sizes, leading = sizes[:len(sizes)-1], leading[:len(leading)-1]
	case len(leading) == len(sizes)-1 && planar > 0:
		sizes = sizes[:len(sizes)-1]
	case len(leading) != len(sizes) && all.planes() > 1:
		return named, all.mismatch()
	}
	p, err := Planes{Places: shape{sizes, leading}.places()}.renumbered()
	named.Series = []Series{{Planes: p}}
	if len(series) == 1 && !series[0].Guessed && slices.Equal(series[0].Places, p.Places) {
		named.Series, named.Same = series, true
	}
	return named, err
}

// dimensions returns the axes that are longer than 1, the slowest first. A guessed one has the letter Q.
func (p Planes) dimensions() (s shape) {
	sizes := map[byte]int{'Z': p.Z.Size, 'C': p.Channels(), 'T': p.T.Size}
	changes := func(axis byte) int {
		return slices.IndexFunc(p.Places, func(at Place) bool { return *at.along(axis) != *p.Places[0].along(axis) })
	}
	axes := slices.DeleteFunc([]byte(omeAxes), func(axis byte) bool { return sizes[axis] < 2 })
	slices.SortStableFunc(axes, func(a, b byte) int { return changes(b) - changes(a) })
	for _, axis := range axes {
		s.Shape = append(s.Shape, sizes[axis])
	}
	s.Axes = string(axes)
	if p.Guessed {
		s.Axes = strings.Replace(s.Axes, "Z", "Q", 1)
	}
	return s
}

// renamed returns one of the user's letters for each dimension of s. If there are as many letters
// as dimensions, they replace s.Axes. Otherwise they must contain s.Axes in order, and the extra
// letters stand for dimensions of length 1.
func (s shape) renamed(letters string) (_ string, ok bool) {
	if len(letters) == len(s.Axes) {
		return letters, true
	}
	others := func(r rune) bool { return !strings.ContainsRune(s.Axes, r) }
	return s.Axes, strings.Join(strings.FieldsFunc(letters, others), "") == s.Axes
}

func (s shape) mismatch() error {
	var sizes []string
	for _, n := range s.Shape {
		sizes = append(sizes, fmt.Sprint(n))
	}
	return fmt.Errorf("the file's shape is (%s); give one letter to each dimension that is longer than 1", strings.Join(append(sizes, "y", "x"), ", "))
}

// moved returns the planes with other letters for their dimensions. Steps and names stay with axes that keep their letters.
func (p Planes) moved(from shape, to string) Planes {
	q := Planes{Places: make(Places, len(p.Places))}
	for i := range len(to) {
		for j := range p.Places {
			*q.Places[j].along(to[i]) = *p.Places[j].along(from.Axes[i])
		}
		switch from.Axes[i:i+1] + to[i:i+1] {
		case "ZZ", "QZ":
			q.Z = p.Z
		case "TT":
			q.T = p.T
		case "CC":
			q.Names, q.Colours = p.Names, p.Colours
		}
	}
	q, _ = q.renumbered() // the planes of p fill their axes
	return q
}
