package raster

import (
	"runtime/debug"
	"syscall"

	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// LendArea lets the slices of dst refer to as many bytes of the rows from y on, beginning at their byte x.
// It may be called only if Reading says that it works, and within WithAreas. It maps the file, because
// short reads at many places would take a system call each.
func (r *Reader) LendArea(y, x int, dst [][]byte) error {
	h, rows := r.source.Describe(), r.source.Chunks().InFile
	mapped, err := h.File.Object.(storage.Mapper).Map()
	if err != nil {
		return r.failedMapping(err)
	}
	for i, part := range dst {
		dst[i] = mapped[rows.Offset(y+i)+int64(x):][:len(part)]
	}
	r.mapped.Add(int64(len(dst) * len(dst[0]) / h.PixelBytes()))
	return nil
}

func (r *Reader) failedMapping(err error) error {
	if err = source.UnlessFailed(r.source.Describe().File.File, err); err != nil {
		return &InputError{Name: r.name, Err: err}
	}
	return nil
}

// WithAreas calls use, which may read the results of LendArea.
func (r *Reader) WithAreas(use func() error) (err error) {
	// Reading a page that the file no longer has, or that the disk cannot read, is a fault.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		switch p := recover().(type) {
		case nil:
		case interface{ Addr() uintptr }: // which only faults have; see debug.SetPanicOnFault
			err = r.failedMapping(notice.Because(syscall.EIO, "the file was truncated while it was read, or the disk has failed"))
		default:
			panic(p)
		}
	}()
	if err := use(); err != nil {
		return err
	}
	return r.failedMapping(nil)
}
