package raster

import (
	"runtime/debug"
	"syscall"

	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// ReadArea reads parts of len(dst) rows, beginning with row y. The parts begin at byte x of the rows.
// It may be called only if Reading says that it works. It maps the file, because short reads at many places
// would take a system call each.
func (r *Reader) ReadArea(y, x int, dst [][]byte) (err error) {
	h, rows := r.source.Describe(), r.source.Chunks().InFile
	defer func() {
		if err = source.UnlessFailed(h.File.File, err); err != nil {
			err = &InputError{Name: r.name, Err: err}
		}
	}()
	mapped, err := h.File.Object.(storage.Mapper).Map()
	if err != nil {
		return err
	}
	// Reading a page that the file no longer has, or that the disk cannot read, is a fault.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		switch p := recover().(type) {
		case nil:
		case interface{ Addr() uintptr }: // which only faults have; see debug.SetPanicOnFault
			err = notice.Because(syscall.EIO, "the file was truncated while it was read, or the disk has failed")
		default:
			panic(p)
		}
	}()
	for i, part := range dst {
		copy(part, mapped[rows.Offset(y+i)+int64(x):])
	}
	r.mapped.Add(int64(len(dst) * len(dst[0]) / h.PixelBytes()))
	return nil
}
