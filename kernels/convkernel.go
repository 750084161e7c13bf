package kernels

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"gonum.org/v1/gonum/mat"

	"halorun/internal/lru"
	"halorun/internal/notice"
	"halorun/internal/plaintext"
	"halorun/internal/portable"
	"halorun/internal/readable"
)

const (
	maxKernelSide = 255
	// maxKernelFile is a limit in bytes. The normalised text of the largest kernel is less than
	// half as long.
	maxKernelFile = 4 << 20
)

// namedKernels are well-known 3×3 kernels that users can give by name.
var namedKernels = map[string]*mat.Dense{
	"identity":  mat.NewDense(3, 3, []float64{0, 0, 0, 0, 1, 0, 0, 0, 0}),
	"emboss":    mat.NewDense(3, 3, []float64{-2, -1, 0, -1, 1, 1, 0, 1, 2}),
	"sharpen":   mat.NewDense(3, 3, []float64{-1, -1, -1, -1, 9, -1, -1, -1, -1}),
	"outline":   mat.NewDense(3, 3, []float64{-1, -1, -1, -1, 8, -1, -1, -1, -1}),
	"edge":      mat.NewDense(3, 3, []float64{0, -1, 0, -1, 4, -1, 0, -1, 0}),
	"laplacian": mat.NewDense(3, 3, []float64{0, 1, 0, 1, -4, 1, 0, 1, 0}),
	"sobel-x":   mat.NewDense(3, 3, []float64{-1, 0, 1, -2, 0, 2, -1, 0, 1}),
	"sobel-y":   mat.NewDense(3, 3, []float64{-1, -2, -1, 0, 0, 0, 1, 2, 1}),
	"scharr-x":  mat.NewDense(3, 3, []float64{-3, 0, 3, -10, 0, 10, -3, 0, 3}),
	"scharr-y":  mat.NewDense(3, 3, []float64{-3, -10, -3, 0, 0, 0, 3, 10, 3}),
	"prewitt-x": mat.NewDense(3, 3, []float64{-1, 0, 1, -1, 0, 1, -1, 0, 1}),
	"prewitt-y": mat.NewDense(3, 3, []float64{-1, -1, -1, 0, 0, 0, 1, 1, 1}),
}

var kernelNames = strings.Join(slices.Sorted(maps.Keys(namedKernels)), ", ")

// normaliseKernel returns the entries of the kernel, separated by commas, with semicolons between
// rows.
func normaliseKernel(text string) (string, error) {
	return normalised("text "+text, func() (*mat.Dense, error) { return parseKernel(text) })
}

// normaliseKernelFile returns the normalised kernel for the content of a file.
func normaliseKernelFile(b []byte) (string, error) {
	return normalised("file "+string(b), func() (*mat.Dense, error) { return parseKernelFile(b) })
}

// kernelTexts spares parsing a large kernel each time that a job looks at its chain.
var kernelTexts lru.Cache[string, string]

func normalised(key string, parse func() (*mat.Dense, error)) (string, error) {
	return kernelTexts.Memo(key, func() (string, int64, error) {
		kernel, err := parse()
		if err != nil {
			return "", 0, err
		}
		text := formatKernel(kernel)
		return text, int64(len(key) + len(text) + 100), nil
	})
}

func formatKernel(kernel *mat.Dense) string {
	r, c := kernel.Dims()
	var b []byte
	for i := range r {
		for j := range c {
			if j > 0 {
				b = append(b, ',')
			} else if i > 0 {
				b = append(b, ';')
			}
			b = strconv.AppendFloat(b, kernel.At(i, j), 'g', -1, 64)
		}
	}
	return string(b)
}

