package tiff

import (
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/samples"
)

// unreadNotices tells of masks, and of images below a page that are not its levels.
func (p *pyramid) unreadNotices(below []*directory) (notices notice.List) {
	page := p.levels[0].directory
	if len(p.masks) > 0 {
		notices.Add(samples.MaskDropped())
	}
	images := 1
	for _, d := range below {
		if d.page() && d.at != page.at && d.pixels()[0] >= page.pixels()[0] && !d.reduces(page) {
			images++
		}
	}
	return append(notices, metadata.UnreadImages(images, "tifffile reads SubIFDs")...)
}
