// Package plaintext reads text files: UTF-8, or UTF-16 with a byte order mark, with the line ends of
// any system. It also checks which characters a name has.
package plaintext

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Errors of text in another encoding. UTF-16 without its mark and UTF-32 have zero bytes.
var (
	errEncoding = errors.New("the encoding is not UTF-8; save the file as UTF-8")
	ErrZeroByte = fmt.Errorf("it has a zero byte, so it is not text or %w", errEncoding)
)

// NewReader returns a reader of the text as UTF-8, in which each line ends with a newline. Lines of a
// slow stream arrive at once.
func NewReader(r io.Reader) io.Reader {
	decoder := transform.Chain(unicode.BOMOverride(transform.Nop), encoding.UTF8Validator)
	return &lineEnds{from: transform.NewReader(r, decoder)}
}

// Decode converts a whole file as NewReader does.
func Decode(b []byte) ([]byte, error) { return io.ReadAll(NewReader(bytes.NewReader(b))) }

// lineEnds turns CR and CRLF into newlines, and counts them for errors.
type lineEnds struct {
	from    io.Reader
	lines   int
	afterCR bool
	err     error
}

func (r *lineEnds) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.from.Read(p)
	read, _, hasZero := bytes.Cut(p[:n], []byte{0})

	text := p[:0]
	for _, c := range read {
		switch {
		case c == '\r':
			text = append(text, '\n')
		case c != '\n' || !r.afterCR:
			text = append(text, c)
		}
		r.afterCR = c == '\r'
	}
	r.lines += bytes.Count(text, []byte{'\n'})

	switch {
	case hasZero:
		err = fmt.Errorf("line %d: %w", r.lines+1, ErrZeroByte)
	case err == encoding.ErrInvalidUTF8:
		err = fmt.Errorf("line %d: %w", r.lines+1, errEncoding)
	}
	r.err = err
	return len(text), err
}
