package listing

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// starField is the field of a partner's name that a * becomes. The part's width says which * it is, from 0.
const starField = "star"

// star finds the wildcards that the name of a partner can share with INPUT.
var star = regexp.MustCompile(`\*\*/|\*+`)

// sharedStars returns how many stars a partner's name has, or 0 unless they are those of the pattern input.
func sharedStars(partner, input string) int {
	own := star.FindAllString(partner, -1)
	if !slices.Equal(own, star.FindAllString(input, -1)) {
		return 0
	}
	return len(own)
}

// splitStars turns the last count stars of a pattern into fields. Earlier ones are in the name of the working folder.
func (p *Pattern) splitStars(count int) {
	for i := len(p.parts) - 1; i >= 0 && count > 0; i-- {
		text := p.parts[i].text
		for _, at := range slices.Backward(star.FindAllStringIndex(text, -1)) {
			if count == 0 {
				break
			}
			count--
			after := p.parts[i].text[at[1]:]
			p.parts[i].text = text[:at[0]]
			p.parts = slices.Insert(p.parts, i+1, part{field: starField, width: count}, part{text: after})
		}
	}
}

// starMatcher finds what the stars of INPUT stand for in the name of an image.
type starMatcher struct{ *regexp.Regexp }

// newStarMatcher takes a pattern with a star. Names may lack the folders before it.
func newStarMatcher(input string) *starMatcher {
	tail := input[strings.LastIndex(input[:strings.Index(input, "*")], "/")+1:]
	stars := star.FindAllString(tail, -1)
	expression := "(?s)(?:^|/)"
	for i, text := range star.Split(tail, -1) {
		expression += strings.ReplaceAll(regexp.QuoteMeta(strings.ToValidUTF8(text, "?")), `\?`, "[^/]")
		switch {
		case i == len(stars):
		case stars[i] == "**/":
			expression += "((?:.*/)?)"
		default:
			expression += "([^/]*)"
		}
	}
	return &starMatcher{regexp.MustCompile(expression + "$")}
}

// values returns the text of each star. A nil matcher returns none.
func (m *starMatcher) values(name string) ([]string, error) {
	if m == nil {
		return nil, nil
	}
	found := m.FindStringSubmatch(name)
	if found == nil {
		return nil, fmt.Errorf("cannot tell what each * of a partner stands for in %s; use only *, **/ and ? in INPUT", name)
	}
	return found[1:], nil
}
