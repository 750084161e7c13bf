package process

import "bytes"

// maxLine is the length in bytes at which longer lines are cut.
const maxLine = 64 << 10

// LineWriter splits its input into lines.
type LineWriter struct {
	Emit func(line []byte) // may keep line
	rest []byte            // an unfinished line of at most maxLine bytes
}

func (w *LineWriter) Write(b []byte) (int, error) {
	n := len(b)
	for len(b) > 0 {
		piece, after, ended := bytes.Cut(b, []byte{'\n'})
		if room := maxLine - len(w.rest); len(piece) > room {
			piece, after, ended = b[:room], b[room:], true
		}
		w.rest = append(w.rest, piece...)
		b = after
		if ended {
			w.Emit(w.rest)
			w.rest = nil
		}
	}
	return n, nil
}

// Flush emits a last line without a newline.
func (w *LineWriter) Flush() {
	if len(w.rest) > 0 {
		w.Emit(w.rest)
		w.rest = nil
	}
}
