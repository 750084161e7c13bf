package raster

import (
	"errors"
	"os"
	"runtime/debug"
	"sync"

	"golang.org/x/sys/unix"
)

// mapping is a file in the address space of this process. It makes short reads at many places fast,
// which would take a system call each.
type mapping struct {
	once  sync.Once
	bytes []byte
	err   error
}

func (m *mapping) open(f *os.File) error {
	m.once.Do(func() {
		var st os.FileInfo
		if st, m.err = f.Stat(); m.err == nil {
			m.bytes, m.err = unix.Mmap(int(f.Fd()), 0, int(st.Size()), unix.PROT_READ, unix.MAP_SHARED)
		}
	})
	return m.err
}

func (m *mapping) close() error {
	if m.bytes == nil {
		return nil
	}
	return unix.Munmap(m.bytes)
}

// ReadArea reads parts of len(dst) rows, beginning with row y. The parts begin at byte x of the rows.
// It may be called only if Reading says that it works.
func (r *Reader) ReadArea(y, x int, dst [][]byte) (err error) {
	defer func() {
		if err != nil {
			err = &InputError{r.name, err}
		}
	}()
	if err := r.mapped.open(r.file); err != nil {
		return err
	}
	// Reading a page that the file no longer has, or that the disk cannot read, is a fault.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		switch p := recover().(type) {
		case nil:
		case interface{ Addr() uintptr }: // which only faults have; see debug.SetPanicOnFault
			err = errors.New("the file was truncated while it was read, or the disk has failed")
		default:
			panic(p)
		}
	}()
	for i, part := range dst {
		copy(part, r.mapped.bytes[r.access.place.offset(y+i)+int64(x):])
	}
	r.count(dst)
	return nil
}
