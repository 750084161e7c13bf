package metadata

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
	"unicode"

	"halorun/internal/metadata/xmltext"
)

// An OME-TIFF may spread its planes over several files, its members. Each element TiffData of the
// XML (a block, in the code) assigns planes to directories of one member, which it identifies by
// name or UUID. A member has either the whole XML or an element BinaryOnly, which names the file
// that has the XML. Join lists the planes of all members as if they were the pages of one file.

// CheckOneFile returns an error if OME-XML says that an image of this file has planes in others.
func (c *Contents) CheckOneFile() error {
	if c.ome == nil {
		return nil
	}
	if _, ok := c.MetadataFile(); ok {
		return errors.New("this OME-TIFF is one of several files, and its axes are in another")
	}
	own, images := c.ome.root.Attr("UUID"), c.ome.images
	// A file of a plate also lists the images of the others.
	if here := slices.DeleteFunc(slices.Clone(images), func(m omeImage) bool { return len(m.tiffDataElements(own)) == 0 }); len(here) > 0 {
		images = here
	}
	for _, m := range images {
		ids, names := make(map[string]bool), make(map[string]bool)
		for _, b := range m.pixels.ChildrenNamed("TiffData") {
			file := fileOf(b)
			ids[cmp.Or(file.UUID, own)] = true
			if file.Name != "" {
				names[file.Name] = true
			}
		}
		if len(ids) > 1 || len(names) > 1 {
			return errors.New("this OME-TIFF has planes in other files, which Halorun does not read")
		}
	}
	return nil
}

// OMEFile is a file to which OME-XML refers. Either field may be "". A Name is not checked in any way.
type OMEFile struct{ Name, UUID string }

// fileOf returns the file of an element TiffData. It is zero for the file that holds the XML.
func fileOf(block *xmltext.Node) OMEFile {
	for _, n := range block.ChildrenNamed("UUID") {
		return OMEFile{html.UnescapeString(n.Attr("FileName")), n.Content()}
	}
	return OMEFile{}
}

// UUIDOf returns the UUID that OME-XML gives to its own file, or "". It needs only the start of the text.
func UUIDOf(text []byte) string {
	head := text[:min(len(text), 4<<10)]
	for e := range xmltext.Elements(head) {
		if e.Name.Local != "OME" {
			break
		}
		return (&xmltext.Node{Source: head, Attributes: e.Attributes}).Attr("UUID")
	}
	return ""
}

// MayNameFiles reports whether a description may refer to files other than its own. It is much faster than parsing.
func MayNameFiles(description []byte) bool {
	names := bytes.Count(description, []byte("FileName"))
	if own := UUIDOf(description); own != "" {
		// Some programs give one UUID to all files, so only one name can stand for this file.
		_, rest, _ := bytes.Cut(description, []byte("FileName"))
		first, _, _ := bytes.Cut(rest, []byte(">"))
		names -= bytes.Count(description, []byte("FileName"+string(first)+">"+own+"<"))
	}
	return names > 0 || bytes.Contains(description, []byte("BinaryOnly"))
}

// MetadataFile returns the file that has the OME-XML, if this one has only an element BinaryOnly.
func (c *Contents) MetadataFile() (_ OMEFile, ok bool) {
	if c.ome != nil {
		for _, n := range c.ome.root.ChildrenNamed("BinaryOnly") {
			return OMEFile{html.UnescapeString(n.Attr("MetadataFile")), n.Attr("UUID")}, true
		}
	}
	return OMEFile{}, false
}

// Files returns the files that hold planes, each once, in the order of the XML. One without a Name holds the XML,
// unless it has another UUID.
func (c *Contents) Files() []OMEFile {
	files, _ := c.files()
	return files
}

// files returns the distinct files that hold planes, and for each element TiffData the index of its
// file in that list.
func (c *Contents) files() (files []OMEFile, of map[*xmltext.Node]int) {
	if c.ome == nil {
		return nil, nil
	}
	var blocks []*xmltext.Node
	names := make(map[string]string) // by UUID, since only one element needs to give the name
	for _, m := range c.ome.images {
		for _, b := range m.pixels.ChildrenNamed("TiffData") {
			blocks = append(blocks, b)
			if file := fileOf(b); file.UUID != "" && file.Name != "" {
				names[file.UUID] = file.Name
			}
		}
	}
	own, numbers := c.ome.root.Attr("UUID"), make(map[OMEFile]int)
	of = make(map[*xmltext.Node]int, len(blocks))
	for _, b := range blocks {
		file := fileOf(b)
		if file.Name == "" {
			file.UUID = cmp.Or(file.UUID, own)
			file.Name = names[file.UUID]
		}
		if _, known := numbers[file]; !known {
			numbers[file], files = len(files), append(files, file)
		}
		of[b] = numbers[file]
	}
	return files, of
}

// OMEMembers gives the number of directories in each member file, and the bands per pixel of a
// directory. file is an index in the result of Contents.Files.
type OMEMembers interface {
	Directories(file int) int
	Bands(file, directory int) int
}