// parseKernel reads a kernel from text: rows separated by semicolons, or a kernel's name.
func parseKernel(text string) (*mat.Dense, error) {
	if k := namedKernels[strings.ToLower(text)]; k != nil {
		return k, nil
	}
	if text == "" {
		return nil, notice.Errorf("must not be empty; use rows like 1 2 1;2 4 2;1 2 1, or one of %s, or @FILE.csv on the command line", kernelNames)
	}
	if !strings.ContainsAny(text, "0123456789") {
		return nil, notice.Errorf("unknown kernel; use rows like 1 2 1;2 4 2;1 2 1, or one of %s, or @FILE.csv on the command line", kernelNames)
	}
	if strings.ContainsAny(text, "\r\n") {
		return nil, errors.New("must be a single line; separate rows with semicolons")
	}
	var k kernelRows
	for i, row := range strings.Split(text, ";") {
		entries := strings.Fields(row)
		if strings.Contains(row, ",") {
			entries = strings.Split(row, ",")
		}
		if err := k.add(fmt.Sprintf("row %d", i+1), entries); err != nil {
			return nil, err
		}
	}
	return k.kernel()
}

// kernelRows collects the entries of a kernel row by row.
type kernelRows struct {
	entries []float64
	count   int    // number of rows
	length  int    // number of entries in each row
	first   string // label of the first row, for messages
}

// add appends a row. Messages use label for the row.
func (k *kernelRows) add(label string, entries []string) error {
	switch {
	case len(entries) == 0:
		return fmt.Errorf("%s is empty", label)
	case len(entries) > maxKernelSide:
		return fmt.Errorf("%s has %d entries; the limit is %d", label, len(entries), maxKernelSide)
	case k.count == maxKernelSide:
		return fmt.Errorf("too many rows; the limit is %d", maxKernelSide)
	case k.count > 0 && len(entries) != k.length && !slices.ContainsFunc(entries, isMinus):
		return fmt.Errorf("%s has %s, but %s has %d; all rows must have the same length", label, readable.Count(len(entries), "entry", "entries"), k.first, k.length)
	}
	for j, e := range entries {
		v, err := strconv.ParseFloat(e, 64)
		if err != nil {
			v, err = strconv.ParseFloat(plainNumber(e), 64)
		}
		if err == nil && portable.IsFinite(v) {
			k.entries = append(k.entries, cmp.Or(v)) // without the sign of −0
			continue
		}
		at := fmt.Sprintf("%s, entry %d", label, j+1)
		switch {
		case strings.TrimSpace(e) == "":
			return fmt.Errorf("%s is missing", at)
		case errors.Is(err, strconv.ErrRange):
			return fmt.Errorf("%s is too large: %s", at, Brief(strings.TrimSpace(e)))
		case isMinus(e):
			return fmt.Errorf("%s is only a minus sign; write negative numbers without a blank, such as -0.5", at)
		case err != nil:
			return fmt.Errorf("%s is not a number: %q", at, Brief(strings.TrimSpace(e)))
		}
		return fmt.Errorf("%s is %v; entries must be finite", at, v)
	}
	if k.count == 0 {
		k.first, k.length = label, len(entries)
	}
	k.count++
	return nil
}

// plainNumber returns a number as Go writes it. Word processors and spreadsheets use other minus signs,
// some keyboards write digits of full width, and accountants write -1 as (1), 1- or - 1.
func plainNumber(text string) string {
	text = strings.TrimSpace(strings.Map(func(c rune) rune {
		switch {
		case c == '\u2212' || c == '\u2013' || c == '\u2010' || c == '\u2011': // minus, en dash, hyphens
			return '-'
		case c == '\u200b': // zero-width space
			return -1
		case '\uff01' <= c && c <= '\uff5e': // full width
			return c - '\uff01' + '!'
		}
		return c
	}, text))
	for _, around := range [][2]string{{"(", ")"}, {"", "-"}, {"-", ""}} {
		inner, begins := strings.CutPrefix(text, around[0])
		inner, ends := strings.CutSuffix(inner, around[1])
		inner = strings.TrimSpace(inner)
		if begins && ends && inner != "" && strings.Contains("0123456789.", inner[:1]) {
			return "-" + inner
		}
	}
	return text
}

func isMinus(entry string) bool { return plainNumber(entry) == "-" }

