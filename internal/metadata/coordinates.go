package metadata

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"halorun/internal/lazy"
)

// Coordinates says when each plane along the axis of time was taken. They must not be modified.
type Coordinates struct {
	Values []float64
	// Unit is one of time, such as s. That of dates is as in CF, such as "days since 1970-01-01".
	Unit     string
	Calendar string `json:",omitempty"` // as in CF; "" is the standard one
	Video    *Video `json:",omitempty"` // nil unless these are the seconds of its frames
}

// Video is a file whose frames are planes along t.
type Video struct {
	Path string
	Keys []float64 // the seconds of the frames at which decoding can begin, in ascending order
	// Colours has FFmpeg's names of the matrix, the primaries and the transfer. The matrix is "" for RGB and grey.
	Colours [3]string
	Aspect  float64  // an upright pixel's width divided by its height
	Frames  int      `json:",omitempty"`
	Span    float64  `json:",omitempty"` // the seconds from the first of them to the last
	Codec   string   `json:",omitempty"`
	Sound   []string `json:",omitempty"` // the codec of each track
	// End has the seconds at which a chosen range ends, or 0 for the end of the file.
	End float64 `json:",omitempty"`
	// Flaws is what by_video.py tells encoder.py about joins and damage, so that the sound stays in step.
	Flaws string `json:",omitempty"`
}

// Video returns the video whose frames lie along the axis, or nil.
func (a Axis) Video() *Video {
	if a.Coordinates == nil {
		return nil
	}
	return a.Coordinates.Video
}

// EndVideoBy sets the End of the axis's video, if it has one that ends later.
func (a *Axis) EndVideoBy(seconds float64) {
	if v := a.Video(); v != nil && (v.End == 0 || v.End > seconds) {
		c, cut := *a.Coordinates, *v
		cut.End, c.Video = seconds, &cut
		a.Coordinates = &c
	}
}

// Seconds returns the time of each plane along T. All are 0 if the axis has dates, or no unit of time.
func (a Axis) Seconds() []float64 {
	all := make([]float64, max(1, a.Size))
	for i := range all {
		all[i] = float64(i) * a.Step * secondsOf(a.Unit)
		if c := a.Coordinates; c != nil && i < len(c.Values) {
			all[i] = c.Values[i] * secondsOf(c.Unit)
		}
	}
	return all
}

// Elapsed returns the seconds since the first plane along T, also for dates. ok is false unless they ascend.
func (a Axis) Elapsed() (all []float64, ok bool) {
	if c := a.Coordinates; c.AreDates() {
		a.Coordinates = &Coordinates{Values: c.Values, Unit: strings.Fields(c.Unit)[0]}
	}
	all = a.Seconds()
	for i := range slices.Backward(all) {
		all[i] -= all[0]
	}
	return all, slices.IsSorted(all) && (len(all) == 1 || all[len(all)-1] > 0)
}

// only returns the axis of some planes along T, which keep their times. end is the first plane after their range.
func (a Axis) only(planes []int, end int) Axis {
	stride := (planes[len(planes)-1] - planes[0]) / max(1, len(planes)-1)
	part := a
	part.Size, part.Coordinates = len(planes), nil
	part.Origin += float64(a.Step * float64(planes[0]))
	part.Step *= float64(max(1, stride))
	values := make([]float64, len(planes))
	for i, t := range planes {
		values[i] = a.Origin + float64(a.Step*float64(t))
		if a.Step > 0 && t != planes[0]+i*stride {
			part = Axis{Size: len(planes), Coordinates: &Coordinates{Values: values, Unit: a.Unit}}
		}
	}

	if c := a.Coordinates; c != nil && end <= len(c.Values) {
		for i, t := range planes {
			values[i] = c.Values[t]
		}
		part.Coordinates = &Coordinates{values, c.Unit, c.Calendar, c.Video}
		if end < len(c.Values) {
			part.EndVideoBy(c.Values[end])
		}
	}
	return part
}

