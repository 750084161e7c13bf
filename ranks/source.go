package ranks

import (
	"cmp"
	"context"
	"runtime"

	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/ranks/meter"
)

// source reads rows of INPUT.
type source struct {
	*raster.Reader
	file storage.File
}

// readOptions returns the options for reading INPUT.
func (j Job) readOptions() raster.Options {
	o := j.Reading()
	o.Memory, _ = j.decoding()
	if j.Table.Name != "" {
		o.Needs = nil // the table has all bands
	}
	// A decoder needs up to eight times a chunk's size.
	o.Block = min(largestChunk, cmp.Or(j.Memory/4, o.Memory/int64(runtime.NumCPU()))/8)
	o.Scratch = scratch.In(j.Scratch)
	return o
}

func (j Job) openSource(ctx context.Context) (*source, error) {
	f, err := j.Input.open(ctx)
	if err != nil {
		return nil, &raster.InputError{Name: j.Input.Name, Err: err}
	}
	return j.readFrom(f)
}

// readFrom reads the header of INPUT from f. It closes f on an error.
func (j Job) readFrom(f storage.File) (*source, error) {
	reader, err := raster.Open(f, j.Input.Name, j.readOptions())
	if err != nil {
		f.Close()
		return nil, err
	}
	return &source{reader, f}, nil
}

// setSource closes the present source, and continues with s, which may be nil.
func (r *Rank) setSource(s *source) {
	if r.source != nil {
		r.source.Close()
	}
	r.source = s
	r.tally.read(cmp.Or(s, new(source)).Reader)
}

// openSource opens INPUT on the head.
func (r *Rank) openSource() (o inputOffer, err error) {
	defer r.meter.Time(meter.Read)()
	if r.source == nil {
		s, err := r.job.openSource(r.life)
		if err != nil {
			return o, err
		}
		r.setSource(s)
		// The launcher checks the original of a copy that it has downloaded.
		isCopy := r.job.Input.FD > 0 && storage.IsAddress(r.job.Input.Path)
		if err := r.job.InputID.Check(r.source.file); err != nil && !isCopy {
			return o, &raster.InputError{Name: r.job.Input.Name, Err: err}
		}
	}
	o.Info, o.Reading = r.source.Info(), r.source.Reading()
	if o.isShared() {
		if o.File, err = storage.Identify(r.source.file, r.world.Key); err != nil {
			return o, &raster.InputError{Name: r.job.Input.Name, Err: err}
		}
	}
	return o, nil
}

// storedBytes returns the size of all files of INPUT.
func (r *Rank) storedBytes() int64 {
	if set := r.job.Input.Links; set != nil {
		return set.Bytes
	}
	return r.inputBytes
}

// joinSource opens INPUT if this rank can access the same file as the head, and reports whether it
// can.
func (r *Rank) joinSource(o inputOffer) bool {
	if !o.isShared() || r.source == nil && r.cutOff.Known() && storage.IsAddress(r.job.Input.Path) {
		return false
	}
	same := func(f storage.File) bool {
		id, err := storage.Identify(f, r.world.Key)
		if err != nil || !id.Same(o.File) {
			return false
		}
		// The files to which INPUT refers must be the head's, too.
		in, withHead := r.job.Input, r.world.BesideHead(r.world.Rank())
		return in.Links == nil || withHead || in.Links.IsHere(r.life, in.store())
	}
	if r.source != nil {
		return same(r.source.file)
	}
	f, err := r.job.Input.open(r.life)
	if err != nil {
		r.cutOff.Note(err)
		return false // the head sends its rows
	}
	if !same(f) {
		f.Close()
		return false
	}
	s, err := r.job.readFrom(f)
	if err != nil {
		r.cutOff.Note(err)
		return false
	}
	r.setSource(s)
	return true
}
