package local

import (
	"sync/atomic"

	"halorun/internal/storage"
)

// pin is the version to which a File is held.
type pin struct {
	size, modTime int64
	broken        atomic.Bool // for good, even if the file is restored
}

// Pin is for storage.Pin. Only its first call counts.
func (f *File) Pin() {
	if st, err := f.file.Stat(); err == nil && st.Mode().IsRegular() {
		f.pin.CompareAndSwap(nil, &pin{size: st.Size(), modTime: st.ModTime().UnixNano()})
	}
}

// Failure is for storage.Failure. The kernel sets the time before it changes any byte, so a look after a read suffices.
func (f *File) Failure() error {
	p := f.pin.Load()
	if p == nil {
		return nil
	}
	if st, err := f.file.Stat(); err == nil && (st.Size() != p.size || st.ModTime().UnixNano() != p.modTime) {
		p.broken.Store(true)
	}
	if p.broken.Load() {
		return storage.ErrChanged
	}
	return nil
}
