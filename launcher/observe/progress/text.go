package progress

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"

	"halorun/internal/readable"
	"halorun/launcher/observe"
)

// Duration formats a duration with its two largest units.
func Duration(d time.Duration) string {
	d = d.Round(time.Second)
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d s", d/time.Second)
	case d < time.Hour:
		return fmt.Sprintf("%d min %02d s", d/time.Minute, d%time.Minute/time.Second)
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h %02d min", d/time.Hour, d%time.Hour/time.Minute)
	}
	return fmt.Sprintf("%d days", d/(24*time.Hour))
}

// Percent returns a fraction as a whole percentage, rounded down so that only a finished job has
// 100.
func Percent(fraction float64) int {
	return int(math.Floor(min(max(fraction, 0), 1)*100 + 1e-9))
}

// amount returns the finished part of the job. The short form is empty for a single image, since
// the percentage says the same.
func (st *Standing) amount(long bool) string {
	p := st.Images
	switch {
	case p == nil && st.Fraction < 0:
		return "starting"
	case p == nil && long:
		return fmt.Sprintf("%s of %s megapixels", readable.Number(st.Fraction*st.Megapixels), readable.Number(st.Megapixels))
	case p == nil:
		return ""
	}
	text := fmt.Sprint(p.Done + p.Resumed)
	if p.Listed {
		text += fmt.Sprintf(" of %d", p.All)
	}
	if long {
		text += " images"
	}
	if p.Failed > 0 {
		text += fmt.Sprintf(", %d failed", p.Failed)
	}
	return text
}

// pace returns the speed of the job. While only bytes travel between hosts, it returns their sum.
func (st *Standing) pace() string {
	var sent int64
	for _, r := range st.Ranks {
		sent += r.BytesSent
	}
	computes := !st.Writing && st.ImagesPerSecond+st.MegapixelsPerSecond > 0
	switch {
	case !computes && len(st.Hosts) > 1 && sent >= 1<<20 && st.State != observe.Done:
		return readable.Bytes(float64(sent)) + " sent"
	case st.Images != nil && st.ImagesPerSecond > 0:
		return readable.Number(st.ImagesPerSecond) + " images/s"
	case st.MegapixelsPerSecond > 0:
		return readable.Number(st.MegapixelsPerSecond) + " megapixels/s"
	}
	return ""
}

// left returns the remaining time, or what the job waits for if that is unknown.
func (st *Standing) left() string {
	switch {
	case st.State == observe.Done:
		return ""
	case st.Writing && st.Left < time.Second:
		return "writing OUTPUT"
	case st.Left < 0:
		return ""
	}
	return Duration(max(st.Left, time.Second)) + " left" // 0 s would claim that the job is done
}

// Sentence describes the progress in one line.
func (st *Standing) Sentence() string {
	var text string
	switch p := st.Images; {
	case p != nil:
		of := ""
		if p.Listed {
			of = fmt.Sprintf(" of %d", p.All)
		}
		text = fmt.Sprintf("%d%s images done, %d failed", p.Done+p.Resumed, of, p.Failed)
		if p.Begun > 0 && p.Listed {
			text += fmt.Sprintf(", %d %% of the work done", Percent(st.Fraction))
		}
	case st.Fraction < 0:
		text = cmp.Or(st.Waiting, "starting") + ", " + Duration(st.Elapsed) + " so far"
	default:
		text = fmt.Sprintf("%d %% of %s megapixels done", Percent(st.Fraction), readable.Number(st.Megapixels))
	}
	if pace := st.pace(); pace != "" {
		text += "; " + pace
	}
	if left := st.left(); strings.HasSuffix(left, " left") {
		text += ", about " + left
	} else if left != "" {
		text += "; " + left
	}
	if changes := st.Changes(); changes != "" {
		text += " (" + changes + ")"
	}
	return text
}
