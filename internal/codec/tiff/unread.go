package tiff

import (
	"halorun/internal/codec/metadata"
	"halorun/internal/codec/samples"
	"halorun/internal/notice"
)

// unreadNotices tells of masks, and of pictures below a page that are not its levels.
func (p *pyramid) unreadNotices(below []*directory) (notices notice.List) {
	page := p.levels[0].directory
	if len(p.masks) > 0 {
		notices.Add(samples.MaskDropped())
	}
	pictures := 1
	for _, d := range below {
		if d.page() && d.at != page.at && d.pixels()[0] >= page.pixels()[0] && !d.reduces(page) {
			pictures++
		}
	}
	return append(notices, metadata.UnreadPictures(pictures, "tifffile reads SubIFDs")...)
}
