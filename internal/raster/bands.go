package raster

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"halorun/internal/option"
	"halorun/kernels/formula"
)

// ParseBands parses band numbers, separated by commas. The first band is 1.
func ParseBands(s string) ([]int, error) {
	var o Options
	if err := o.SetBands(s); err != nil {
		return nil, err
	}
	if i := slices.Index(o.Bands, 0); i >= 0 {
		return nil, notABand(s, o.BandNames[i])
	}
	return o.Bands, nil
}

func notABand(list, part string) error {
	return option.Errorf("bands", " %q: %q is not a band number; the first band is 1", list, part)
}

// SetBands parses numbers and names of bands, separated by commas. Any name may be written as band("NAME").
func (o *Options) SetBands(s string) error {
	var bands []int
	var names []string
	for rest, more := s, true; more; {
		var name string
		n := 0
		if quoted, ok := strings.CutPrefix(strings.TrimSpace(rest), "band("); ok {
			if name, rest, ok = cutQuoted(quoted); !ok {
				return option.Errorf("bands", ` %.200q: write a name as band("B8"), with \\ and \" within the quotes`, s)
			}
			rest, more = strings.CutPrefix(rest, ",")
		} else if name, rest, more = strings.Cut(rest, ","); looksLikeNumber(name) {
			if n, _ = strconv.Atoi(strings.TrimPrefix(strings.TrimSpace(name), "b")); n < 1 || n > maxSamples {
				return notABand(s, name)
			}
			name = ""
		} else {
			name = strings.TrimSpace(name)
		}
		if !utf8.ValidString(name) {
			return option.Errorf("bands", " %.200q: names must be valid UTF-8", s)
		}
		bands, names = append(bands, n), append(names, name)
	}
	if len(bands) > MaxBands {
		return option.Errorf("bands", ": use at most %d bands, not %d", MaxBands, len(bands))
	}
	if o.Bands, o.BandNames = bands, names; !slices.Contains(bands, 0) {
		o.BandNames = nil
	}
	return nil
}

// looksLikeNumber reports whether a text is meant as a position, such as 2 or b2.
func looksLikeNumber(text string) bool {
	text = strings.TrimSpace(text)
	return text != "b" && strings.Trim(strings.TrimPrefix(text, "b"), "0123456789+-. ") == ""
}

// looksLikePosition reports whether a formula would take the name of a band for a position, as it does B8.
func looksLikePosition(name string) bool { return len(name) > 1 && looksLikeNumber(strings.ToLower(name)) }

// cutQuoted reads a name in single or double quotes, with the escapes of Go, and the parenthesis that ends its item.
func cutQuoted(s string) (name, rest string, ok bool) {
	if s = strings.TrimSpace(s); s == "" || s[0] != '"' && s[0] != '\'' {
		return "", "", false
	}
	for rest = s[1:]; !strings.HasPrefix(rest, s[:1]); {
		r, _, tail, err := strconv.UnquoteChar(rest, s[0])
		if err != nil {
			return "", "", false
		}
		name, rest = name+string(r), tail
	}
	rest, ok = strings.CutPrefix(strings.TrimSpace(rest[1:]), ")")
	rest = strings.TrimSpace(rest)
	return name, rest, ok && name != "" && (rest == "" || rest[0] == ',')
}

// NamesBands reports whether any of Bands is chosen by its name.
func (o Options) NamesBands() bool { return o.BandNames != nil && slices.Contains(o.Bands, 0) }

// BandsText returns the text for SetBands, or "" if no bands are chosen.
func (o Options) BandsText() string {
	parts := make([]string, len(o.Bands))
	for i, n := range o.Bands {
		if parts[i] = strconv.Itoa(n); n > 0 || i >= len(o.BandNames) {
			continue
		}
		name := o.BandNames[i]
		parts[i] = name
		if quoted := strconv.Quote(name); looksLikeNumber(name) || strings.ContainsAny(name, ",( ") || quoted != `"`+name+`"` {
			parts[i] = "band(" + quoted + ")"
		}
	}
	return strings.Join(parts, ",")
}

// BandsAmong returns Bands with a number for each name, given the names of the stored bands.
func (o Options) BandsAmong(stored []string) (bands []int, err error) {
	bands = slices.Clone(o.Bands)
	for i, name := range o.BandNames[:min(len(bands), len(o.BandNames))] {
		if bands[i] > 0 {
			continue
		}
		if bands[i], err = formula.Find(stored, name, ""); err != nil {
			return nil, option.Errorf("bands", ": %v", err)
		}
	}
	return bands, nil
}
