package kernels

import (
	"fmt"
	"math"

	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// Pixels that a job adds around an image may get a valid value that nobody has chosen. Around a CT, 0 is
// water. A notice says so if the image's own background lies clearly below that value. The first valid
// pixels of a row stand for the background.

// fill is a value that a job gives the pixels which it adds.
type fill struct {
	value     float64
	ofMissing bool // it takes the place of missing samples, so the notice needs some
	remedy    func(background float64) notice.Text
}

// The notice about a fill needs two Findings: its fact with remedyMark, and the same with a sort key and a
// remedy. The lowest background has the first key.
const (
	remedyMark    = "\x00"
	sortKeyDigits = 16
)

// BeforeFilling returns a Reader that reports to w whether missing samples would look like signal, if a file stores
// them as the given value. remedy returns the words that give them another one.
func (w *Watcher) BeforeFilling(read Reader, p Pixel, pixelBytes int, value float64, remedy func(background float64) string) Reader {
	advise := func(background float64) notice.Text {
		return "to fill them with the background, end with " + notice.Text(remedy(background))
	}
	text := fmt.Sprintf("the voxels outside the volume are stored as %g, which looks like signal", value)
	return w.watching(read, &watch{text: text, pixel: p, fill: &fill{value, true, advise}}, pixelBytes)
}

// fillWatch returns the watch for the input of a call, or nil unless the call adds zeros by default.
func (c Call) fillWatch(p Pixel) *watch {
	if !c.fillsWithZero(p) || !p.Type.IsSigned() {
		return nil
	}
	remedy := func(background float64) notice.Text {
		return notice.Textf("to fill them with the background, add value=%s", dtype.NodataOf(background))
	}
	return &watch{text: c.Def.Name + ": the added pixels are 0, which looks like signal", pixel: p, fill: &fill{remedy: remedy}}
}

// fillsWithZero reports whether the call adds valid pixels of 0, although the user has not asked for that value.
func (c Call) fillsWithZero(p Pixel) bool {
	given := c.Args[valueParam.Name]
	return c.filling() != nil && (given.omitted || given.text == "") && !p.Alpha && p.Nodata == ""
}

// fillLooker is looker for a watch with a fill.
func (w *Watcher) fillLooker(c *watch, pixelBytes int) func(rows [][]byte) {
	const run, clearly = 8, 4 // pixels of background, and how many times their spread they lie below the fill
	t, f, isMissing := c.pixel.Type, c.fill, c.pixel.missing()
	lowest, isAdded := f.value, false
	return func(rows [][]byte) {
		for _, row := range rows {
			least, most, count := math.Inf(1), math.Inf(-1), 0
			at := 0
			for ; at < len(row) && count < run; at += pixelBytes {
				if v := t.At(row[at:], 0); !isMissing(v) {
					least, most, count = min(least, v), max(most, v), count+1
				}
			}
			if count == run && least < lowest && f.value-most > clearly*(most-least) {
				lowest = least
				w.add(fmt.Sprintf("%s%s%0*x; %s", c.text, remedyMark, sortKeyDigits, ^math.Float64bits(f.value-least), f.remedy(least)), supported)
			}

			hasMissing := at > count*pixelBytes || isMissing(t.At(row[len(row)-pixelBytes:], 0))
			if !isAdded && (hasMissing || (!f.ofMissing && lowest < f.value)) {
				isAdded = true
				w.add(c.text+remedyMark, supported)
			}
		}
	}
}
