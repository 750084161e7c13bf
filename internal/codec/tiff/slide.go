package tiff

import (
	"bytes"
	"slices"

	"halorun/internal/codec/jpeg"
	"halorun/internal/lazy"
	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// The formats of slide scanners.
const (
	aperio    = "Aperio"
	hamamatsu = "Hamamatsu NDPI"
	philips   = "Philips"
	qptiff    = "QPTIFF"
)

const (
	headBytes      = 4 << 10  // of a description: enough to say what an image is
	maxDescription = 32 << 20 // Philips stores whole images in it
)

// text returns up to limit bytes of a tag, or nil if they cannot be read.
func (d *directory) text(tag uint16, limit int64) []byte {
	at, n, err := d.place(d.entries[tag])
	if err != nil {
		return nil
	}
	b := make([]byte, min(n, limit))
	if d.readAt(b, at) != nil {
		return nil
	}
	return bytes.TrimRight(b, "\x00")
}

// scanner returns the format of the slide that begins with this directory, or "".
func (d *directory) scanner() string {
	switch head := d.text(tagDescription, headBytes); {
	case d.has(tagNDPI):
		return hamamatsu
	case bytes.HasPrefix(head, []byte("Aperio")):
		return aperio
	case bytes.Contains(head, []byte("<DataObject")) && bytes.Contains(head, []byte("DPUfsImport")):
		return philips
	case bytes.Contains(head, []byte("<PerkinElmer-QPI-ImageDescription")), bytes.HasPrefix(d.text(tagSoftware, headBytes), []byte("PerkinElmer-QPI")):
		return qptiff
	}
	return ""
}

var associatedNames = lazy.Regexp(`(?i)^(Aperio.*\n)?(label|macro|thumbnail)\b|<ImageType>(Label|Overview|Thumbnail)<`)

// associated reports whether a directory says that it is a slide's label, macro image, map or
// thumbnail.
func (d *directory) associated() bool {
	return d.lens() < 0 || associatedNames().Match(d.text(tagDescription, headBytes))
}

// slideImage returns the directory that is read if no page is chosen, or nil if the file is not a
// slide with one main image. all has the linked directories.
func slideImage(scanner string, all []*directory) *directory {
	first := all[0]
	switch scanner {
	case hamamatsu:
		if i := slices.IndexFunc(all, func(d *directory) bool { return d.lens() >= 0 && d.focalPlane() == 0 }); i >= 0 {
			return all[i]
		}
	case qptiff:
		if first.peek(tagSamples, 1) >= 3 { // fluorescence has a grey page for each channel
			return first
		}
	default:
		if first.tiled() && (scanner != "" || isPyramid(all)) {
			return first
		}
	}
	return nil
}

// isPyramid reports whether the first directory has levels, and all other pages are such levels or
// the small images that accompany a slide. OpenSlide takes any tiled file for a slide, but that
// would drop the pages of documents and stacks.
func isPyramid(all []*directory) bool {
	first, last := all[0], all[0]
	for _, d := range all[1:] {
		switch {
		case d.associated():
		case d.tiled() && d.reduces(last) && d.proportional(first):
			last = d
		case !d.page():
		case d.tiled() || d.pixels()[0] >= first.pixels()[0] || d.pixels()[1] >= first.pixels()[1]:
			return false
		}
	}
	return !first.geo() && (last != first || first.has(tagSubIFDs))
}

// microscopic reports whether a resolution is too fine for prints: more than 2400 dpi.
func microscopic(r *metadata.Resolution) bool {
	size := r.Microns()[0]
	return size > 0 && size < 10.5
}

// readSlide returns what a scanner says about a page of the file that begins with first.
func readSlide(scanner string, first, page *directory) (s metadata.Slide) {
	switch {
	case scanner == aperio:
		s = metadata.AperioSlide(first.text(tagDescription, maxDescription))
	case scanner == philips:
		s = metadata.PhilipsSlide(first.text(tagDescription, maxDescription))
	case scanner == qptiff:
		s = metadata.QPTIFFSlide(page.text(tagDescription, maxDescription))
	case page.has(tagDescription):
		s.Properties = []string{"Description = " + string(page.text(tagDescription, headBytes))}
	}
	if page.at != first.at { // Aperio's thumbnail repeats the scale of the full image
		var by [2]float64
		if scanner == aperio && page.proportional(first) && !page.associated() {
			by = ratio(first.pixels(), page.pixels())
		}
		s = s.Moved([2]float64{s.Microns[0] * by[0], s.Microns[1] * by[1]})
	}
	if r := page.resolution(); s.Resolution() == nil && (scanner == hamamatsu || scanner == qptiff || microscopic(r)) {
		s.Microns = r.Microns()
	}
	return s
}

// misleading reports whether a tag would make other programs take a result for the slide itself.
func (p *pyramid) misleading(tag uint16, microscopic bool) bool {
	switch tag {
	case tagSoftware:
		return p.scanner == philips || p.scanner == qptiff
	case tagDescription: // libvips may list the size and scale of the slide that it has converted
		return p.scanner != "" || microscopic && bytes.Contains(p.levels[0].text(tag, headBytes), []byte(`xmlns="http://www.vips.`))
	}
	return false
}

// convertSlide is the advice for slides that a loader of libvips reads. OpenSlide delivers alpha,
// which saving as JPEG drops.
const convertSlide = "option reader=openslide opens it; convert it with: vips %s SLIDE 'new.tif[tile,pyramid,bigtiff,compression=jpeg,Q=90,background=255]'"

// supported returns an error for a level of a slide that needs another program.
func (p *pyramid) supported(l level) error {
	if p.scanner == hamamatsu && max(l.shown[0], l.shown[1]) > jpeg.LibjpegMaxSide && l.jpegPixels() != l.shown {
		// The JPEG header of such a slide does not state its size.
		return notice.Errorf("unsupported NDPI slide of %d×%d pixels, beyond JPEG's limit of %d a side; "+convertSlide, l.shown[0], l.shown[1], jpeg.LibjpegMaxSide, "openslideload")
	}
	return nil
}
