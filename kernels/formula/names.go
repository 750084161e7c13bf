package formula

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Resolve parses a formula for an image whose bands have names, and which may have partners. The
// formula's String has the positions of the image's bands instead of their names. For b[*], names
// needs an entry for each band, which may be empty.
func Resolve(text string, names []string, partners ...Input) (*Formula, error) {
	return (&parser{partners: partners, source: text, mostBands: MaxBands, resolves: true, names: names}).parse()
}

// Names returns the names that stand for bands of the image, given those of its partners. A formula with any names
// can be computed only as the result of Resolve.
func (f *Formula) Names(partners ...string) []string {
	bare := slices.DeleteFunc(slices.Clone(f.bare), func(name string) bool { return slices.Contains(partners, name) })
	return append(bare, f.quoted...)
}

// Uses has the bands of an image that a formula reads, by position and by name. Without any, it reads all.
type Uses struct {
	Bands []int // from 1
	Names []string
}

// Among returns the positions of all these bands in an image with the given names, in ascending order. It returns nil
// for all bands, and if a name is wrong, which Resolve reports. u may be nil.
func (u *Uses) Among(names []string) []int {
	if u == nil {
		return nil
	}
	bands := slices.Clone(u.Bands)
	for _, name := range u.Names {
		n, err := Find(names, name, "b")
		if err != nil {
			return nil
		}
		bands = append(bands, n)
	}
	slices.Sort(bands)
	return slices.Compact(bands)
}

// quotedName reads band("NAME"), up to its closing parenthesis.
func (p *parser) quotedName() {
	start := p.mark
	if p.next(); p.token != "(" {
		p.unexpected(`( after band, as in band("B8")`)
	}
	p.next()
	name, _, ok := CutQuoted(p.source[p.from:p.to])
	if !ok {
		p.fail(`expected a name in quotes, as in band("B8"); write \\ and \" within them`)
	}
	if p.resolves {
		p.band(name, start)
	} else {
		p.quoted, p.normal = append(p.quoted, name), append(p.normal[:start], "band("+strconv.Quote(name)...)
		p.emitUnknown()
	}
	if p.next(); p.token != ")" {
		p.unexpected(")")
	}
	if p.resolves && p.err == nil {
		p.normal = p.normal[:p.mark]
	}
}

// CutQuoted returns the name in single or double quotes with which s begins, and the rest of s. The
// name has the escapes of Go, and must not be empty.
func CutQuoted(s string) (name, rest string, ok bool) {
	if s == "" || s[0] != '"' && s[0] != '\'' {
		return "", "", false
	}
	var b strings.Builder
	for rest = s[1:]; !strings.HasPrefix(rest, s[:1]); {
		r, multibyte, tail, err := strconv.UnquoteChar(rest, s[0])
		switch {
		case err != nil:
			return "", "", false
		case multibyte:
			b.WriteRune(r)
		default:
			b.WriteByte(byte(r))
		}
		rest = tail
	}
	return b.String(), rest[1:], b.Len() > 0
}

// band emits the image's band with a name. Its position replaces the normal form from start on.
func (p *parser) band(name string, start int) {
	n, err := Find(p.names, name, "b")
	if err != nil {
		p.fail("%v", err)
	}
	p.normal = fmt.Append(p.normal[:start], "b", n)
	p.emitBand(n)
}

// emitBand emits a band of the image, which counts from 1.
func (p *parser) emitBand(n int) {
	p.bands = append(p.bands, n-1)
	p.emit(step{band: n - 1})
}

// emitUnknown holds the place of a name that is not resolved.
func (p *parser) emitUnknown() { p.emit(step{band: noBand, name: "?"}) }

// Find returns the position of the band with a name, from 1. Case counts only between names that differ in nothing
// else. prefix stands before positions in errors.
func Find(names []string, name, prefix string) (int, error) {
	const mostListed = 64
	var same, alike []int
	var listed []string
	for i, own := range names {
		if own == name {
			same = append(same, i+1)
		} else if strings.EqualFold(own, name) {
			alike = append(alike, i+1)
		}
		if own != "" {
			listed = append(listed, fmt.Sprintf("%.60q", own))
		}
	}
	if same == nil {
		same = alike
	}
	if len(listed) > mostListed {
		listed = append(listed[:mostListed], "…")
	}
	switch all := strings.Join(listed, ", "); {
	case len(same) == 1:
		return same[0], nil
	case len(same) > 1:
		return 0, fmt.Errorf("several bands are named %.60q; use %s%d or %s%d; the names are %s", name, prefix, same[0], prefix, same[1], all)
	case listed == nil:
		return 0, fmt.Errorf("no band is named %.60q, since these bands have no names; use positions such as %s1", name, prefix)
	default:
		return 0, fmt.Errorf("no band is named %.60q; the names are %s", name, all)
	}
}
