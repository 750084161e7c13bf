package metadata

import (
	"fmt"
	"slices"
	"strings"
)

// Notices for the user, who could otherwise take the changes for faults.
const (
	Reduced = "16 bits reduced to 8: 0 to 65535 became 0 to 255; " +
		"samples of 12 bits, as from a camera or scanner, need option scale=0,4095"
	AlphaDropped = "alpha dropped: " // begins every notice about it
	NoAlpha      = AlphaDropped + "transparent parts keep the colours stored under them, in most files black"
)

// keepAll begins the last clause of a notice about a loss that option keep-all prevents.
const keepAll = "; option keep-all"

// Keeps returns the end of a notice about such a loss. option prevents only this one, and what names what it keeps.
func Keeps(option, what string) string { return keepAll + " or option " + option + " keeps " + what }

// JoinLosses returns the notices with one line for all losses that option keep-all prevents.
func JoinLosses(notices []string) []string {
	var others, facts []string
	first := 0
	for _, text := range notices {
		if !strings.Contains(text, keepAll) {
			others = append(others, text)
			continue
		}
		if facts == nil {
			first = len(others)
		}
		for clause := range strings.SplitSeq(text, "; ") {
			if !strings.Contains(clause, "option ") && !strings.HasPrefix(clause, "gdal") && !slices.Contains(facts, clause) {
				facts = append(facts, clause)
			}
		}
	}
	if len(notices)-len(others) < 2 {
		return notices
	}
	return slices.Insert(others, first, strings.Join(facts, "; ")+keepAll+" keeps all of this")
}

// TooLarge returns the notice about metadata that has more than the limit of bytes.
func TooLarge(name string, size, limit int64) string {
	return fmt.Sprintf("%s dropped: it has %d bytes, more than the limit of %d", name, size, limit)
}
