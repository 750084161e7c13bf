package polygons

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"

	"halorun/internal/metadata"
)

const (
	longestToken = 16 << 20
	deepest      = 64
)

// tokens reads JSON. Unlike encoding/json, it allocates nothing for a number, and takes the NaN that Python writes.
// After the first error, all lists end.
type tokens struct {
	scanner   *bufio.Scanner
	token     []byte // the present one; never empty
	separator byte   // the comma or colon before it, or 0
	depth     int
	copied    []byte // unless nil, it gets all further tokens
	err       error
}

var errCutOff = errors.New("the file ends too early; export it again")

// split implements bufio.SplitFunc.
func (t *tokens) split(data []byte, atEOF bool) (int, []byte, error) {
	t.separator = 0
	for start, c := range data {
		switch c {
		case ' ', '\n', '\r', '\t', '\x1e': // the last one begins the records of RFC 8142
			continue
		case ',', ':':
			if t.separator == 0 {
				t.separator = c
				continue
			}
		case '[', ']', '{', '}':
			return start + 1, data[start : start+1], nil
		}
		for end := start + 1; end < len(data); end++ {
			switch d := data[end]; {
			case c != '"':
				if d <= ' ' || d == ',' || d == ']' || d == '}' {
					return end, data[start:end], nil
				}
			case d == '\\':
				end++
			case d == '"':
				return end + 1, data[start : end+1], nil
			}
		}
		if atEOF {
			return 0, nil, errCutOff
		}
		break
	}
	return 0, nil, nil
}

// next moves to the next token, which must exist.
func (t *tokens) next() {
	if t.err != nil || !t.scanner.Scan() {
		t.token, t.err = []byte("null"), cmp.Or(t.err, t.scanner.Err(), errCutOff)
		return
	}
	t.token = t.scanner.Bytes()
	if t.copied != nil {
		if t.separator != 0 {
			t.copied = append(t.copied, t.separator)
		}
		t.copied = append(t.copied, t.token...)
	}
}

// expect fails unless the present token is as it should be.
func (t *tokens) expect(ok bool, what string) {
	if !ok {
		t.fail("invalid GeoJSON: expected %s at %.40q", what, t.token)
	}
}

func (t *tokens) fail(format string, args ...any) { t.err = cmp.Or(t.err, fmt.Errorf(format, args...)) }

// each calls do at the first token of each item between two brackets. do must move to its last token. null has no items.
func (t *tokens) each(brackets string, do func()) {
	if string(t.token) == "null" {
		return
	}
	t.depth++
	t.expect(t.token[0] == brackets[0], brackets[:1])
	t.expect(t.depth <= deepest, "fewer nested brackets")
	var separator byte
	for t.next(); t.err == nil && t.token[0] != brackets[1]; t.next() {
		t.expect(t.separator == separator, "one comma between two items")
		separator = ','
		do()
	}
	t.expect(t.separator == 0, "a value")
	t.depth--
}

// members calls do with the name of each member of a JSON object. do must read the value.
func (t *tokens) members(do func(name string)) {
	t.each("{}", func() {
		name := t.text()
		t.next()
		t.expect(t.separator == ':', "a colon")
		do(name)
	})
}

// text returns the present token, which must be a string.
func (t *tokens) text() string {
	if t.token[0] == '"' && bytes.IndexByte(t.token, '\\') < 0 {
		return metadata.AnyText(t.token[1 : len(t.token)-1])
	}
	var s string
	t.expect(json.Unmarshal([]byte(metadata.AnyText(t.token)), &s) == nil, "a string")
	return s
}

// number is a faster strconv.ParseFloat. Up to 15 digits are exact, so one division rounds correctly.
func number(token []byte) (float64, error) {
	digits, decimals := 0, 0
	for i, c := range token {
		switch {
		case c-'0' <= 9 && len(token) <= 15:
			digits = 10*digits + int(c-'0')
		case c == '.' && i > 0 && decimals == 0:
			decimals = len(token) - i - 1
		default:
			return strconv.ParseFloat(string(token), 64)
		}
	}
	return float64(digits) / math.Pow10(decimals), nil
}

// skip moves to the last token of a value.
func (t *tokens) skip() {
	switch t.token[0] {
	case '{':
		t.members(func(string) { t.skip() })
	case '[':
		t.each("[]", t.skip)
	default:
		t.expect(t.token[0] == '"' || t.isNull() || json.Valid(t.token), "a value")
	}
}

func (t *tokens) isNull() bool {
	switch string(t.token) {
	case "null", "NaN", "Infinity", "-Infinity":
		return true
	}
	return false
}

// value moves to the last token of a value, and returns the value's JSON.
func (t *tokens) value() string {
	t.copied = bytes.Clone(t.token)
	defer func() { t.copied = nil }()
	t.skip()
	return metadata.AnyText(t.copied)
}
