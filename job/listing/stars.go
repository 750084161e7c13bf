package listing

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// The fields of wildcards. In the name of a partner, the width of a starField is the index of a part
// of INPUT.
const (
	starField = "*"
	charField = "?"
)

var (
	// star finds the wildcards that the name of a partner can share with INPUT.
	star = regexp.MustCompile(`\*\*/|\*+`)
	// special finds what a glob does not take literally, and named finds the named parts, too.
	special = regexp.MustCompile(`(?s)\\.|\*\*/|\*+|\?|\[[^/\]]+\]`)
	named   = regexp.MustCompile(special.String() + `|\{([A-Za-z_]\w*)(?::([1-9]\d{0,2}))?\}`)
)

// shareWildcards turns the wildcards of a partner's name into fields, if it has the stars of the
// pattern input, whose end m matches. It also shares ? and brackets if it has all that m has. shown
// is that name as the user gave it.
func (p *Pattern) shareWildcards(shown, input string, m matcher) {
	if !slices.Equal(star.FindAllString(shown, -1), star.FindAllString(input, -1)) {
		return
	}
	wildcards, own := special, special.FindAllString(shown, -1)
	var shared []int // the parts of m
	for i, part := range slices.Backward(m) {
		if !part.isWildcard() {
			continue
		}
		if len(own) == 0 || own[len(own)-1] != part.text {
			wildcards = star
		}
		own, shared = own[:max(0, len(own)-1)], append(shared, i)
	}
	if wildcards == star {
		shared = slices.DeleteFunc(shared, func(i int) bool { return m[i].field != starField })
	}

	// Earlier wildcards are in the name of the working folder.
	for i := len(p.parts) - 1; i >= 0; i-- {
		text := p.parts[i].text
		for _, at := range slices.Backward(wildcards.FindAllStringIndex(text, -1)) {
			if len(shared) == 0 {
				return
			}
			after := p.parts[i].text[at[1]:]
			p.parts[i].text = text[:at[0]]
			p.parts = slices.Insert(p.parts, i+1, part{field: starField, width: shared[0]}, part{text: after})
			shared = shared[1:]
		}
	}
}

// matcher finds what each part of a pattern stands for in a name that the pattern has found.
// Earlier parts take as much as they can. Each part also matches its own text, as brackets do in a
// glob.
type matcher []part

// newMatcher splits a pattern at the matches of special or named.
func newMatcher(pattern string, wildcards *regexp.Regexp) (m matcher) {
	for {
		at := wildcards.FindStringSubmatch(pattern)
		if at == nil {
			return append(m, part{text: pattern})
		}
		before, after, _ := strings.Cut(pattern, at[0])
		p := part{text: at[0], field: charField, width: 1}
		switch at[0][0] {
		case '\\':
			p = part{text: at[0][1:]}
		case '*':
			p.field, p.width = starField, 0
		case '{':
			p.field = at[1]
			p.width, _ = strconv.Atoi(at[2]) // 0 if it is left out
		}
		m, pattern = append(m, part{text: before}, p), after
	}
}

// match returns the text of each part, or nil.
func (m matcher) match(name string) []string { return m.extend(make([]string, 0, len(m)), name) }

// extend matches the parts that have no text yet.
func (m matcher) extend(texts []string, rest string) []string {
	if len(texts) == len(m) {
		if rest != "" {
			return nil
		}
		return texts
	}

	p := m[len(texts)]
	shortest, longest := 0, len(rest)
	if p.field == "" {
		shortest, longest = len(p.text), min(longest, len(p.text))
	}
	for end := longest; end >= shortest; end-- {
		if text := rest[:end]; text == p.text || p.fits(text) && m.agrees(texts, text) {
			if all := m.extend(append(texts, text), rest[end:]); all != nil {
				return all
			}
		}
	}
	return nil
}

// fits reports whether a wildcard or a named part may stand for a text.
func (p part) fits(text string) bool {
	switch {
	case p.field == "":
		return false
	case p.text == "**/":
		return text == "" || strings.HasSuffix(text, "/")
	case p.width > 0 && (utf8.RuneCountInString(text) != p.width || !utf8.ValidString(text)):
		return false
	}
	return !strings.Contains(text, "/")
}

func (p part) isWildcard() bool { return p.field == starField || p.field == charField }

// agrees reports whether the next part has the same text as an earlier one with its name.
func (m matcher) agrees(texts []string, text string) bool {
	p := m[len(texts)]
	first := slices.IndexFunc(m, func(other part) bool { return other.field == p.field })
	return p.isWildcard() || first == len(texts) || texts[first] == text
}

// matchEnd is match for a name that may have more folders before it.
func (m matcher) matchEnd(name string) []string {
	for more := true; more; _, name, more = strings.Cut(name, "/") {
		if texts := m.match(name); texts != nil {
			return texts
		}
	}
	return nil
}

// values returns the texts of the named parts in a result of match.
func (m matcher) values(texts []string) map[string]string {
	named := make(map[string]string)
	for i, text := range texts {
		named[m[i].field] = text
	}
	return named
}
