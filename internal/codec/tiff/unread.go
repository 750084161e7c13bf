package tiff

import (
	"slices"

	"halorun/internal/codec/metadata"
)

// unreadNotices tells of masks among the directories that follow a page or lie below it, and of
// pictures below it that are not its levels.
func (p *pyramid) unreadNotices(linked, below []*directory) (notices []string) {
	page := p.levels[0].directory
	if slices.ContainsFunc(slices.Concat(linked, below), func(d *directory) bool {
		return d.at != page.at && d.peek(tagNewSubfileType, 0)&subfileMask != 0
	}) {
		notices = append(notices, "mask dropped: masked pixels now count as valid; gdalwarp -dstalpha makes alpha of a mask")
	}
	pictures := 1
	for _, d := range below {
		if d.page() && d.at != page.at && d.pixels()[0] >= page.pixels()[0] && !d.reduces(page) {
			pictures++
		}
	}
	return append(notices, metadata.UnreadPictures(pictures, "tifffile reads SubIFDs")...)
}
