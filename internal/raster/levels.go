package raster

import (
	"cmp"
	"math"
	"strconv"

	"halorun/internal/codec/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/storage"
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
	if len(sizes) == 0 {
		return 0
	}
	full := upright(sizes[0], orientation)
	least, ok := o.least[full]
	if !ok {
		if o.Result == nil {
			return 0
		}
		result := o.Result(full)
		least = [2]int{2 * result[0], 2 * result[1]}
	}
	least = upright(least, orientation)
	for i, s := range sizes {
		if s[0] >= least[0] && s[1] >= least[1] && s[0] < sizes[level][0] {
			level = i
		}
	}
	return level
}

// forPixel returns options that choose the levels for Options.Units. It reads the header for this, since a level is chosen
// before the size of its pixels is known.
func (o Options) forPixel(f storage.File, name string) Options {
	pixel := o.Units.Leading
	if o.Level == AutoLevel {
		pixel /= 2
	}
	o.Units.Leading, o.least = 0, make(map[[2]int][2]int)
	if o.Level > 0 {
		return o
	}
	for _, form := range o.fullForms(f, name) {
		var size [2]int
		size[0], size[1] = form.Info.FullSize()
		// Of series of one size, the one with the largest pixels decides.
		least, need := o.least[size], form.Info.leastLevel(size, pixel)
		o.least[size] = [2]int{max(least[0], need[0]), max(least[1], need[1])}
	}
	o.Level = AutoLevel
	return o
}

// fullForms describes the planes at their full size. It returns nil if they cannot be read.
func (o Options) fullForms(f storage.File, name string) []Form {
	if o.Known != nil {
		return o.Known.Forms
	}
	o.Level, o.MaxPixels, o.Memory, o.With = 0, math.MaxInt64, math.MaxInt64, nil // a level may be within the limits
	r, err := open(f, name, o.Unmeasured())
	if err != nil {
		return nil // the next opening reports it
	}
	defer r.discard()
	if r.stack != nil {
		return r.stack.Forms
	}
	return []Form{{Info: r.info}}
}

// leastLevel returns the least size of a level whose pixels are not larger than the given metres. Writers may round
// the sizes of levels down. Those of labels are not used, since writers may have averaged them.
func (in Info) leastLevel(full [2]int, pixel float64) (least [2]int) {
	s := in.PixelSize
	if s == nil || in.Metres == 0 || in.HasLabels() {
		return full
	}
	for i, own := range []float64{s.X, s.Y} {
		least[i] = int(float64(float64(full[i])*min(1, own*in.Metres/pixel)) + 1e-6)
	}
	return least
}

// Shrinkage returns how the pixels lie on those of FullSize.
func (in Info) Shrinkage() metadata.Placement {
	width, height := in.FullSize()
	return cmp.Or(in.Coarser, metadata.Placement{float64(width) / float64(in.Width), 0, 0, 0, float64(height) / float64(in.Height), 0})
}

// level returns the level to read.
func (o Options) level(sizes [][2]int, orientation int) (int, error) {
	switch {
	case o.Level == AutoLevel:
		return o.autoLevel(sizes, orientation), nil
	case o.Level > 0 && len(sizes) <= 1:
		return 0, option.Errorf("input-level", " %d: the image has no reduced copies; use 0 or auto", o.Level)
	case o.Level > 0 && o.Level >= len(sizes):
		return 0, option.Errorf("input-level", " %d: the image has the levels 0 to %d", o.Level, len(sizes)-1)
	}
	return o.Level, nil
}

// overviews returns the levels that may stand for a picture on a coarser grid. Those of wavelets exist whatever the
// samples mean, and would ruin classes and flags.
func (r *Reader) overviews() [][2]int {
	if r.info.Format == jpeg2000Name {
		return r.levels[:min(1, len(r.levels))]
	}
	return r.levels
}

// hintPixels is how many pixels AutoLevel must save to be worth a notice.
const hintPixels = 1 << 20

// followLevel makes the description of an upright picture that of the level which is read.
func (in *Info) followLevel(h *header, o Options) {
	if len(h.levels) < 2 {
		return
	}
	by := upright(h.downsample, h.orientation)
	place := metadata.Placement{by[0], 0, h.corner[0], 0, by[1], h.corner[1]}
	switch full := h.levels[0]; o.Level {
	case AutoLevel: // the job sees the full picture, which a decoder has shrunk
		if o.least != nil || h.corner != [2]float64{} {
			in.Coarser = place
		}
	case 0:
		auto := upright(h.levels[o.autoLevel(h.levels, h.orientation)], h.orientation)
		if in.Full == [2]int{} && full[0]*full[1]-auto[0]*auto[1] >= hintPixels {
			in.Notices.Add(notice.Hint.Of("option input-level=auto would be faster: it reads the file's copy of %d×%d pixels", auto[0], auto[1]))
		}
	default:
		in.OnFull = place
		if o.Policy.FindsObjects() && in.Meta.PhysicalSize() != nil {
			in.Corrections = append(in.Corrections, "positions of objects in levels")
		}
		var lost notice.List
		in.Meta.Picture.Resampled = true
		in.Image = in.Image.Placed(place)
		in.Meta, lost = in.Meta.Placed(place, in.Width, in.Height)
		in.Notices.Add(lost...)
	}
}
