package tiff

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"halorun/internal/codec/jpeg"
	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// pyramid is a page with its reduced copies.
type pyramid struct {
	levels  []level      // the page first, then by falling size
	masks   []*directory // of the levels
	scanner string       // "" if the file is in no scanner's format
	slide   metadata.Slide
	notices notice.List
	slice   int64 // of a stack with one directory, from 0
}

// level is a page or one of its reduced copies.
type level struct {
	*directory
	stored, shown [2]int // width and height, with and without padding
	downsample    [2]float64
}

// The search for levels ends after this many directories, or this many of their entries. Slides have
// a directory for each level of each focal plane or channel.
const (
	maxRelated        = 2048
	maxRelatedEntries = 64 * maxRelated
)

// pyramid finds a page, from 1, and its levels. With number 0, the file must be a slide or have
// only one page.
//
// Numbers beyond the last page choose the slices of a single directory, or else a slide's label and
// macro images. A file of several pages is accepted with number 0 only if it has one main image,
// which slideImage or hasOnePlane finds.
func (f *file) pyramid(number int) (*pyramid, error) {
	at, pageErr := f.page(number)
	several, _ := errors.AsType[*metadata.PagesError](pageErr)
	if missing, ok := errors.AsType[*missingPageError](pageErr); ok {
		if n := f.slicesAsPages(); number <= n {
			p, err := f.pyramid(1)
			if err == nil {
				p.chooseSlice(number - 1)
			}
			return p, err
		} else if n > 0 {
			return nil, &missingPageError{number, n}
		}
		more, i := f.labels(), number-missing.pages-1
		if i >= len(more) {
			return nil, pageErr // the file is not damaged
		}
		at = more[i].at
	} else if pageErr != nil && several == nil {
		return nil, damaged(pageErr)
	}
	p := &pyramid{}
	var all []*directory
	var page *directory
	if p.scanner = f.common.scanner(); p.scanner != "" || number <= 1 && ofFirst(f, (*directory).tiled)() {
		all = f.directories(f.linked(f.first, false))
	}
	if len(all) == 0 {
		p.scanner = ""
	} else {
		page = slideImage(p.scanner, all)
	}
	switch {
	case several != nil && page == nil && (several.Pages == 0 || !f.hasOnePlane()): // walking 1,000 pages or more would cost too much
		return nil, several
	case several != nil && page == nil:
		p, err := f.pyramid(1)
		if err == nil && p.scanner == "" {
			p.notices.Add(slideNotice(several))
		}
		return p, err
	case several != nil && p.scanner == "":
		p.notices = notice.List{slideNotice(several)}
	case several == nil && (page == nil || page.at != at):
		var err error
		if page, err = f.directoryAt(at); err != nil {
			return nil, damaged(err)
		}
		if p.scanner == "" && f.listed != nil && f.listed.standalone {
			all = nil
		} else if p.scanner == "" {
			all = f.overviews(at)
		}
	}
	if p.scanner != "" {
		p.slide = readSlide(p.scanner, all[0], page)
	}
	below := page.subIFDs()
	p.addLevels(page, append(p.copies(page, all), below...))
	p.masks = masksAmong(page, slices.Concat(all, below))
	p.notices.Add(p.unreadNotices(below)...)
	return p, nil
}

// chooseSlice chooses a slice of the page, from 0. Reduced copies show the first.
func (p *pyramid) chooseSlice(slice int) {
	if slice > 0 {
		p.slice, p.levels = int64(slice), p.levels[:1]
	}
}

// labels returns the label and macro images of a slide that marks them as reduced copies. Their numbers
// follow those of the pages.
func (f *file) labels() []*directory {
	all := f.directories(f.linked(f.first, false))
	if len(all) == 0 || all[0].scanner() == "" {
		return nil
	}
	return slices.DeleteFunc(all, func(d *directory) bool { return d.page() || d.tiled() })
}

// overviews returns the directories from a page up to the next one. gdaladdo appends the overviews
// of the first page after the last page, so those that may be such overviews are left out.
func (f *file) overviews(page uint64) []*directory {
	all := f.directories(f.linked(page, true))
	first := f.directories(f.linked(f.first, true))
	if page == f.first || len(first) != 1 || !first[0].page() {
		return all
	}
	return slices.DeleteFunc(all, func(d *directory) bool { return d.tiled() && d.reduces(first[0]) && d.proportional(first[0]) })
}

// linked returns the offsets of a directory and of those after it, up to a damaged link. With
// onePage, they end before the next page.
func (f *file) linked(from uint64, onePage bool) (offsets []uint64) {
	rest := *f
	rest.first = from
	_ = rest.walk(func(at uint64, page bool) bool {
		if onePage && page && at != from || slices.Contains(offsets, at) {
			return false
		}
		offsets = append(offsets, at)
		return len(offsets) < maxRelated
	})
	return offsets
}

// directories reads directories, and leaves out damaged ones.
func (f *file) directories(offsets []uint64) (all []*directory) {
	entries := int64(0)
	for _, at := range offsets {
		if d, err := f.directoryAt(at); err == nil {
			if all, entries = append(all, d), entries+d.count; entries > maxRelatedEntries {
				break
			}
		}
	}
	return all
}

// subIFDs returns the directories below d. Some programs list only the first, and link the others.
func (d *directory) subIFDs() []*directory {
	offsets, _ := d.wholes(d.entries[tagSubIFDs], maxRelated)
	if len(offsets) == 1 {
		offsets = d.linked(offsets[0], true)
	}
	return d.directories(offsets)
}

