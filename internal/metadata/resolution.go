package metadata

import (
	"fmt"
	"math"

	"halorun/internal/metadata/exif"
	"halorun/internal/metadata/xmltext"
	"halorun/internal/metadata/xmp"
	"halorun/internal/notice"
)

const (
	metresPerInch    = 0.0254
	centimetresPerIn = 2.54
)

// Valid reports whether files can hold the resolution.
func (r *Resolution) Valid() bool {
	ok := func(v float64) bool { return v > 0 && v <= math.MaxUint32 } // false for NaN
	return r != nil && ok(r.X) && ok(r.Y) && r.Unit >= NoUnit && r.Unit <= Centimetre
}

// In converts the resolution to another unit. A resolution without a unit does not change.
func (r Resolution) In(unit Unit) Resolution {
	switch {
	case r.Unit == Inch && unit == Centimetre:
		return Resolution{r.X / centimetresPerIn, r.Y / centimetresPerIn, unit}
	case r.Unit == Centimetre && unit == Inch:
		return Resolution{r.X * centimetresPerIn, r.Y * centimetresPerIn, unit}
	}
	return r
}

// FromPHYs returns the resolution in a PNG's pHYs chunk. unit is 1 for pixels per metre and 0 for
// no unit. The chunk cannot hold whole pixels per inch exactly, so values that were rounded from
// them become whole again.
func FromPHYs(x, y uint32, unit byte) *Resolution {
	if x == 0 || y == 0 {
		return nil
	}
	if unit != 1 {
		return &Resolution{float64(x), float64(y), NoUnit}
	}
	dpiX, wholeX := wholeInch(x)
	dpiY, wholeY := wholeInch(y)
	if wholeX && wholeY {
		return &Resolution{dpiX, dpiY, Inch}
	}
	return &Resolution{float64(x) / 100, float64(y) / 100, Centimetre}
}

// wholeInch returns the whole number of pixels per inch that rounds to perMetre, if there is one.
func wholeInch(perMetre uint32) (float64, bool) {
	dpi := math.Round(float64(perMetre) * metresPerInch)
	return dpi, dpi > 0 && math.Round(dpi/metresPerInch) == float64(perMetre)
}

// PHYs returns the values for a PNG's pHYs chunk. ok is false if the chunk cannot hold the
// resolution.
func (r Resolution) PHYs() (x, y uint32, unit byte, ok bool) {
	if !r.Valid() {
		return 0, 0, 0, false
	}
	var fx, fy float64
	switch r.Unit {
	case Inch:
		fx, fy, unit = r.X/metresPerInch, r.Y/metresPerInch, 1
	case Centimetre:
		fx, fy, unit = r.X*100, r.Y*100, 1
	default:
		fx, fy = wholeRatio(r.X, r.Y, math.MaxInt32)
	}
	fx, fy = math.Round(fx), math.Round(fy)
	if fx < 1 || fy < 1 || max(fx, fy) > math.MaxInt32 {
		return 0, 0, 0, false
	}
	return uint32(fx), uint32(fy), unit, true
}

// FromJFIF returns the resolution in a JPEG's JFIF segment. unit is 1 for inches, 2 for centimetres
// and 0 for no unit.
func FromJFIF(unit byte, x, y uint16) *Resolution {
	if x == 0 || y == 0 || unit > 2 {
		return nil
	}
	return &Resolution{float64(x), float64(y), Unit(unit)}
}

// JFIF returns the values for a JPEG's JFIF segment, which holds only integers. It chooses the unit
// that loses less by rounding. ok is false if the segment cannot hold the resolution.
func (r Resolution) JFIF() (unit byte, x, y uint16, ok bool) {
	if !r.Valid() {
		return 0, 0, 0, false
	}
	best := r
	if r.Unit == NoUnit {
		best.X, best.Y = wholeRatio(r.X, r.Y, math.MaxUint16)
	} else if other := r.In(Inch + Centimetre - r.Unit); loss(other) < loss(r) {
		best = other
	}
	fx, fy := math.Round(best.X), math.Round(best.Y)
	if fx < 1 || fy < 1 || max(fx, fy) > math.MaxUint16 {
		return 0, 0, 0, false
	}
	return byte(best.Unit), uint16(fx), uint16(fy), true
}

