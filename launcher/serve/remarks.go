package serve

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf16"

	"halorun/launcher/serve/store"
)

// maxNotice limits one notice, in characters.
const maxNotice = 300

// remarks returns what the client should know about the result, given the notices of ranks.
func (e *estimate) remarks(notices []string) *store.Remarks {
	r := &store.Remarks{Position: e.picture.Output.Meta.HasPosition()}
	room := store.MaxNotices - len(`["and 1000000 more notices"]`)
	for i, text := range notices {
		text = forClient(text)
		if letters := []rune(text); len(letters) > maxNotice {
			text = string(letters[:maxNotice]) + "…"
		}
		if slices.Contains(r.Notices, text) {
			continue
		}
		if room -= len(quoteASCII(text)) + 1; room < 0 {
			r.Notices = append(r.Notices, fmt.Sprintf("and %d more notices", len(notices)-i))
			break
		}
		r.Notices = append(r.Notices, text)
	}
	return r
}

// setRemarks puts remarks, which may be nil, into the header of an answer.
func setRemarks(h http.Header, r *store.Remarks) {
	if r == nil {
		return
	}
	if r.Position {
		h.Set("Halorun-Position", "true")
	}
	var quoted []string
	for _, text := range r.Notices {
		quoted = append(quoted, quoteASCII(text))
	}
	if quoted != nil {
		h.Set("Halorun-Notices", "["+strings.Join(quoted, ",")+"]")
	}
}

// quoteASCII returns a JSON string of printable ASCII.
func quoteASCII(text string) string {
	b := []byte{'"'}
	for _, c := range utf16.Encode([]rune(text)) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			b = fmt.Appendf(b, `\u%04x`, c)
		} else {
			b = append(b, byte(c))
		}
	}
	return string(b) + `"`
}
