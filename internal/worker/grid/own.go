package grid

import (
	"halorun/internal/worker"
	"halorun/kernels/dtype"
)

// If the bands of a file have different nodata values, operations get one for all. Code gets those of the file.

// AsStored gives the missing samples of a block the values of their bands. own may be nil.
func AsStored(b *worker.Block, own []dtype.Nodata) {
	b.OwnNodata = own
	for band, value := range own {
		replace(b.Samples, *b, band, b.Nodata, value)
	}
}

// unify replaces each band's own nodata value by the common one, which undoes AsStored. The samples
// have the size, the bands and the type of b.
func unify(samples []byte, b worker.Block) {
	for band, value := range b.OwnNodata {
		replace(samples, b, band, value, b.Nodata)
	}
}

// replace changes one value into another in a band of samples like those of b, if their type holds both.
func replace(samples []byte, b worker.Block, band int, from, to dtype.Nodata) {
	old, occurs := from.In(b.Type)
	now, fits := to.In(b.Type)
	for i := band; occurs && fits && i < b.Height*b.Width*b.Bands; i += b.Bands {
		if v := b.Type.At(samples, i); v == old || v != v && old != old {
			b.Type.Set(samples, i, now)
		}
	}
}
