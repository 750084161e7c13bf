package plaintext

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
	"unicode/utf8"

	"halorun/internal/testutil/testfacts"
)

// encode returns a text in UTF-16.
func encode(text string, order binary.AppendByteOrder, mark bool) string {
	if mark {
		text = "\ufeff" + text
	}
	var b []byte
	for _, u := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, u)
	}
	return string(b)
}

// encode32 returns a text in UTF-32 with a byte order mark.
func encode32(text string, order binary.AppendByteOrder) string {
	var b []byte
	for _, c := range "\ufeff" + text {
		b = order.AppendUint32(b, uint32(c))
	}
	return string(b)
}

// All ways to save a text give the same text, however few bytes arrive at a time.
func TestDecode(t *testing.T) {
	const want = "a b\nÄ😀,−1\n\nend"
	windows := strings.ReplaceAll(want, "\n", "\r\n")
	for name, text := range map[string]string{
		"plain":      want,
		"mark":       "\ufeff" + want,
		"Windows":    "\ufeff" + windows,
		"old Mac":    strings.ReplaceAll(want, "\n", "\r"),
		"PowerShell": encode(windows, binary.LittleEndian, true),
		"big endian": encode(want, binary.BigEndian, true),
	} {
		if got, err := Decode([]byte(text)); string(got) != want || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
		b, err := io.ReadAll(iotest.OneByteReader(NewReader(iotest.OneByteReader(strings.NewReader(text)))))
		if err != nil || string(b) != want {
			t.Errorf("%s, byte by byte: %q, %v", name, b, err)
		}
	}
}

func TestOtherEncodingsAreNamed(t *testing.T) {
	for name, c := range map[string]struct{ text, line string }{
		"Windows-1252":        {"a\r\nJos\xe9\n", "line 2"},
		"after a mark":        {"\ufeffa\rb\r\xe9", "line 3"},
		"cut in a letter":     {"a\xc3", "line 1"},
		"UTF-16 without mark": {encode("a\nb", binary.LittleEndian, false), "line 1"},
		"UTF-32":              {encode32("a\nb", binary.LittleEndian), "line 1"},
		"UTF-32, big endian":  {encode32("a\nb", binary.BigEndian), "line 1"},
	} {
		if _, err := Decode([]byte(c.text)); !testfacts.States(err, c.line, "encoding", "UTF-8") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A line can be read before the next one arrives.
func TestSlowStream(t *testing.T) {
	from, to := io.Pipe()
	go io.WriteString(to, "ab\n")
	b := make([]byte, 10)
	n, err := NewReader(from).Read(b)
	if err != nil || n == 0 || !bytes.HasPrefix([]byte("ab\n"), b[:n]) {
		t.Errorf("%q, %v", b[:n], err)
	}
	from.Close()
}

func FuzzDecode(f *testing.F) {
	for _, text := range []string{
		"\xff\xfea\x00", "\xff\xfe\x00\x00a\x00\x00\x00", "\x00\x00\xfe\xff\x00\x00\x00a", "\ufeff\ufeffa \u200b,\u200b b\x1a", "\x1a\u200b\xff\r\n",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if text, err := Decode(b); err == nil && (bytes.ContainsAny(text, "\r\x00") || !utf8.Valid(text)) {
			t.Errorf("%q became %q", b, text)
		}
	})
}