// loss returns the relative error of rounding a resolution to 16-bit integers.
func loss(r Resolution) float64 {
	if max(r.X, r.Y) > math.MaxUint16 {
		return 1
	}
	const noise = 1e-9 // from converting a unit there and back
	part := func(v float64) float64 {
		if d := math.Abs(v-math.Round(v)) / v; d > noise {
			return d
		}
		return 0
	}
	return max(part(r.X), part(r.Y))
}

// wholeRatio returns two integers, at most limit, whose ratio is close to x/y.
func wholeRatio(x, y float64, limit float64) (float64, float64) {
	if x == math.Trunc(x) && y == math.Trunc(y) && max(x, y) <= limit {
		return x, y
	}
	if x == y {
		return 1, 1
	}
	n, d := rational(x/y, uint64(limit))
	return float64(n), float64(d)
}

// FromRationals returns the resolution in the TIFF tags XResolution, YResolution and
// ResolutionUnit. unit is 1 for no unit, 2 for inches and 3 for centimetres.
func FromRationals(x, y [2]uint32, unit uint16) *Resolution {
	if x[1] == 0 || y[1] == 0 || unit < 1 || unit > 3 {
		return nil
	}
	r := &Resolution{float64(x[0]) / float64(x[1]), float64(y[0]) / float64(y[1]), Unit(unit - 1)}
	if !r.Valid() {
		return nil
	}
	return r
}

// Rationals returns the values for the TIFF tags XResolution, YResolution and ResolutionUnit. ok is
// false if the tags cannot hold the resolution.
func (r Resolution) Rationals() (x, y [2]uint32, unit uint16, ok bool) {
	if !r.Valid() {
		return x, y, 0, false
	}
	part := func(v float64) [2]uint32 {
		n, d := rational(v, math.MaxUint32)
		return [2]uint32{uint32(n), uint32(d)}
	}
	return part(r.X), part(r.Y), uint16(r.Unit) + 1, true
}

// rational approximates v > 0 by a fraction whose parts are at most limit: the last convergent of
// the continued fraction of v that fits.
func rational(v float64, limit uint64) (n, d uint64) {
	n0, d0, n1, d1 := uint64(0), uint64(1), uint64(1), uint64(0)
	for x := v; ; {
		whole := math.Floor(x)
		if whole > float64(limit) {
			break
		}
		a := uint64(whole)
		n2, d2 := a*n1+n0, a*d1+d0 // no overflow: a is at most 2^32, and so are the other factors
		if n2 > limit || d2 > limit {
			break
		}
		n0, d0, n1, d1 = n1, d1, n2, d2
		if rest := x - whole; rest > 0 && math.Abs(float64(n1)/float64(d1)-v) > 1e-12*v {
			x = 1 / rest
			continue
		}
		break
	}
	if n1 == 0 { // v is below 1/limit
		return 1, limit
	}
	if d1 == 0 {
		return limit, 1
	}
	return n1, d1
}

// ResolutionIn returns the resolution in EXIF data, or nil. Digital cameras write 72 dpi, which says
// nothing, but also does no harm.
func ResolutionIn(data []byte) *Resolution {
	e, err := exif.Open(data)
	if err != nil {
		return nil
	}
	fields, _, _ := e.Directory(e.First())
	var x, y [2]uint32
	unit := uint16(2) // inches, if the tag is missing
	for _, f := range fields {
		switch b := e.Values(f); {
		case f.Tag == exif.TagXResolution && len(b) >= 8:
			x = [2]uint32{e.Order.Uint32(b), e.Order.Uint32(b[4:])}
		case f.Tag == exif.TagYResolution && len(b) >= 8:
			y = [2]uint32{e.Order.Uint32(b), e.Order.Uint32(b[4:])}
		case f.Tag == exif.TagResolutionUnit && len(b) > 0:
			unit = uint16(e.Number(f, 0))
		}
	}
	return FromRationals(x, y, unit)
}

