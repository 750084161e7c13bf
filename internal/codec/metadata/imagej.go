package metadata

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
)

// isImageJ reports whether ImageJ or a program like it wrote a description.
func isImageJ(description []byte) bool { return bytes.HasPrefix(description, []byte("ImageJ=")) }

// imageJ is a description by ImageJ, which has lines NAME=VALUE. ImageJ stores the pixels per unit
// as the resolution of the TIFF.
type imageJ []string

func readImageJ(description []byte) imageJ { return strings.SplitAfter(string(description), "\n") }

// value returns the value of a line, or "".
func (d imageJ) value(name string) string {
	for _, line := range d {
		if value, ok := strings.CutPrefix(line, name+"="); ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// scaled reports whether the resolution is the scale. If it is not, it is meant for prints.
func (d imageJ) scaled() bool {
	unit := d.value("unit")
	return unit != "" && !strings.HasPrefix(unit, "pixel")
}

// placed returns the description of a picture that lies on the described one as p says. The point
// where ImageJ's coordinates begin, in pixels, moves with the picture.
func (d imageJ) placed(p Placement) []byte {
	hasOwnY := d.value("yunit") != ""
	origin := ""
	if inverse, ok := p.inverse(); ok {
		x, _ := strconv.ParseFloat(d.value("xorigin"), 64) // without the line it is 0
		y, _ := strconv.ParseFloat(d.value("yorigin"), 64)
		if x, y = inverse.At(x, y); finite(x, y) {
			origin = "xorigin=" + decimal(x) + "\nyorigin=" + decimal(y) + "\n"
		}
	}
	var out strings.Builder
	for _, line := range d {
		switch name, rest, _ := strings.Cut(line, "="); {
		case name == "xorigin", name == "yorigin":
			out.WriteString(origin)
			origin = ""
		case name == "unit" && hasOwnY && p.transposes():
			out.WriteString("yunit=" + rest)
		case name == "yunit" && p.transposes():
			out.WriteString("unit=" + rest)
		default:
			out.WriteString(line)
		}
	}
	return []byte(out.String())
}

// unscaled returns the description without a scale.
func (d imageJ) unscaled() imageJ {
	return slices.DeleteFunc(slices.Clone(d), func(line string) bool {
		return strings.HasPrefix(line, "unit=") || strings.HasPrefix(line, "yunit=")
	})
}
