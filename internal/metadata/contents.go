package metadata

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"halorun/internal/metadata/xmltext"
)

// Contents is what the description in the first directory of a TIFF says about all its planes. It is parsed once, and
// is safe for concurrent use. Directories count from 0; the slices of a single directory take their place.
type Contents struct {
	text   []byte
	stored int                     // number of directories
	bands  func(directory int) int // of a pixel
	ome    *omeIndex               // nil unless the text is well-formed OME-XML
	isOME  bool
}

// ReadContents parses the description of a file with the given number of directories. bands returns
// the bands per pixel of a directory; it is called for only a few directories.
func ReadContents(description []byte, directories int, bands func(directory int) int) *Contents {
	c := &Contents{text: description, stored: directories, bands: bands, isOME: isOME(description)}
	if c.isOME {
		c.ome = indexOME(xmltext.Parse(description), directories, bands)
	}
	if isImageJ(description) {
		// The channels of a composite may be the samples of its pages, as in ImageJ's 48-bit RGB.
		d := readImageJ(description)
		if n := d.count("channels"); n > 1 && directories <= d.planes()/n && n == bands(0) {
			c.text = []byte(strings.Join(d.without("images", "channels"), ""))
		}
	}
	return c
}

var (
	errDamagedOME = errors.New("the OME-XML is damaged or too large, so the axes are unknown")
	errAxesAway   = errors.New("the axes are in the OME-XML of another file")
)

// Plane returns the description of one directory alone, or nil if the description does not list it. Its cost does not
// grow with the number of planes or images.
func (c *Contents) Plane(directory, bands int) []byte {
	if isImageJ(c.text) {
		return readImageJ(c.text).plane(directory)
	}
	return c.ome.describe(directory, bands)
}

// lastStack keeps the parsed XML of a stack for jobs that write each page to a file of its own.
var lastStack atomic.Pointer[xmltext.Node]

// omePlane returns the description of one directory, taken from the OME-XML in text.
func omePlane(text []byte, directory, bands int) []byte {
	root := lastStack.Load()
	if root == nil || !bytes.Equal(root.Source, text) {
		root = xmltext.Parse(bytes.Clone(text))
		if directory > 0 {
			lastStack.Store(root)
		}
	}
	x := indexOME(root, directory+1, func(int) int { return bands })
	if x != nil {
		x.keepsSpace = true
	}
	return x.describe(directory, bands)
}

// omeIndex finds the plane in each directory of a file.
type omeIndex struct {
	root   *xmltext.Node
	images []omeImage
	claims []omeClaim // by directory
	beyond []bool     // by image: planes are listed after the last directory
	shared bool       // a directory is listed more than once

	keepsSpace bool // descriptions of planes keep their white space, whatever that costs
	// around and within find, on first use, the elements that the description of a single plane may
	// omit: those outside the images, and those inside each image.
	around func() *omeSurroundings
	within []func() *omeParts // by image
}

// omeClaim says which plane of which image a directory holds. If the XML lists a directory more
// than once, the first listing counts. That happens if the XML covers several files and does not
// say which of them this file is.
type omeClaim struct {
	plane    [3]int // along omeAxes
	image    int32  // from 1; 0 if there is none
	several  bool   // the same image assigns further planes to this directory
	channels bool   // these planes differ in their channel
}

// maxRepeats limits the work for XML that lists the same directories again and again.
const maxRepeats = 1 << 24

// indexOME assigns the planes of OME-XML to directories. It returns nil if the XML is damaged (root
// is nil) or exceeds maxRepeats.
func indexOME(root *xmltext.Node, directories int, bands func(directory int) int) *omeIndex {
	if root == nil {
		return nil
	}
	x := &omeIndex{root: root, images: omeImages(root, 1), claims: make([]omeClaim, directories)}
	x.beyond = make([]bool, len(x.images))
	x.around = sync.OnceValue(x.surroundings)
	own, repeats := root.Attr("UUID"), 0
	for i := range x.images {
		m := &x.images[i]
		x.within = append(x.within, sync.OnceValue(func() *omeParts { return x.parts(*m) }))
		blocks := m.tiffDataElements(own)
		if len(blocks) > 0 && m.sizes[1] > 1 {
			*m = m.withBands(bands(blocks[0].Count("IFD", 0)))
		}
		for _, b := range blocks {
			run := m.run(b)
			for directory := run.directory; ; directory++ {
				plane, ok := run.plane(directory)
				if !ok || directory >= directories {
					x.beyond[i] = x.beyond[i] || ok
					break
				}
				claim := &x.claims[directory]
				if claim.image == 0 {
					*claim = omeClaim{plane: plane, image: int32(i + 1)}
					continue
				}
				if int(claim.image) == i+1 {
					claim.several, claim.channels = true, claim.channels || plane[1] != claim.plane[1]
				}
				x.shared = true
				repeats++
				if repeats > maxRepeats {
					return nil
				}
			}
		}
	}
	return x
}

// FirstImage returns how many pages at the start belong to the first image of OME-XML. The result is 0 if later pages
// do too. labelled says that all other images are named like a slide's label, macro image or thumbnail. stored has
// the directory of each page.
func (c *Contents) FirstImage(stored []int) (pages int, labelled bool) {
	if c.ome == nil || len(c.ome.images) < 2 {
		return 0, false
	}
	held := func(directory int) bool { return c.ome.claims[directory].image == 1 }
	for pages < len(stored) && held(stored[pages]) {
		pages++
	}
	if slices.ContainsFunc(stored[pages:], held) {
		return 0, false
	}
	return pages, !slices.ContainsFunc(c.ome.images[1:], func(m omeImage) bool { return !m.accompanies() })
}
