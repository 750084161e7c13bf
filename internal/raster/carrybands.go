package raster

import (
	"fmt"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// LeadingRole returns metadata.Red if the result has RGB and further bands, metadata.Cyan if it begins with CMYK, and otherwise "".
func (o Output) LeadingRole() metadata.Role {
	for _, roles := range [][]metadata.Role{
		{metadata.Red, metadata.Green, metadata.Blue}, {metadata.Cyan, metadata.Magenta, metadata.Yellow, metadata.Black},
	} {
		hasRole := func(b metadata.Meaning, role metadata.Role) bool { return b.Role == role }
		if len(o.Bands) > 3 && slices.EqualFunc(o.Bands[:len(roles)], roles, hasRole) {
			return roles[0]
		}
	}
	return ""
}

// carryRoles adds the roles of the leading bands to the Rest of m, unless the format marks them.
func (o *Output) carryRoles(m metadata.Metadata) metadata.Metadata {
	can := o.Writes().Meta
	switch first := o.LeadingRole(); {
	case first == "", can.Axes && first == metadata.Red:
	case !can.Tags || can.Channels || o.BandPages:
		m.Rest.Saw("the mark of %s", map[metadata.Role]string{metadata.Red: "RGB", metadata.Cyan: "CMYK"}[first])
	case first == metadata.Cyan || o.NotRGB || o.Channels > 4:
		o.Corrections = append(o.Corrections, "colours of many bands")
	}
	if can.Geo > 0 && slices.ContainsFunc(o.Bands, func(b metadata.Meaning) bool { return b.Role == metadata.Infrared }) {
		o.Corrections = append(o.Corrections, "roles of bands")
	}
	return m
}

// carryWhite sets White if the samples still have it and the format can state it, and returns a notice if viewers will
// show the result darker than the input.
func (o *Output) carryWhite(in Info, changed bool) (notices notice.List) {
	o.White = 0
	// Only an input whose white is a limit guarantees that no sample is greater.
	had, has := Named(in.Format).Writes.White, o.Writes().White
	isLimit := had == WhiteAsLimit && has == WhiteAsLimit && in.Projected == 0
	switch {
	case in.White == 0, o.Type != in.Type:
		return nil
	case !changed && (isLimit || has == WhiteAsHint):
		o.White, o.Corrections = in.White, append(o.Corrections, "white of few bits")
	}
	// Few viewers heed a hint, but then they did not heed that of the input.
	hinted := had == WhiteAsHint && in.Depth == 8*in.Type.Bytes()
	if o.White == 0 || !isLimit && !hinted {
		text := "white is %.0f, but viewers will take %.0f for it, so the result looks dark"
		if changed {
			text = "white is %.0f, but operations and viewers take %.0f for it"
		}
		notices.Add(notice.Of(text, in.White, o.Type.White()).Use(fmt.Sprintf("scale=0,%.0f", in.White), "{} stretches the samples"))
	}
	return notices
}
