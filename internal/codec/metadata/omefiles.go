package metadata

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"unicode"
)

// CheckOneFile returns an error if a description is OME-XML by which an image of this file has planes in others.
func CheckOneFile(description []byte) error {
	if !isOME(description) {
		return nil
	}
	root := parseTree(description)
	if root == nil {
		return nil
	}
	if len(root.all("BinaryOnly")) > 0 {
		return errors.New("this OME-TIFF is one of several files, and its axes are in another")
	}
	own, images := root.get("UUID"), omeImages(root, 1)
	// A file of a plate also lists the images of the others.
	if here := slices.DeleteFunc(slices.Clone(images), func(m omeImage) bool { return len(m.blocks(own)) == 0 }); len(here) > 0 {
		images = here
	}
	for _, m := range images {
		ids, names := make(map[string]bool), make(map[string]bool)
		for _, b := range m.pixels.all("TiffData") {
			id := own
			for _, file := range b.all("UUID") {
				id = cmp.Or(file.content(), own)
				if file.get("FileName") != "" {
					names[file.get("FileName")] = true
				}
			}
			ids[id] = true
		}
		if len(ids) > 1 || len(names) > 1 {
			return errors.New("this OME-TIFF has planes in other files, which Halorun does not read")
		}
	}
	return nil
}

// FirstImage returns how many pages at the start belong to the image of the first, by OME-XML. The result is 0 if
// later pages do too. labelled says that all other images are named like a slide's label, macro picture or
// thumbnail. The arguments are those of ReadPlanes.
func FirstImage(description []byte, stored []int, bands int) (pages int, labelled bool) {
	if !isOME(description) {
		return 0, false
	}
	root := parseTree(description)
	images := omeImages(root, bands)
	if len(images) < 2 {
		return 0, false
	}
	held := make(map[int]bool)
	for _, b := range images[0].blocks(root.get("UUID")) {
		for directory := b.count("IFD", 0); directory <= stored[len(stored)-1] && !held[directory]; directory++ {
			if _, ok := images[0].planeOf(b, directory); !ok {
				break
			}
			held[directory] = true
		}
	}
	for pages < len(stored) && held[stored[pages]] {
		pages++
	}
	if slices.ContainsFunc(stored[pages:], func(directory int) bool { return held[directory] }) {
		return 0, false
	}
	return pages, !slices.ContainsFunc(images[1:], func(m omeImage) bool { return !m.accompanies() })
}

// accompanies reports whether the name is one such as "label image" or "slide.vsi - overview".
func (m omeImage) accompanies() bool {
	words := strings.FieldsFunc(strings.ToLower(m.image.get("Name")), func(r rune) bool { return !unicode.IsLetter(r) })
	if n := len(words); n > 1 && words[n-1] == "image" {
		words = words[:n-1]
	}
	return len(words) > 0 && m.sizes[0] == 1 && m.sizes[2] == 1 &&
		slices.Contains([]string{"label", "macro", "thumbnail", "overview"}, words[len(words)-1])
}