// copies returns those of the linked directories that may show the same as the page.
func (p *pyramid) copies(page *directory, all []*directory) (found []*directory) {
	// Among tiled levels, an image in strips is a thumbnail or a label. QPTIFF names them instead.
	onlyTiled := p.scanner == aperio || p.scanner == philips ||
		p.scanner == "" && !page.geo() && slices.ContainsFunc(all, func(d *directory) bool { return d.tiled() && d.reduces(page) })
	// A slide with several channels has them in the same order at each size.
	seen, channel := map[[2]int]int{}, 0
	for _, d := range all {
		if onlyTiled && !d.tiled() || d.focalPlane() != page.focalPlane() || d.associated() {
			continue
		}
		seen[d.pixels()]++
		if d.at == page.at {
			channel = seen[d.pixels()]
		} else if p.scanner == "" || seen[d.pixels()] == channel {
			found = append(found, d)
		}
	}
	return found
}

// addLevels adds the page, and those of the other directories that are smaller copies of it.
func (p *pyramid) addLevels(page *directory, others []*directory) {
	full := page.pixels()
	p.levels = []level{{page, full, full, [2]float64{1, 1}}}
	if p.scanner == philips {
		p.addPadded(others)
		return
	}
	slices.SortStableFunc(others, func(a, b *directory) int {
		return cmp.Or(cmp.Compare(b.pixels()[0], a.pixels()[0]), cmp.Compare(b.pixels()[1], a.pixels()[1]))
	})
	for _, d := range others {
		if d.reduces(p.levels[len(p.levels)-1].directory) && d.proportional(page) {
			size := d.pixels()
			if p.scanner == hamamatsu && max(size[0], size[1]) <= jpeg.LibjpegMaxSide {
				size = cmp.Or(d.jpegPixels(), size) // the tags of the smallest levels may be inexact
			}
			p.levels = append(p.levels, level{d, size, size, ratio(full, size)})
		}
	}
}

// addPadded adds the levels of Philips, whose sizes are rounded up to whole tiles.
func (p *pyramid) addPadded(others []*directory) {
	full := p.levels[0].shown
	for i, d := range others {
		if i+1 >= len(p.slide.Downsamples) {
			return
		}
		by, stored := p.slide.Downsamples[i+1], d.pixels()
		if !(by > p.levels[i].downsample[0] && by <= float64(min(full[0], full[1]))) {
			return
		}
		shown := [2]int{min(stored[0], full[0]/int(by)), min(stored[1], full[1]/int(by))}
		p.levels = append(p.levels, level{d, stored, shown, [2]float64{by, by}})
	}
}

// choose returns the level that the options ask for, and the sizes of all levels.
func (p *pyramid) choose(o Options, orientation int) (l level, sizes [][2]int, err error) {
	for _, l := range p.levels {
		sizes = append(sizes, l.shown)
	}
	n := 0
	if o.Level != nil {
		if n, err = o.Level(sizes, orientation); err != nil {
			return l, nil, err
		}
	}
	if n < 0 || n >= len(sizes) {
		return l, nil, fmt.Errorf("level %d does not exist; the last level is %d", n, len(sizes)-1)
	}
	l = p.levels[n]
	for _, tag := range []uint16{tagColorMap, tagExtraSamples} {
		if e, ok := p.levels[0].entries[tag]; ok && !l.has(tag) {
			l.entries[tag] = e
		}
	}
	return l, sizes, p.supported(l)
}

func ratio(a, b [2]int) [2]float64 {
	return [2]float64{float64(a[0]) / float64(b[0]), float64(a[1]) / float64(b[1])}
}

// peek returns the first value of a tag, or missing if the tag is absent or damaged. Unlike number,
// it does not set d.err.
func (d *directory) peek(tag uint16, missing uint64) uint64 {
	if vs, err := d.wholes(d.entries[tag], 1<<12); err == nil {
		return vs[0]
	}
	return missing
}

// pixels returns the width and height.
func (d *directory) pixels() [2]int {
	return [2]int{int(min(d.peek(tagWidth, 0), 1<<40)), int(min(d.peek(tagHeight, 0), 1<<40))}
}

// As in libtiff, the size of tiles alone makes tiles.
func (d *directory) tiled() bool { return d.has(tagTileWidth) || d.has(tagTileHeight) }

// page reports whether d is marked neither as a reduced copy nor as a mask.
func (d *directory) page() bool {
	return d.peek(tagNewSubfileType, 0)&(subfileReduced|subfileMask) == 0
}

func (d *directory) geo() bool { return slices.ContainsFunc(geoTags, d.has) }

// reduces reports whether d is smaller than another image, with the same kind of samples.
func (d *directory) reduces(larger *directory) bool {
	a, b := d.pixels(), larger.pixels()
	same := func(tag uint16) bool { return d.peek(tag, 1) == larger.peek(tag, 1) }
	smaller := a != b && a[0] <= b[0] && a[1] <= b[1] && min(a[0], a[1]) > 0
	return smaller &&
		d.peek(tagNewSubfileType, 0)&subfileMask == 0 && same(tagSamples) && same(tagBits)
}

// proportional reports whether d has the shape of a larger image, apart from rounding.
func (d *directory) proportional(larger *directory) bool {
	part, slack := ratio(d.pixels(), larger.pixels()), ratio([2]int{1, 1}, larger.pixels())
	return math.Abs(part[0]-part[1]) <= slack[0]+slack[1]+part[0]/100
}