// Slice returns the coordinates of the planes from lo to hi-1, or nil if c lacks some. c may be nil.
func (c *Coordinates) Slice(lo, hi int) *Coordinates {
	if c == nil || hi > len(c.Values) {
		return nil
	}
	return &Coordinates{c.Values[lo:hi], c.Unit, c.Calendar, c.Video}
}

// AreDates reports whether the unit has an epoch. c may be nil.
func (c *Coordinates) AreDates() bool { return c != nil && strings.Contains(c.Unit, " since ") }

var datesUnit = lazy.Regexp(`^\s*([a-z]+) since (\d{1,4})-(\d\d?)-(\d\d?)(?:[T ]+(\d\d?)(?::(\d\d?)(?::([\d.]+))?)?)? *(?:Z|UTC|([+-]?)(\d\d?):?(\d\d)?)?\s*$`)

const secondsPerDay = 86400

var secondsIn = map[string]float64{
	"nanosecond": 1e-9, "microsecond": 1e-6, "millisecond": 1e-3, "second": 1, "sec": 1, "minute": 60, "min": 60,
	"hour": 3600, "hr": 3600, "h": 3600, "day": secondsPerDay, "d": secondsPerDay,
}

// secondsOf returns the length of a unit as OME or CF spells it, or 0.
func secondsOf(unit string) float64 {
	return cmp.Or(seconds[unit], secondsIn[strings.TrimSuffix(unit, "s")])
}

// monthsOf has the days of the months in those calendars of climate models whose years are all alike.
var monthsOf = map[string][]int{
	"360_day": slices.Repeat([]int{30}, 12),
	"noleap":  {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}, "365_day": {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31},
	"all_leap": {31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}, "366_day": {31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31},
}

// calendar returns one name for each calendar.
func (c *Coordinates) calendar() string {
	name := strings.ToLower(c.Calendar)
	if name == "" || name == "gregorian" {
		return "standard"
	}
	return name
}

// scale returns the seconds of the unit, and those from 1970 to the epoch. ok is false unless Halorun knows both.
func (c *Coordinates) scale() (unit, epoch float64, ok bool) {
	parts := datesUnit().FindStringSubmatch(c.Unit)
	if parts == nil {
		return 0, 0, false
	}
	number := func(i int) int {
		n, _ := strconv.Atoi(parts[i]) // 0 if it is left out
		return n
	}
	year, month, day := number(2), number(3), number(4)
	days := int(time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Unix() / secondsPerDay)
	switch months := monthsOf[c.calendar()]; {
	case month < 1 || month > 12:
		return 0, 0, false
	case months != nil:
		days = (year-1970)*total(months) + total(months[:month-1]) + day - 1
	case c.calendar() == "standard" && year < 1583: // which is Julian before its reform
		march := year - (14-month)/12
		days += march/100 - march/400 - 2
	case c.calendar() != "standard" && c.calendar() != "proleptic_gregorian":
		return 0, 0, false
	}
	zone := 3600*number(9) + 60*number(10)
	if parts[8] == "-" {
		zone = -zone
	}
	unit = secondsOf(parts[1])
	return unit, float64(days*secondsPerDay+3600*number(5)+60*number(6)-zone) + parseFinite(parts[7]), unit > 0
}

func total(numbers []int) (sum int) {
	for _, n := range numbers {
		sum += n
	}
	return sum
}

// Date returns the date of a plane as in ISO 8601, in UTC and to the millisecond, or "" if it is unknown. c may be nil.
func (c *Coordinates) Date(plane int) string {
	if !c.AreDates() || plane >= len(c.Values) {
		return ""
	}
	unit, epoch, ok := c.scale()
	since := float64(c.Values[plane]*unit) + epoch
	const most = 2.5e11 // until the year 9999
	if !ok || !(math.Abs(since) < most) {
		return ""
	}
	t := time.UnixMilli(int64(math.Round(1000 * since))).UTC()
	year, month, day := t.Date()
	if months := monthsOf[c.calendar()]; months != nil {
		days := int(math.Floor(float64(t.UnixMilli()) / 1000 / secondsPerDay))
		years := int(math.Floor(float64(days) / float64(total(months))))
		year, month, day = 1970+years, 1, days-years*total(months)+1
		for ; day > months[month-1]; month++ {
			day -= months[month-1]
		}
	}
	return fmt.Sprintf("%04d-%02d-%02dT%s", year, month, day, t.Format("15:04:05.999"))
}