// Joined lists the planes of an OME-TIFF in several files: image by image, each in its
// DimensionOrder. Every list has one entry per plane.
type Joined struct {
	File, Directory Numbers // File is an index in Contents.Files
	Image           Numbers // index among the images of the XML
	Places          Places  // as the XML has them
	Stop            Stop    `json:"-"`
}

// maxJoined is the most planes of an OME-TIFF in several files.
const maxJoined = 1 << 22

// Join returns the planes of all files, without the incomplete time point of a time lapse that was
// stopped. Unless all is set, it leaves out the labels and thumbnails of a slide.
func (c *Contents) Join(members OMEMembers, all bool) (j Joined, err error) {
	if c.ome == nil {
		return j, errDamagedOME
	}
	files, fileOf := c.files()
	for i, m := range c.ome.images {
		blocks := m.pixels.ChildrenNamed("TiffData")
		if len(blocks) == 0 || !all && len(j.File) > 0 && m.accompanies() {
			continue
		}
		if m.sizes[1] > 1 {
			m = m.withBands(members.Bands(fileOf[blocks[0]], blocks[0].Count("IFD", 0)))
		}
		type plane struct {
			file, directory int
			at              [3]int
		}
		var planes []plane
		times := make(map[int]int) // how many planes each time point has
		short, lacking := -1, -1   // files that end before the image does, and before a counted element does
		for _, b := range blocks {
			run, file := m.run(b), fileOf[b]
			for directory := run.directory; ; directory++ {
				at, ok := run.plane(directory)
				if !ok {
					break
				}
				if directory >= members.Directories(file) {
					if lacking < 0 && run.count < math.MaxInt { // otherwise the element stands for as many as there are
						lacking = file
					}
					short = file
					break
				}
				times[at[2]]++
				if planes = append(planes, plane{file, directory, at}); len(j.File)+len(planes) > maxJoined {
					return j, fmt.Errorf("the OME-XML lists more than %d planes", maxJoined)
				}
			}
		}
		switch {
		case j.Stop.add(m, times):
			planes = slices.DeleteFunc(planes, func(p plane) bool { return p.at[2] == j.Stop.Whole })
		case lacking >= 0:
			return j, lacksListed(files[lacking])
		case short >= 0 && len(planes) < m.sizes[0]*m.sizes[1]*m.sizes[2]:
			return j, lacksListed(files[short])
		}
		axes := m.run(blocks[0]).axes
		slices.SortStableFunc(planes, func(a, b plane) (order int) {
			for _, axis := range axes {
				order = cmp.Or(a.at[axis]-b.at[axis], order)
			}
			return order
		})
		for _, p := range planes {
			j.File, j.Directory, j.Image = append(j.File, p.file), append(j.Directory, p.directory), append(j.Image, i)
			j.Places = append(j.Places, Place{p.at[0], p.at[1], p.at[2]})
		}
	}
	if len(j.File) == 0 {
		return j, errors.New("the OME-XML lists no planes")
	}
	return j, nil
}

func lacksListed(file OMEFile) error {
	return fmt.Errorf("the OME-XML lists more planes in %s than can be read", cmp.Or(file.Name, "its own file"))
}

// JoinedSeries returns the images of the planes, with the names and colours of their channels.
func (c *Contents) JoinedSeries(j Joined) ([]Series, error) {
	all, images, err := c.ome.series(len(j.Image), func(plane int) (int, Place) { return j.Image[plane], j.Places[plane] })
	for i := range all {
		s, channels := &all[i], images[i].channels()
		if len(channels) == s.Channels() {
			for _, channel := range channels {
				s.Names, s.Colours = append(s.Names, channel.Name), append(s.Colours, channel.Colour)
			}
		}
	}
	return all, err
}

// Listed returns OME-XML that describes only one plane, given by its index in j. It returns nil if
// c lacks the plane's image, which means that j was made from other XML.
func (c *Contents) Listed(j Joined, plane, bands int) []byte {
	if c.ome == nil || j.Image[plane] >= len(c.ome.images) {
		return nil
	}
	at := j.Places[plane]
	return c.ome.standalone(omeClaim{plane: [3]int{at.Z, at.C, at.T}, image: int32(j.Image[plane] + 1)}, bands, true)
}

// channels returns the names and colours that the image's elements Channel give its bands.
func (m omeImage) channels() []Channel {
	var a Axes
	m.fill(&a)
	return a.Channels
}

// accompanies reports whether the image is an extra of a slide, not the scan itself: it has one
// depth, one time, and a name such as "label image" or "slide.vsi - overview".
func (m omeImage) accompanies() bool {
	words := strings.FieldsFunc(strings.ToLower(m.image.Attr("Name")), func(r rune) bool { return !unicode.IsLetter(r) })
	if n := len(words); n > 1 && words[n-1] == "image" {
		words = words[:n-1]
	}
	return len(words) > 0 && m.sizes[0] == 1 && m.sizes[2] == 1 &&
		slices.Contains([]string{"label", "macro", "thumbnail", "overview"}, words[len(words)-1])
}
