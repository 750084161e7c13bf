package ranks

import (
	"cmp"
	"context"
	"sync"

	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/storage"
	"halorun/kernels"
	"halorun/ranks/sink/upload"
)

// A compressed OUTPUT in an object store has no sink. Each member sends what it encodes, in the background and through
// all epochs (this file). The rest follows when all have finished (uploadrest.go). Package upload makes the parts.

// uploadsAtOnce is how many parts a member sends at a time. One connection to a store carries about 80 MB/s.
const uploadsAtOnce = 4

// uploads reports whether a picture's OUTPUT is written in this way.
func (j Job) uploads(p *Picture) bool {
	return j.Output.inStore() && !j.Output.Private && (p.Output.InBlocks() || p.Output.Encoder() != nil && raster.Named(j.Format).Writes.Parts)
}

// uploader is a member's part of such an OUTPUT.
type uploader struct {
	to     storage.Writer
	layout upload.Layout  // of a file
	bands  []cascade.Band // in the order of the file, if it is in blocks
	places map[cascade.Band]int

	mu      sync.Mutex
	early   *upload.Early         // nil for a folder
	noticed map[cascade.Band]bool // bands that this member has
	waiting []cascade.Band        // of a folder: those that are not being sent yet
	running int
	paused  bool
	err     error
	ended   chan struct{} // gets a value when an upload ends
}

// openUploads prepares this member's uploads, if the job has any.
func (r *Rank) openUploads() (err error) {
	if r.uploader != nil || !r.job.uploads(r.picture) {
		return nil
	}
	u := &uploader{noticed: make(map[cascade.Band]bool), places: make(map[cascade.Band]int), ended: make(chan struct{}, 1)}
	if u.to, err = r.job.Output.write(r.life); err != nil {
		return r.outputError(err)
	}
	if file, ok := u.to.(storage.PartWriter); ok {
		u.layout.Limits = file.Limits()
		if r.pyramid != nil {
			u.bands = r.pyramid.InFileOrder()
			u.layout.Pieces = len(u.bands) + 2
		} else {
			u.layout.Pieces = r.pieceOf(r.picture.Output.Height-1) + 2
		}
		for i, b := range u.bands {
			u.places[b] = i + 1
		}
		var stored []storage.Part
		if r.job.Checkpoint.Resume || r.world.Epoch() != firstEpoch {
			if stored, err = file.Parts(r.life); err != nil {
				return r.outputError(err)
			}
		}
		u.early = upload.NewEarly(u.layout, stored)
	}
	r.uploader = u
	return nil
}

// pieceOf returns the piece of the file that has a row. Piece 0 is the header.
func (r *Rank) pieceOf(row int) int { return row/r.encoder.SegmentRows() + 1 }

// uploadSegments sends what a tile on the shelf has completed. It returns the error of an earlier upload.
func (r *Rank) uploadSegments(tile kernels.Rows) error {
	u := r.uploader
	if u == nil {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, s := range r.segmentsIn(tile) {
		u.early.Add(r.pieceOf(s.Lo), int64(r.segmentSize(s.Lo)))
	}
	u.paused = false
	return r.startUploads()
}

// uploadBands is uploadSegments for new bands.
func (r *Rank) uploadBands() error {
	u := r.uploader
	if u == nil {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, k := range r.pyramid.items() {
		if k.IsFragment() || u.noticed[k.Band] {
			continue
		}
		u.noticed[k.Band] = true
		if u.early == nil {
			u.waiting = append(u.waiting, k.Band)
			continue
		}
		sizes, err := r.pyramid.Sizes(k.Band)
		if err != nil {
			return err
		}
		u.early.Add(u.places[k.Band], cascade.Sum(sizes))
	}
	u.paused = false
	return r.startUploads()
}

// startUploads sends as much as it may. uploader.mu must be held.
func (r *Rank) startUploads() error {
	u := r.uploader
	for u.err == nil && !u.paused && u.running < uploadsAtOnce {
		var send func() error
		if len(u.waiting) > 0 {
			b := u.waiting[0]
			u.waiting, send = u.waiting[1:], func() error { return r.uploadFiles(r.life, b) }
		} else if u.early == nil {
			break
		} else if part, run, ok := u.early.Next(); ok {
			send = func() error { return r.putPart(r.life, part, r.pieces(run, nil)) }
		} else {
			break
		}
		u.running++
		go func() {
			err := send()
			u.mu.Lock()
			defer u.mu.Unlock()
			u.running, u.err = u.running-1, cmp.Or(u.err, err)
			_ = r.startUploads() // the next caller gets the error
			select {
			case u.ended <- struct{}{}:
			default:
			}
		}()
	}
	return u.err
}

// wait waits until nothing is being sent. If pause is set, no upload begins until the member encodes more. u may
// be nil.
func (u *uploader) wait(ctx context.Context, pause bool) error {
	for u != nil {
		u.mu.Lock()
		running, err := u.running, u.err
		u.paused = pause
		u.mu.Unlock()
		if running == 0 || err != nil {
			return err
		}
		select {
		case <-u.ended:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// beforeUpload lets tests interfere.
func (r *Rank) beforeUpload() error {
	r.probe.at("write", len(r.picture.stages)-1)
	return r.outputError(r.probe.fault("write"))
}

func (r *Rank) putPart(ctx context.Context, p storage.Part, content storage.Content) error {
	if err := r.beforeUpload(); err != nil {
		return err
	}
	return r.outputError(r.uploader.to.(storage.PartWriter).PutPart(ctx, p, content))
}

func (r *Rank) uploadFiles(ctx context.Context, b cascade.Band) error {
	if err := r.beforeUpload(); err != nil {
		return err
	}
	return r.pyramid.Files(b, func(name string, content []byte) error {
		return r.outputError(raster.Put(ctx, r.uploader.to, name, content))
	})
}

// pieces yields a run of this member's pieces. Only the head has a frame.
func (r *Rank) pieces(run upload.Run, f *raster.Frame) storage.Content {
	u := r.uploader
	whole := func(yield func([]byte, error) bool) {
		var b []byte
		for i, more := run.From, true; i < run.To && more; i++ {
			switch {
			case i == 0:
				more = yield(f.Header, nil)
			case i == u.layout.Pieces-1:
				more = yield(f.Trailer, nil)
			case u.bands != nil:
				for page, err := range r.pyramid.Encoded(u.bands[i-1]) {
					if more = yield(page, err) && err == nil; !more {
						break
					}
				}
			default:
				y := (i - 1) * r.encoder.SegmentRows()
				var err error
				if b, err = r.shelf.Read(b[:0], y, 0); err == nil {
					b = b[:r.segmentSize(y)]
				}
				more = yield(b, err) && err == nil
			}
		}
	}
	if u.layout.Equal {
		return run.Cut(whole)
	}
	return whole
}
