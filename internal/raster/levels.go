package raster

import (
	"fmt"
	"strconv"

	"halorun/internal/codec/metadata"
	"halorun/internal/option"
)

// AutoLevel is the value of Options.Level that chooses the smallest level which is at least twice as large
// as Options.Result.
const AutoLevel = -1

// ParseLevel parses the number of a level, or auto.
func ParseLevel(s string) (int, error) {
	if s == "auto" {
		return AutoLevel, nil
	}
	n, err := strconv.ParseUint(s, 10, 16)
	if err != nil {
		return 0, option.Errorf("input-level", " %.20q: use auto, or the number of a level; 0 is the full size", s)
	}
	return int(n), nil
}

// FormatLevel returns the text that ParseLevel reads as level.
func FormatLevel(level int) string {
	if level == AutoLevel {
		return "auto"
	}
	return strconv.Itoa(level)
}

// upright returns the size of a picture after its orientation was applied.
func upright[T any](size [2]T, orientation int) [2]T {
	if transposes(orientation) {
		return [2]T{size[1], size[0]}
	}
	return size
}

// autoLevel returns the level that AutoLevel stands for, among those with the given stored sizes.
func (o Options) autoLevel(sizes [][2]int, orientation int) (level int) {
	if o.Result == nil || len(sizes) == 0 {
		return 0
	}
	result := upright(o.Result(upright(sizes[0], orientation)), orientation)
	for i, s := range sizes {
		if s[0]/2 >= result[0] && s[1]/2 >= result[1] && s[0] < sizes[level][0] {
			level = i
		}
	}
	return level
}

// level returns the level to read.
func (o Options) level(sizes [][2]int, orientation int) (int, error) {
	switch {
	case o.Level == AutoLevel:
		return o.autoLevel(sizes, orientation), nil
	case o.Level > 0 && len(sizes) <= 1:
		return 0, option.Errorf("input-level", " %d: the picture has no reduced copies; use 0 or auto", o.Level)
	case o.Level > 0 && o.Level >= len(sizes):
		return 0, option.Errorf("input-level", " %d: the picture has the levels 0 to %d", o.Level, len(sizes)-1)
	}
	return o.Level, nil
}

// hintPixels is how many pixels AutoLevel must save to be worth a notice.
const hintPixels = 1 << 20

// followLevel makes the description of an upright picture that of the level which is read.
func (in *Info) followLevel(h *header, o Options) {
	if len(h.levels) < 2 {
		return
	}
	switch full := h.levels[0]; o.Level {
	case AutoLevel: // the job sees the full picture, which a decoder has shrunk
	case 0:
		auto := upright(h.levels[o.autoLevel(h.levels, h.orientation)], h.orientation)
		if full[0]*full[1]-auto[0]*auto[1] >= hintPixels {
			in.Notices = append(in.Notices, fmt.Sprintf("option input-level=auto would be faster: it reads the file's copy of %d×%d pixels", auto[0], auto[1]))
		}
	default:
		by := upright(h.downsample, h.orientation)
		in.Downsample = by
		if o.Objects && in.Meta.PhysicalSize() != nil {
			in.Corrections = append(in.Corrections, "positions of objects in levels")
		}
		var lost []string
		in.Meta.Picture.Resampled = true
		place := metadata.Placement{by[0], 0, 0, 0, by[1], 0}
		in.Image = in.Image.Placed(place)
		in.Meta, lost = in.Meta.Placed(place, in.Width, in.Height)
		in.Notices = append(in.Notices, lost...)
	}
}
