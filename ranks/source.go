package ranks

import (
	"cmp"
	"context"
	"runtime"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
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
	o.Scratch, o.OpenPartner = scratch.In(j.Scratch), j.Input.With.From(j.Input.store(), nil)
	return o
}

func (j Job) openSource(ctx context.Context) (*source, error) {
	f, err := j.Input.open(ctx)
	if err != nil {
		return nil, &raster.InputError{Name: j.Input.Name, Err: err}
	}
	return j.readFrom(f, nil)
}

// readFrom reads the header of INPUT from f, and closes f on an error. head is nil if this host has the partners.
func (j Job) readFrom(f storage.File, head *links.Head) (*source, error) {
	o := j.readOptions()
	o.OpenPartner = j.Input.With.From(j.Input.store(), head)
	reader, err := raster.Open(f, j.Input.Name, o)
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

// storedBytes returns the size of all files of INPUT and its partners.
func (r *Rank) storedBytes() int64 {
	bytes := r.inputID.Size
	if set := r.job.Input.Links; set != nil {
		bytes = set.Bytes
	}
	for _, p := range r.job.Input.With.Carried() {
		bytes += p.Files.Bytes
	}
	return bytes
}

// joinSource opens INPUT if this rank can access the same files as the head, and reports whether it
// can.
func (r *Rank) joinSource(o inputOffer) bool {
	in := r.job.Input
	if !o.isShared() || !r.besideHead() && !in.With.Carried().AreHere(r.life, in.store()) {
		return false
	}
	if r.source != nil {
		return r.isInput(r.source.file)
	}
	f, ok := r.openShared(r.life)
	if !ok {
		return false // the head sends its rows
	}
	s, err := r.job.readFrom(f, nil)
	if err != nil {
		r.cutOff.Note(err)
		return false
	}
	r.setSource(s)
	return true
}

func (r *Rank) besideHead() bool { return r.world.BesideHead(r.world.Rank()) }

// openShared opens INPUT if it is the head's.
func (r *Rank) openShared(ctx context.Context) (f storage.File, ok bool) {
	if r.cutOff.Known() && storage.IsAddress(r.job.Input.Path) {
		return f, false
	}
	f, err := r.job.Input.open(ctx)
	if err != nil {
		r.cutOff.Note(err)
		return f, false
	}
	if ok = r.isInput(f); !ok {
		f.Close()
	}
	return f, ok
}

// isInput reports whether a file is the head's INPUT. The files to which it refers must be the head's, too.
func (r *Rank) isInput(f storage.File) bool {
	id, err := storage.Identify(f, r.world.Key)
	in := r.job.Input
	same := err == nil && id.Same(r.inputID) && (id.Tag != "" || id.ModTime == r.inputID.ModTime)
	return same && (in.Links == nil || r.besideHead() || in.Links.IsHere(r.life, in.store()))
}
