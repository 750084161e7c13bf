package tiff

import "io"

// window reads small pieces of a file that lie near each other with few system calls. A file may
// have millions of directories.
type window struct {
	src  io.ReaderAt
	at   int64 // offset of held
	held []byte
	buf  [4096]byte
}

// bytes returns n bytes, at most len(buf). They are valid until the next call.
func (w *window) bytes(at int64, n int) ([]byte, error) {
	if at < 0 {
		return nil, io.ErrUnexpectedEOF
	}
	if !w.holds(at, n) {
		b := w.buf[:]
		if at-w.at > 2*int64(len(b)) { // pixels lie between the directories
			b = b[:max(n, len(b)/8)]
		}
		got, err := w.src.ReadAt(b, at)
		w.at, w.held = at, w.buf[:got]
		if got < n {
			return nil, shortRead(err)
		}
	}
	return w.held[at-w.at:][:n], nil
}

// ReadAt implements io.ReaderAt. It does not move the window, so it is safe for concurrent use.
func (w *window) ReadAt(b []byte, at int64) (int, error) {
	if w.holds(at, len(b)) {
		return copy(b, w.held[at-w.at:]), nil
	}
	return w.src.ReadAt(b, at)
}

func (w *window) holds(at int64, n int) bool { return at >= w.at && at-w.at <= int64(len(w.held)-n) }
