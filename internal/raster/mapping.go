package raster

import (
	"errors"
	"runtime/debug"

	"halorun/internal/storage"
)

// ReadArea reads parts of len(dst) rows, beginning with row y. The parts begin at byte x of the rows.
// It may be called only if Reading says that it works. It maps the file, because short reads at many places
// would take a system call each.
func (r *Reader) ReadArea(y, x int, dst [][]byte) (err error) {
	defer func() {
		if err = unlessFailed(r.file, err); err != nil {
			err = &InputError{r.name, err}
		}
	}()
	mapped, err := r.file.Object.(storage.Mapper).Map()
	if err != nil {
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
		copy(part, mapped[r.access.place.offset(y+i)+int64(x):])
	}
	r.count(dst)
	return nil
}
