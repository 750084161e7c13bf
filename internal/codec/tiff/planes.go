package tiff

import (
	"io"
	"strings"

	"halorun/internal/metadata"
)

// Series returns the images of so many pages at the start, as ImageJ, OME-XML or tifffile describe them.
func (s *Source) Series(pages int) ([]metadata.Series, error) {
	all, err := s.contents().Series(s.stored(pages))
	if err != nil {
		return nil, err
	}
	if first, err := s.file.directoryAt(s.file.first); err == nil && first.has(tagImageJ) && len(all) == 1 {
		p := &all[0]
		p.Names = stackSource{first: first, description: s.file.common.description()}.imageJNames(p.Channels())
		for _, name := range first.imageJColours() {
			hex, ok := strings.CutPrefix(name, "#")
			if !ok {
				hex = colourCodes[name]
			}
			p.Colours = append(p.Colours, strings.ToUpper(hex))
		}
	}
	return all, nil
}

// MayHaveChannels is false if the pages of a file are certainly not channels.
func MayHaveChannels(src *io.SectionReader) bool {
	f, err := openFile(src, src.Size())
	return err == nil && metadata.MayHaveChannels(f.common.description())
}

// ForeignDescription returns the description of a file if it may be OME-XML that refers to other files, or else nil.
func ForeignDescription(src *io.SectionReader) []byte {
	f, err := openFile(src, src.Size())
	if err != nil || !f.common.stacked() || !metadata.MayNameFiles(f.common.description()) {
		return nil
	}
	return f.common.description()
}

// OMEXML returns the description of a TIFF, or all of another file.
func OMEXML(src *io.SectionReader) ([]byte, error) {
	if f, err := openFile(src, src.Size()); err == nil {
		return f.common.description(), nil
	}
	return io.ReadAll(io.LimitReader(src, maxStackDescription))
}

// UUID returns the UUID that the file's OME-XML gives to it, or "".
func (s *Source) UUID() string {
	return ofFirst(s.file, func(d *directory) string { return metadata.UUIDOf(d.text(tagDescription, headBytes)) })()
}

// TakeColours makes the notices about the colours of channels those of another file of the same image.
func (s *Source) TakeColours(from *Source) { s.file.common.colours = from.file.common.colours }

// UntilStop returns a Source without the incomplete time points of a time lapse that was stopped,
// and for each of its pages the page of s, from 0. That Source only describes; s parses the pages.
// If nothing was stopped, the result is s and nil.
func (s *Source) UntilStop() (_ *Source, pages []int, _ metadata.Stop) {
	contents, kept, stop := s.contents().UntilStop(s.stored(s.Pages()))
	if stop.Whole == 0 || len(kept) == 0 || s.Slices > 0 && kept[len(kept)-1] >= len(kept) {
		return s, nil, metadata.Stop{}
	}
	for _, stored := range kept {
		page, _ := s.Page(stored)
		pages = append(pages, page)
	}

	whole := *s
	whole.contents = func() *metadata.Contents { return contents }
	if s.Slices > 0 {
		whole.Slices = len(kept)
		return &whole, pages, stop
	}
	whole.At, whole.Number = nil, kept
	for _, page := range pages {
		whole.At = append(whole.At, s.At[page])
	}
	return &whole, pages, stop
}
