package main

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/halorun/rulebook"
	"halorun/internal/spelling"
	"halorun/kernels"
)

// mostFound is the number of answers that a search shows.
const mostFound = 6

// fillers are words that say nothing about a task.
var fillers = strings.Fields("a an and do for from halorun how i image images in into it make my of on or the to with")

// hit is an answer to a search. It has a point for each whole word of the query, and one more if it has no other words.
type hit struct {
	text   string
	points int
}

// search returns the translation of a query, and the tasks, operations, flags, commands and parts of the manual
// whose texts have most of its words, or "". Whole words come first.
func search(app *cli.App, query string) string {
	words := wordsOf(query)
	var found []hit
	best := (len(words) + 1) / 2 // fewer words match by chance
	offer := func(text string, write func(*cmdline.Screen)) {
		has := wordsOf(text)
		score, whole := matches(words, has)
		if score == 0 || score < best {
			return
		}
		if score > best {
			found, best = nil, score
		}
		if slices.Equal(has, words) { // a term or a heading
			whole++
		}
		var s cmdline.Screen
		write(&s)
		found = append(found, hit{s.String(), whole})
	}

	for _, task := range howTos() {
		offer(task.Meaning, func(s *cmdline.Screen) {
			s.Wrapped("", task.Meaning+":")
			s.Linef("  %s", strings.ReplaceAll(task.What, "\n", "\n  "))
		})
	}
	for _, d := range kernels.AllDefinitions() {
		offer(d.Name+" "+d.Label+" "+d.Summary+" "+meaning(words, d), func(s *cmdline.Screen) {
			s.Wrapped("", "Operation "+d.Name+": "+d.Summary+":")
			s.Linef("  %s", exampleOf(d))
		})
	}
	for _, f := range cmdline.Flags(app.Command("convert")) {
		offer(f.Name+" "+f.Usage, func(s *cmdline.Screen) {
			s.Linef("Flag of halorun convert:")
			s.Flag(f)
		})
	}
	for path, c := range cmdline.Commands(app) {
		offer(path+" "+c.Usage, func(s *cmdline.Screen) { s.Wrapped("", "Command 'halorun "+path+"': "+c.Usage) })
	}
	for _, e := range rulebook.Index() {
		offer(e.Words, func(s *cmdline.Screen) { writeEntry(s, e) })
	}

	slices.SortStableFunc(found, func(a, b hit) int { return b.points - a.points })
	answers := translate(query)
	for _, h := range found[:min(len(found), mostFound)] {
		answers = append(answers, h.text)
	}
	return strings.Join(answers, "\n")
}

func writeEntry(s *cmdline.Screen, e rulebook.Entry) {
	s.Wrapped("", e.Text)
	s.Linef("  %s", e.Page)
}

// inManual returns the terms and headings that have this name.
func inManual(name string) (texts []string) {
	for _, e := range rulebook.Index() {
		if strings.EqualFold(e.Words, name) {
			var s cmdline.Screen
			writeEntry(&s, e)
			texts = append(texts, s.String())
		}
	}
	return texts
}

// translate returns what Halorun has for a query that is a word of another program, perhaps with a
// value. Operations that only have another name are among the other answers.
func translate(query string) []string {
	flag, command := spelling.Ours("flag", query, ""), spelling.Ours("command", query, "")
	advice := cmp.Or(
		adviceFor(query, ""),
		spelling.Ours("login", query, ""),
		when(flag != "", "use --"+flag),
		when(command != "", "use 'halorun "+command+"'"),
	)

	name, value, _ := strings.Cut(strings.TrimLeft(query, "-"), " ")
	if strings.HasPrefix(query, "-") || strings.ContainsAny(value, "0123456789") { // other queries are sentences
		advice = cmp.Or(advice, adviceFor(name, value))
	}
	if advice == "" {
		return nil
	}
	var s cmdline.Screen
	s.Wrapped("", query+": "+advice)
	return []string{s.String()}
}

// meaning returns those of the words that are other names of an operation.
func meaning(words []string, d kernels.Definition) (text string) {
	for _, w := range words {
		calls, sure := kernels.Suggest(w, "")
		if sure && slices.Contains(calls, d.Usage()) {
			text += " " + w
		}
	}
	return text
}

var wordPattern = regexp.MustCompile(`[a-z]+|[0-9]+`)

// wordsOf splits text into words and numbers, in British spelling, without fillers.
func wordsOf(text string) []string {
	words := wordPattern.FindAllString(strings.ReplaceAll(strings.ToLower(text), "color", "colour"), -1)
	return slices.DeleteFunc(words, func(w string) bool { return slices.Contains(fillers, w) })
}

// matches counts the words that are in text with any ending, and those that are there as they are, or as a plural.
func matches(words, text []string) (n, whole int) {
	const stem = 4 // letters; shorter words begin too many others
	for _, w := range words {
		isWhole := func(t string) bool { return t == w || t == w+"s" || t+"s" == w }
		sharesStem := func(t string) bool {
			short, long := min(w, t), max(w, t)
			return len(short) >= stem && strings.HasPrefix(long, short) && len(long)-len(short) <= len("ation")
		}
		if slices.ContainsFunc(text, isWhole) {
			n, whole = n+1, whole+1
		} else if slices.ContainsFunc(text, sharesStem) {
			n++
		}
	}
	return n, whole
}
