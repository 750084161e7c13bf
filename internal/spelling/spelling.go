// Package spelling finds the names that a user has probably meant by an unknown one: those with a
// similar spelling, and those for the words of other programs (words.txt).
package spelling

import (
	"math"
	"slices"
	"strings"

	"github.com/xrash/smetrics"
)

const (
	shortest = 3  // letters; below, almost every name is similar
	longest  = 64 // letters; no name that a user can mean has half that length
	most     = 3  // names in an answer
	unlike   = math.MaxInt
)

// Plain returns a name as Halorun spells its names: in lower case, with hyphens between words.
func Plain(name string) string {
	return hyphens.Replace(strings.ToLower(name))
}

var hyphens = strings.NewReplacer("_", "-", " ", "-")

// Nearest returns the few names in known that are spelled most like name, or none if no name is similar.
func Nearest(name string, known []string) (best []string) {
	if len(name) < shortest || len(name) > longest {
		return nil
	}
	name = Plain(name)
	least := unlike
	for _, k := range known {
		switch d := difference(name, k); {
		case d < least:
			best, least = []string{k}, d
		case d == least && d != unlike:
			best = append(best, k)
		}
	}
	slices.SortStableFunc(best, func(a, b string) int { return distance(name, a) - distance(name, b) })
	return best[:min(len(best), most)]
}

// difference ranks how name differs from a known name: by one edit, by being its beginning or one of its words or the
// reverse, or by more edits.
func difference(name, known string) int {
	within := func(part, whole string) bool {
		return strings.HasPrefix(whole, part) || slices.Contains(strings.Split(whole, "-"), part)
	}
	switch edits := distance(name, known); {
	case len(known) < shortest:
		return unlike
	case edits <= 1:
		return edits
	case within(name, known) || within(known, name):
		return 2
	case 3*edits <= max(len(name), len(known)):
		return 1 + edits
	}
	return unlike
}

// Hint returns a question that offers names and ends with a space, or "" if there are no names.
func Hint(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "did you mean " + strings.Join(names, " or ") + "? "
}

// distance returns the number of letters that are inserted, deleted or replaced between a and b. Edits
// that only reorder letters count half, since swapping two letters takes two.
func distance(a, b string) int {
	edits := smetrics.WagnerFischer(a, b, 1, 1, 1)
	letters := func(s string) []byte { return slices.Sorted(slices.Values([]byte(s))) }
	if slices.Equal(letters(a), letters(b)) {
		return (edits + 1) / 2
	}
	return edits
}