// joined returns the first coordinate of each axis, in the unit of the first one, or nil unless all have one of a kind.
func joined(axes []Axis) *Coordinates {
	first := axes[0].Coordinates
	if first == nil {
		return nil
	}
	all := &Coordinates{Unit: first.Unit, Calendar: first.Calendar}
	toUnit, toEpoch, known := first.scale()
	for _, a := range axes {
		c := a.Coordinates
		if c == nil || c.calendar() != first.calendar() {
			return nil
		}
		v := c.Values[0]
		if c.Unit != first.Unit {
			unit, epoch, ok := c.scale()
			if !ok || !known {
				return nil
			}
			v = (float64(v*unit) + epoch - toEpoch) / toUnit
		}
		all.Values = append(all.Values, v)
	}
	return all
}

// AxisOfPlanes returns the axis along which single planes lie, given what each states about it. Their positions override
// a step that they state. uneven says that these positions differ, but fit no step.
func AxisOfPlanes(own []Axis) (a Axis, uneven bool) {
	first := own[0]
	a = Axis{Size: len(own), Coordinates: joined(own)}
	positions, stated := make([]float64, len(own)), first.Step
	for i, other := range own {
		at := Axis{Unit: first.Unit}
		at.setOrigin(other.Origin, other.Unit)
		positions[i] = at.Origin
		if math.Abs(StepRatio(other, first)-1) > 1e-3 {
			stated = 0
		}
	}

	const jitter = 0.1 // of a step, as stages and clocks have it
	spacing := (positions[len(own)-1] - positions[0]) / float64(max(1, len(own)-1))
	for i, at := range positions {
		uneven = uneven || math.Abs(at-positions[0]-float64(float64(i)*spacing)) > jitter*math.Abs(spacing)
	}
	switch {
	case uneven:
		if seconds[first.Unit] > 0 && a.Coordinates == nil && slices.IsSorted(positions) {
			a.Coordinates = &Coordinates{Values: positions, Unit: first.Unit}
		}
		return a, true
	case spacing == 0, math.Abs(stated/math.Abs(spacing)-1) < jitter/2:
		a.Step = stated
	default:
		a.Step = snapped(math.Abs(spacing))
	}
	if a.Step > 0 {
		a.Unit = first.Unit
	}
	if a.Step > 0 && spacing >= 0 {
		a.Origin = positions[0]
	}
	return a, false
}

// frameTimes returns when the first plane of each time was taken, or nil if that is unknown or follows from the axis.
func (m omeImage) frameTimes(t Axis) *Coordinates {
	c := &Coordinates{Values: make([]float64, t.Size), Unit: cmp.Or(t.Unit, "s")}
	found, regular := 0, t.Step > 0
	for _, plane := range m.pixels.ChildrenNamed("Plane") {
		i, at := plane.Count("TheT", 0), Axis{Unit: c.Unit}
		if i != found || i >= t.Size || plane.Attr("DeltaT") == "" {
			continue
		}
		at.setOrigin(parseFinite(plane.Attr("DeltaT")), cmp.Or(unitName(plane.Attr("DeltaTUnit")), "s"))
		c.Values[i], found = at.Origin, found+1
		regular = regular && math.Abs(at.Origin-t.Origin-float64(t.Step*float64(i))) < t.Step/1000
	}
	if found < max(2, t.Size) || regular || c.Values[0] == c.Values[found-1] {
		return nil
	}
	return c
}

// SecondsAt returns the time of a plane, if the axis has one.
func (a Axis) SecondsAt(plane int) (_ float64, known bool) {
	if c := a.Coordinates; c != nil && plane < len(c.Values) {
		return c.Values[plane] * secondsOf(c.Unit), secondsOf(c.Unit) != 0
	}
	step := a.Step * secondsOf(a.Unit)
	return float64(plane) * step, step != 0
}
