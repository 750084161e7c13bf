// Package testfacts finds facts in messages, for tests. A fact is something that every wording must
// contain, such as the name of a file or flag, a limit, or a command to type. Tests check only such
// facts, so that the wording can be improved.
package testfacts

import "strings"

// States reports whether err is an error with a single line that contains all facts.
func States(err error, facts ...string) bool { return err != nil && has(err.Error(), facts) }

// StateEach reports whether there is exactly one notice for each element of facts, in the same
// order. An element may contain several facts, separated by spaces.
func StateEach(notices []string, facts ...string) bool {
	if len(notices) != len(facts) {
		return false
	}
	for i, notice := range notices {
		if !has(notice, strings.Fields(facts[i])) {
			return false
		}
	}
	return true
}

func has(message string, facts []string) bool {
	for _, fact := range facts {
		if !strings.Contains(message, fact) {
			return false
		}
	}
	return !strings.ContainsAny(message, "\r\n")
}
