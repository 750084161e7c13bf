package main

import (
	"regexp"
	"slices"
	"strings"

	"halorun/internal/testutil/testsample"
)

// lawsPage has the commands that test the laws.
const lawsPage = "docs/contributing/laws.md"

// core matches the packages on which recovery rests.
var core = regexp.MustCompile(`^halorun/(comm|hostfiles|ranks.*|launcher/(roster|jobs)|.*/(lease|originals|simulation))$`)

// laws matches the names of the tests of laws.
type laws []*regexp.Regexp

// lawsIn returns the patterns of all commands in a page.
func lawsIn(page string) (all laws) {
	for _, match := range regexp.MustCompile(`(?m)^ .*go test .* -run '?([^'\s]+)`).FindAllStringSubmatch(page, -1) {
		all = append(all, regexp.MustCompile(match[1]))
	}
	return all
}

// forbidSkip reports whether a test had to run. Without laws, any test may skip.
func (all laws) forbidSkip(e event, output string) bool {
	if all == nil || strings.Contains(output, testsample.PeerMark) {
		return false
	}
	name, _, _ := strings.Cut(e.Test, "/")
	isLaw := slices.ContainsFunc(all, func(law *regexp.Regexp) bool { return law.MatchString(name) })
	isSlow := strings.Contains(output, testsample.SlowMark)
	if !core.MatchString(e.Package) { // these may need a tool, such as Python for the user's code
		return isLaw && isSlow
	}
	return isLaw || !(isSlow || strings.Contains(output, testsample.SkipMark))
}
