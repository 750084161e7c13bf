package source

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/samples"
	"halorun/kernels/formula"
)

// NamesBands reports whether any of Bands is chosen by its name.
func (o Request) NamesBands() bool { return o.BandNames != nil && slices.Contains(o.Bands, 0) }

// BandsAmong returns Bands with a number for each name, given the names of the stored bands.
func (o Request) BandsAmong(stored []string) (bands []int, err error) {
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

// looksLikeNumber reports whether a text is meant as a position, such as 2 or b2.
func looksLikeNumber(text string) bool {
	text = strings.TrimSpace(text)
	return text != "b" && strings.Trim(strings.TrimPrefix(text, "b"), "0123456789+-. ") == ""
}

// looksLikePosition reports whether a formula would take the name of a band for a position, as it does B8.
func looksLikePosition(name string) bool {
	return len(name) > 1 && looksLikeNumber(strings.ToLower(name))
}

// SetBands parses numbers and names of bands, separated by commas. Any name may be written as band("NAME").
func (o *Request) SetBands(s string) error {
	var bands []int
	var names []string
	for rest, more := s, true; more; {
		n, name, tail, err := cutBand(s, rest)
		if err != nil {
			return err
		}
		if !utf8.ValidString(name) {
			return option.Errorf("bands", " %.200q: names must be valid UTF-8", s)
		}
		bands, names = append(bands, n), append(names, name)
		rest, more = strings.CutPrefix(tail, ",")
	}
	if len(bands) > samples.MaxBands {
		return option.Errorf("bands", ": use at most %d bands, not %d", samples.MaxBands, len(bands))
	}
	o.Bands, o.BandNames = bands, nil
	if slices.Contains(bands, 0) {
		o.BandNames = names
	}
	return nil
}

// cutBand reads the number or the name with which s begins. s is the end of list, and rest is empty or
// begins with a comma.
func cutBand(list, s string) (n int, name, rest string, err error) {
	if quoted, ok := strings.CutPrefix(strings.TrimSpace(s), "band("); ok {
		name, rest, ok := formula.CutQuoted(strings.TrimSpace(quoted))
		rest, closed := strings.CutPrefix(strings.TrimSpace(rest), ")")
		rest = strings.TrimSpace(rest)
		if !ok || !closed || rest != "" && rest[0] != ',' {
			return 0, "", "", option.Errorf("bands", ` %.200q: write a name as band("B8"), with \\ and \" within the quotes`, list)
		}
		return 0, name, rest, nil
	}
	part, _, _ := strings.Cut(s, ",")
	if !looksLikeNumber(part) {
		return 0, strings.TrimSpace(part), s[len(part):], nil
	}
	if n, _ = strconv.Atoi(strings.TrimPrefix(strings.TrimSpace(part), "b")); n < 1 || n > MaxSamples {
		return 0, "", "", notABand(list, part)
	}
	return n, "", s[len(part):], nil
}

func notABand(list, part string) error {
	return option.Errorf("bands", " %q: %q is not a band number; the first band is 1", list, part)
}

// ParseBands parses band numbers, separated by commas. The first band is 1.
func ParseBands(s string) ([]int, error) {
	var o Request
	if err := o.SetBands(s); err != nil {
		return nil, err
	}
	if i := slices.Index(o.Bands, 0); i >= 0 {
		return nil, notABand(s, o.BandNames[i])
	}
	return o.Bands, nil
}

// BandsText returns the text for SetBands, or "" if no bands are chosen.
func (o Request) BandsText() string {
	parts := make([]string, len(o.Bands))
	for i, n := range o.Bands {
		if n > 0 || i >= len(o.BandNames) {
			parts[i] = strconv.Itoa(n)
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

// bandNumbers returns Request.Bands with a number for each name. With Policy.Order, the numbers are those of the first file.
func (h *Header) bandNumbers(o Request) ([]int, error) {
	switch {
	case !o.NamesBands():
		return o.Bands, nil
	case o.Policy.Order != nil:
		return o.BandsAmong(h.namesOf(o.Policy.Order))
	}
	return o.BandsAmong(metadata.Names(h.FileChannels(h.Stored.Bands)))
}