// kernel returns the kernel. It returns an error if a side is even, because the kernel would have
// no centre.
func (k *kernelRows) kernel() (*mat.Dense, error) {
	if k.count%2 == 0 || k.length%2 == 0 {
		return nil, fmt.Errorf("kernel has %d×%d entries (rows × columns); both numbers must be odd: add zeros", k.count, k.length)
	}
	return mat.NewDense(k.count, k.length, k.entries), nil
}

// parseKernelFile reads a kernel as spreadsheets and people write it: one row in each line, with
// entries between semicolons, tabs, commas or white space. # starts a comment. Lines of text above the
// numbers and empty cells around them do not count.
func parseKernelFile(b []byte) (*mat.Dense, error) {
	text, err := plaintext.Decode(b)
	if err != nil {
		return nil, err
	}
	lines := kernelLines(string(text))
	if len(lines) == 0 {
		return nil, errors.New("file contains no numbers")
	}
	rows := trimKernel(skipTitles(splitKernel(lines)))
	if len(rows) == 0 {
		return nil, errors.New("file contains no numbers")
	}
	if at := slices.IndexFunc(rows, func(r kernelLine) bool { return isCommaNumber(r.text) }); at >= 0 && isCommaColumn(rows) {
		text := rows[at].text
		return nil, fmt.Errorf("line %d is ambiguous: %s may be one number or two; for one number, write %s",
			rows[at].number, Brief(text), Brief(strings.Replace(text, ",", ".", 1)))
	}
	var k kernelRows
	for _, r := range rows {
		if err := k.add(fmt.Sprintf("line %d", r.number), r.entries); err != nil {
			return nil, err
		}
	}
	return k.kernel()
}

// kernelLine is a line of a kernel's file that is not blank.
type kernelLine struct {
	number  int
	text    string
	entries []string
}

// kernelLines returns the lines that are neither blank nor comments. Spreadsheets may state the
// separator in the first line, and text copied from a web page may be between marks of Markdown.
func kernelLines(text string) (lines []kernelLine) {
	for i, line := range strings.Split(text, "\n") {
		if at := strings.IndexByte(line, '#'); at >= 0 && !isCellError(line[at:]) {
			line = line[:at]
		}
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "```") || strings.HasPrefix(strings.ToLower(line), "sep=") {
			continue
		}
		lines = append(lines, kernelLine{number: i + 1, text: line})
	}
	return lines
}

// isCellError reports whether a text begins with what spreadsheets write instead of a result.
func isCellError(text string) bool {
	return slices.ContainsFunc([]string{"#REF!", "#N/A", "#VALUE!", "#DIV/0!", "#NAME?", "#NUM!", "#NULL!"}, func(e string) bool { return strings.HasPrefix(text, e) })
}

// splitKernel splits lines into entries. Where commas separate nothing, they are decimal commas.
func splitKernel(lines []kernelLine) []kernelLine {
	has := func(separator string) bool {
		return slices.ContainsFunc(lines, func(l kernelLine) bool { return strings.Contains(l.text, separator) })
	}
	split := func(separator rune, decimalComma bool) []kernelLine {
		rows := slices.Clone(lines)
		for i := range rows {
			rows[i].entries = splitEntries(rows[i].text, separator, decimalComma)
		}
		return rows
	}
	switch {
	case has(";"):
		return split(';', true)
	case !has(","):
		return split(' ', false)
	}
	rows := split(',', false)
	if allNumbers(rows) {
		return rows
	}
	if spaced := split(' ', true); allNumbers(spaced) {
		return spaced // such as 0,5 1,25
	}
	return rows
}

// isCommaNumber reports whether a line is either a number with a decimal comma or two whole numbers.
func isCommaNumber(text string) bool {
	whole, part, ok := strings.Cut(strings.TrimLeft(plainNumber(text), "+-"), ",")
	return ok && isDigits(whole) && isDigits(part)
}

func isDigits(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }

// isCommaColumn reports whether rows may be a column of numbers with decimal commas.
func isCommaColumn(rows []kernelLine) bool {
	return len(rows)%2 == 1 && !slices.ContainsFunc(rows, func(r kernelLine) bool {
		return !isCommaNumber(r.text) && !isNumber(r.text)
	})
}

