package prices

import (
	"encoding/csv"
	"slices"
	"strings"
)

// kind is what a column holds, in words for messages. Other columns have "" and are ignored.
type kind string

const (
	name     kind = "a name"
	price    kind = "a price an hour"
	currency kind = "a currency"
	cores    kind = "a number of cores"
	network  kind = "a speed of the network"
	disk     kind = "a speed of the disk"
)

type column struct {
	kind    kind
	heading string // may name the unit
}

type header struct {
	columns   []column
	separator rune
}

// misleading removes the words that contain a keyword of kindOf by chance. Keywords need not be whole
// words, because of headings such as "numberOfCores".
var misleading = strings.NewReplacer("score", "", "today", "", "central", "")

// kindOf returns what a heading announces.
func kindOf(heading string) kind {
	heading = misleading.Replace(strings.ToLower(heading))
	has := func(words ...string) bool {
		return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(heading, w) })
	}
	switch {
	case has("month", "year", "day", "hours", "minute", "cent", "mem", "iops"):
		return ""
	case has("currency"):
		return currency
	case has("price", "cost", "hour", "/h") || money.MatchString(strings.ReplaceAll(heading, "_", " ")):
		return price
	case has("core", "cpu", "slots"):
		return cores
	case has("disk", "storage"):
		if heading == "disk" || speed.MatchString(heading) {
			return disk
		}
		return "" // a capacity
	case has("net", "bandwidth") || speed.MatchString(heading):
		return network
	case has("size", "name", "machine", "sku", "type", "instance", "vm", "host"):
		return name
	}
	return ""
}

// findHeader returns the header, if there is one, and the number of lines up to its end. It is the
// last line above the numbers that names a price. In a comment, it must have only known headings.
func findHeader(lines []string) (found header, end int) {
	for i, line := range lines {
		line, commented := strings.CutPrefix(line, "#")
		h := header{separator: separatorOf(line)}
		cells := split(line, h.separator)
		if slices.ContainsFunc(cells, quantity.MatchString) {
			if commented || dated.MatchString(line) && !slices.ContainsFunc(cells, likePrice.MatchString) {
				continue
			}
			break
		}
		named := slices.ContainsFunc(cells, func(cell string) bool { return kindOf(cell) == name })
		if i == end && !named && !commented && len(cells) == len(found.columns) && slices.ContainsFunc(cells, money.MatchString) {
			for k, unit := range cells { // a row of units below the header
				found.columns[k].heading += " " + unit
			}
			return found, i + 1
		}
		seen := make(map[kind]bool)
		for _, cell := range cells {
			k := kindOf(cell)
			if seen[k] {
				k = "" // the first column of a kind counts
			}
			seen[k], h.columns = true, append(h.columns, column{k, cell})
		}
		if seen[price] && (!commented || !seen[""] && seen[name] && len(cells) > 2) {
			if !seen[name] && h.columns[0].kind == "" {
				h.columns[0].kind = name
			}
			found, end = h, i+1
			if len(cells) == 1 {
				found.columns = nil // it may be a title
			}
		}
	}
	return found, end
}

// separatorOf returns what separates the cells of a line.
func separatorOf(line string) rune {
	for _, r := range "\t;|" {
		if strings.ContainsRune(strings.TrimSpace(line), r) {
			return r
		}
	}
	for word := range strings.FieldsSeq(line) {
		if strings.Contains(word, ",") && (strings.Contains(word, ".") || !quantity.MatchString(word)) { // not a decimal comma
			return ','
		}
	}
	return ' '
}

// split returns the cells of a line. Between blanks, units stay with their numbers and headings.
func split(line string, separator rune) (cells []string) {
	if !strings.ContainsRune(line, separator) || separator == ' ' && separatorOf(line) != ' ' {
		separator = separatorOf(line) // the line differs from its header
	}
	r := csv.NewReader(strings.NewReader(line))
	r.Comma, r.LazyQuotes, r.TrimLeadingSpace = separator, true, separator != '\t'
	all, _ := r.Read() // with lazy quotes, only an empty line fails
	for _, cell := range all {
		cell = strings.Trim(cell, " \t\"'")
		last := len(cells) - 1
		switch {
		case separator == ' ' && cell == "":
		case separator == ' ' && last >= 0 && continues(cells[last], cell):
			cells[last] += " " + cell
		default:
			cells = append(cells, cell)
		}
	}
	return cells
}

// continues reports whether a word belongs to the cell before it.
func continues(cell, word string) bool {
	return quantity.MatchString(cell+" "+word) || word[0] == '(' || slices.Contains([]string{"per", "an", "/", "hour"}, strings.ToLower(word))
}