// EXIF returns EXIF data that contain only the resolution, or nil if they cannot hold it.
func (r Resolution) EXIF() []byte { return r.into(nil) }

// into returns EXIF data that state the resolution. A new first directory goes to the end, so that all
// other bytes keep their offsets.
func (r Resolution) into(data []byte) []byte {
	x, y, unit, ok := r.Rationals()
	if old := ResolutionIn(data); !ok || old != nil && *old == r {
		return data
	}
	if len(data) == 0 {
		data = []byte(exif.Empty)
	}
	e, err := exif.Open(data)
	if err != nil {
		return data
	}
	entries := e.Entries()
	entries[exif.TagXResolution], entries[exif.TagYResolution], entries[exif.TagResolutionUnit] = nil, nil, nil
	after := uint32(len(e.Bytes) + len(e.Bytes)%2 + 2 + len(entries)*exif.FieldBytes + 4)
	entries[exif.TagXResolution] = e.Encode([]uint16{exif.TagXResolution, exif.TypeRational}, []uint32{1, after})
	entries[exif.TagYResolution] = e.Encode([]uint16{exif.TagYResolution, exif.TypeRational}, []uint32{1, after + 8})
	entries[exif.TagResolutionUnit] = e.Encode([]uint16{exif.TagResolutionUnit, exif.TypeShort}, uint32(1), []uint16{unit, 0})
	return append(e.WithFirst(entries), e.Encode(x, y)...)
}

// fitsJFIF reports whether a JFIF segment holds the resolution about as exactly as a PNG holds 72 dpi.
func (r Resolution) fitsJFIF() bool {
	return r.Unit == NoUnit || min(loss(r.In(Inch)), loss(r.In(Centimetre))) < 3e-4
}

// exactResolution returns m.Resolution, or that of the EXIF if m.Resolution is missing, says nothing,
// or was rounded from it.
func (m Metadata) exactResolution() *Resolution {
	r, exact := m.Resolution, ResolutionIn(m.EXIF)
	if exact == nil {
		return r
	}
	if r == nil || r.Unit == NoUnit && r.X == r.Y {
		return exact
	}
	near := func(whole, v float64) bool { return whole == math.Floor(v) || whole == math.Ceil(v) }
	if in := exact.In(r.Unit); in.Unit == r.Unit && near(r.X, in.X) && near(r.Y, in.Y) {
		return exact
	}
	return r
}

// ForPrint returns m with a resolution in inches, also in EXIF and XMP if they state one.
func (m Metadata) ForPrint(r Resolution) (_ Metadata, notices notice.List) {
	if s := m.pixelSize(); s != nil && (s.Source == ByImageJ || s.Source == BySlide) {
		notices.AddDropped("physical size of pixels dropped from the resolution: option dpi replaces it")
	}
	m.rewriteEXIF(func(text []byte) []byte {
		if isImageJ(text) { // its unit would make the resolution a scale
			return readImageJ(text).without("unit", "yunit").placed(Identity)
		}
		return text
	})
	m.Resolution, m.Microscopic = &r, false
	if ResolutionIn(m.EXIF) != nil {
		m.EXIF = r.into(m.EXIF)
	}
	var edits []xmltext.Edit
	x, y, _, _ := r.Rationals()
	values := map[string]string{"XResolution": fmt.Sprint(x[0], "/", x[1]), "YResolution": fmt.Sprint(y[0], "/", y[1]), "ResolutionUnit": "2"}
	stated := xmp.Properties(m.XMP, xmp.TIFFNamespace)
	for name, value := range values {
		for _, at := range stated[name] {
			edits = append(edits, xmltext.Edit{Range: at, Text: value})
		}
	}
	m.XMP = xmltext.Edited(m.XMP, edits)
	return m, notices
}