// skipTitles returns the rows without the lines of text above the numbers. The last of these lines may
// have numbers, too, if the rows below it are a kernel: with this line, their count would be even.
func skipTitles(rows []kernelLine) []kernelLine {
	first := slices.IndexFunc(rows, func(r kernelLine) bool { return slices.ContainsFunc(r.entries, isNumber) })
	if first < 0 {
		return rows // the message names the first entry
	}
	rows = rows[first:]
	if !isTitle(rows[0].entries) {
		return rows
	}
	below := trimKernel(slices.Clone(rows[1:]))
	if len(below)%2 == 0 || slices.ContainsFunc(below, func(r kernelLine) bool {
		return len(r.entries) != len(below[0].entries) || !allMatch(r.entries, isNumber)
	}) {
		return rows
	}
	return below
}

func allMatch(entries []string, is func(string) bool) bool {
	return !slices.ContainsFunc(entries, func(e string) bool { return !is(e) })
}

// isWord reports whether an entry has two letters side by side, unlike a mistyped digit such as O.5.
func isWord(entry string) bool {
	before := false
	for _, c := range entry {
		letter := unicode.IsLetter(c)
		if letter && before {
			return true
		}
		before = letter
	}
	return false
}

// isTitle reports whether a row with numbers begins with text.
func isTitle(entries []string) bool {
	first := slices.IndexFunc(entries, func(e string) bool { return e != "" })
	return first >= 0 && !isNumber(entries[first]) && !slices.ContainsFunc(entries, isCellError) &&
		slices.ContainsFunc(entries, func(e string) bool { return isWord(e) && !isNumber(e) })
}

// splitEntries splits a line at separators outside quotation marks. The separator ' ' stands for any
// white space.
func splitEntries(line string, separator rune, decimalComma bool) (entries []string) {
	quoted, spaced, begin := false, separator == ' ', 0
	add := func(end int) {
		e := strings.TrimSpace(line[begin:end])
		inner := strings.TrimSpace(strings.Trim(e, `"`))
		if (decimalComma || inner != e) && strings.Count(inner, ",") == 1 && !strings.Contains(inner, ".") {
			inner = strings.Replace(inner, ",", ".", 1)
		}
		if inner != "" || !spaced {
			entries = append(entries, inner)
		}
	}
	for i, c := range line {
		if c == '"' {
			quoted = !quoted
		} else if !quoted && (c == separator || spaced && unicode.IsSpace(c)) {
			add(i)
			begin = i + utf8.RuneLen(c)
		}
	}
	add(len(line))
	return entries
}

func isNumber(entry string) bool {
	_, err := strconv.ParseFloat(plainNumber(entry), 64)
	return err == nil || errors.Is(err, strconv.ErrRange)
}

// allNumbers reports whether all entries are numbers or empty, after lines of text.
func allNumbers(rows []kernelLine) bool {
	rows = skipTitles(rows)
	return !slices.ContainsFunc(rows, func(r kernelLine) bool {
		return !allMatch(r.entries, func(e string) bool { return e == "" || isNumber(e) })
	}) && slices.ContainsFunc(rows, func(r kernelLine) bool { return slices.ContainsFunc(r.entries, isNumber) })
}

// trimKernel removes rows without entries, and empty columns at both sides.
func trimKernel(rows []kernelLine) []kernelLine {
	rows = slices.DeleteFunc(rows, func(r kernelLine) bool {
		return !slices.ContainsFunc(r.entries, func(e string) bool { return e != "" })
	})
	left, right := -1, 0 // the columns with entries
	for _, r := range rows {
		for i, e := range r.entries {
			if e == "" {
				continue
			}
			if left < 0 || i < left {
				left = i
			}
			right = max(right, i+1)
		}
	}
	for i, r := range rows {
		rows[i].entries = r.entries[min(max(left, 0), len(r.entries)):min(right, len(r.entries))]
	}
	return rows
}
