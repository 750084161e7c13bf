package raster

import (
	"strings"

	"halorun/internal/notice"
	"halorun/internal/raster/source"
)

// DamageNotices returns the notice for the user about damage, if there is any. with is Options.With.
func DamageNotices(d Damage, with []With) notice.List {
	switch d {
	case 0:
		return nil
	case source.SpreadNaN:
		return notice.List{notice.Of("the projection is NaN wherever one plane is, since no nodata value marks NaN as missing").
			Use("nodata=nan", "{} leaves such samples out")}
	}
	var n notice.Notice
	switch d.Extent() {
	case source.Untidy:
		n = notice.Of("damaged file: its end marker is missing, or it has bytes that belong to nothing; no damage was found in its pixels")
	case source.Doubtful:
		n = notice.Of("damaged file: its data does not end where its pixels do, so parts of the image may be wrong")
	default:
		n = notice.Of("damaged file: data is missing or wrong, so parts of the image are grey, blurred, repeated or displaced")
	}
	number, partners := d.Partner(), PartnerOptions{With: with}.Partners()
	if number > 0 && number <= len(partners) {
		return partners[number-1].Notices(n)
	}
	return notice.List{n}
}

// TellsOfLostPixels reports whether a notice, also of an earlier release, is about more than an untidy file.
func TellsOfLostPixels(n notice.Notice) bool {
	return strings.Contains(string(n.Fact), "so parts of the image")
}
