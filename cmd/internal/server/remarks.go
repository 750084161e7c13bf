package server

import (
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"strings"
	"unicode/utf16"

	"halorun/cmd/internal/server/store"
	"halorun/internal/notice"
	"halorun/internal/recipe"
	"halorun/kernels"
)

// maxNotice limits one notice, in characters.
const maxNotice = 300

// remarks returns what the client should know about the result, given the notices of ranks.
func (e *estimate) remarks(notices notice.List) *store.Remarks {
	meta := e.image.Output.Meta
	others := meta
	others.Geo = nil
	r := &store.Remarks{Position: meta.HasPosition(), Meant: e.meant}
	r.Map = r.Position && isOnMap(meta.Georeferencing()) && !others.HasPosition()

	budget := store.MaxNotices - len(`["and 1000000 more notices"]`)
	notices = notices.Without(notice.Turned)
	for i, n := range notices {
		text := noticeForClient(n)
		if letters := []rune(text); len(letters) > maxNotice {
			text = string(letters[:maxNotice]) + "…"
		}
		if slices.Contains(r.Notices, text) {
			continue
		}
		budget -= len(quoteASCII(text)) + 1
		if budget < 0 {
			r.Notices = append(r.Notices, fmt.Sprintf("and %d more notices", len(notices)-i))
			break
		}
		r.Notices = append(r.Notices, text)
	}
	return r
}

// meantSum returns a checksum of the parts of a request that change notices but not the result's
// bytes: options without an effect, and defaults that the client has written out. It is 0 if there
// are none. A stored result is reused only if both its ETag and this checksum match.
func meantSum(chain kernels.Chain, p *recipe.Image) uint32 {
	idle := slices.DeleteFunc(slices.Clone(p.Input.Notices), func(n notice.Notice) bool { return n.Kind != notice.Idle }).Lines()
	return crc32.ChecksumIEEE([]byte(strings.Join(append(idle, chain.Meant()...), "\n")))
}

// made returns the path of a stored result that has the bytes and the notices of e, or "".
func (s *Server) made(client string, e estimate) (string, *store.Remarks) {
	path, remarks := s.Store.Made(client, e.etag)
	if remarks != nil && remarks.Meant != e.meant {
		return "", nil
	}
	return path, remarks
}

// setRemarks puts remarks, which may be nil, into the header of an answer.
func setRemarks(h http.Header, r *store.Remarks) {
	if r == nil {
		return
	}
	if r.Position {
		h.Set("Halorun-Position", "true")
	}
	if r.Map {
		h.Set("Halorun-Georeferenced", "true")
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
