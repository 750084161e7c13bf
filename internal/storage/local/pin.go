package local

import (
	"sync/atomic"

	"halorun/internal/storage"
)

// pin is the version to which a File is held.
type pin struct {
	size, modTime int64
	broken        atomic.Bool           // for good, even if the file is restored
	fault         atomic.Pointer[error] // of the disk, which a decoder must not forgive as damage
}

// Pin records the file's size and modification time, so that reads fail once either has changed.
// Only its first call counts. storage.Pin calls it.
func (f *File) Pin() {
	if st, err := f.file.Stat(); err == nil && st.Mode().IsRegular() {
		f.pin.CompareAndSwap(nil, &pin{size: st.Size(), modTime: st.ModTime().UnixNano()})
	}
}

// Failure returns storage.ErrChanged if the file has changed since Pin, or the error of its disk.
// The kernel sets the time before it changes any byte, so a check after a read suffices.
// storage.Failure calls it.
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
	if fault := p.fault.Load(); fault != nil {
		return *fault
	}
	return nil
}
