package ranks

import (
	"cmp"
	"context"
	"runtime"
	"sync/atomic"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	rastersource "halorun/internal/raster/source"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/head"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// input is a rank's way to INPUT, in all epochs.
type input struct {
	life   context.Context
	meter  *meter.Meter
	tally  *tally
	probe  meter.Probe
	cutOff *group.CutOff
	job    *Job
	world  *group.Group // of the present epoch

	source  *source // nil while this rank cannot read INPUT
	id      storage.Identity
	index   rastersource.Index
	recent  head.Recent
	fetched atomic.Int64 // nanoseconds for which threads have waited for bytes of INPUT, until the meter has them
}

// reader returns nil while this rank cannot read INPUT.
func (i *input) reader() *raster.Reader { return cmp.Or(i.source, new(source)).Reader }

// zones returns nil unless this rank has opened an INPUT with raster.Info.Zones.
func (i *input) zones() *raster.Zones {
	if i.source == nil {
		return nil
	}
	return i.source.Info().Zones
}

// source reads rows of INPUT.
type source struct {
	*raster.Reader
	file storage.File
}

// readOptions returns the options for reading INPUT.
func (j Job) readOptions() raster.Options {
	o := j.Reading()
	o.Resources = j.Caches
	o.Scale, o.Chunks = cmp.Or(j.Measured, o.Scale), j.Chunks
	o.Memory, _ = j.decodingBytes()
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
	if head != nil && j.Input.Links == nil {
		o.Inflated = inflatedBy(f.Context, *head)
	}
	reader, err := raster.Open(f, j.Input.Name, o)
	if err != nil {
		f.Close()
		return nil, err
	}
	return &source{reader, f}, nil
}

// setSource closes the present source, and continues with s, which may be nil.
func (i *input) setSource(s *source) {
	if i.source != nil {
		i.source.Close()
	}
	i.source = s
	i.reader().Entries().Attach(&i.index)
	i.tally.setReader(i.reader())
}

// openSource opens INPUT on the head.
func (i *input) openSource() (o inputOffer, err error) {
	defer i.meter.Time(meter.Read)()
	if i.source == nil {
		s, err := i.job.openSource(i.life)
		if err != nil {
			return o, err
		}
		i.setSource(s)
		// The launcher checks the original of a copy that it has downloaded.
		isCopy := i.job.Input.FD > 0 && storage.IsAddress(i.job.Input.Path)
		if err := i.job.InputID.Check(i.source.file); err != nil && !isCopy {
			return o, &raster.InputError{Name: i.job.Input.Name, Err: err}
		}
	}
	o.Info, o.Reading = i.source.Info(), i.source.Reading()
	if o.isShared() || o.Info.Zones != nil { // see fetchers
		if o.File, err = storage.Identify(i.source.file, i.world.Key); err != nil {
			return o, &raster.InputError{Name: i.job.Input.Name, Err: err}
		}
	}
	return o, nil
}

// joinSource opens INPUT if this rank can access the same files as the head, and reports whether it
// can.
func (i *input) joinSource(o inputOffer) bool {
	in := i.job.Input
	if !o.isShared() || !i.onHeadHost() && !in.With.Carried().AreHere(i.life, in.store()) {
		return false
	}
	if i.source != nil {
		return i.isInput(i.source.file)
	}
	f, ok := i.openShared(i.life)
	if !ok {
		return false // the head sends its rows
	}
	s, err := i.job.readFrom(f, nil)
	if err != nil {
		i.cutOff.Note(err)
		return false
	}
	i.setSource(s)
	return true
}

func (i *input) onHeadHost() bool { return i.world.BesideHead(i.world.Rank()) }

// openShared opens INPUT if it is the head's.
func (i *input) openShared(ctx context.Context) (f storage.File, ok bool) {
	if i.cutOff.Known() && storage.IsAddress(i.job.Input.Path) {
		return f, false
	}
	f, err := i.job.Input.open(ctx)
	if err != nil {
		i.cutOff.Note(err)
		return f, false
	}
	if ok = i.isInput(f); !ok {
		f.Close()
	}
	return f, ok
}

// isInput reports whether a file is the head's INPUT. The files to which it refers must be the head's, too.
func (i *input) isInput(f storage.File) bool {
	id, err := storage.Identify(f, i.world.Key)
	i.cutOff.Note(err)
	in := i.job.Input
	same := err == nil && id.Same(i.id) && (id.Tag != "" || id.ModTime == i.id.ModTime)
	return same && (in.Links == nil || i.onHeadHost() || in.Links.IsHere(i.life, in.store()))
}
