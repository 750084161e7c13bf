package png

import (
	"bytes"
	"io"
	"strings"

	"github.com/klauspost/compress/zlib"

	"halorun/internal/metadata"
)

// maxText is the most bytes of a text that are read.
const maxText = metadata.MaxText

// textOf returns the text in a tEXt, zTXt or iTXt chunk. ok is false if it is damaged or too long.
func textOf(kind string, b []byte) (t metadata.Text, ok bool) {
	keyword, rest, ok := bytes.Cut(b, []byte{0})
	compressed := kind == "zTXt"
	if !ok || len(keyword) == 0 || len(keyword) > 79 || kind != "tEXt" && len(rest) == 0 {
		return t, false
	}
	switch kind {
	case "zTXt":
		rest = rest[1:] // the method, of which there is one
	case "iTXt":
		if len(rest) < 2 {
			return t, false
		}
		compressed, rest = rest[0] == 1, rest[2:]
		for range 2 { // a language and a translated keyword
			if _, rest, ok = bytes.Cut(rest, []byte{0}); !ok {
				return t, false
			}
		}
	}
	if compressed {
		z, err := zlib.NewReader(bytes.NewReader(rest))
		if err != nil {
			return t, false
		}
		if rest, err = io.ReadAll(io.LimitReader(z, maxText+1)); err != nil {
			return t, false
		}
	}
	text := string(rest)
	if kind != "iTXt" {
		text = metadata.Latin1(rest)
	}
	return metadata.Text{Keyword: metadata.Latin1(keyword), Text: text}, len(rest) <= maxText
}

// appendText appends a chunk with a text: plain if it has only ASCII, which all programs read.
func appendText(dst []byte, t metadata.Text) []byte {
	keyword := string(toLatin1(t.Keyword))
	if strings.ContainsFunc(t.Keyword, func(r rune) bool { return r < ' ' || r > 0xff }) || len(keyword) > 79 || keyword == "" {
		keyword = metadata.Comment
	}
	if strings.ContainsFunc(t.Text, func(r rune) bool { return r == 0 || r > '~' }) {
		return appendChunk(dst, "iTXt", []byte(keyword+"\x00\x00\x00\x00\x00"), []byte(strings.ReplaceAll(t.Text, "\x00", "")))
	}
	return appendChunk(dst, "tEXt", []byte(keyword+"\x00"+t.Text))
}

// toLatin1 undoes metadata.Latin1.
func toLatin1(text string) (b []byte) {
	for _, r := range text {
		b = append(b, byte(r))
	}
	return b
}
