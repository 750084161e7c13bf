package ranks

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/kernels"
)

// sink writes rows of OUTPUT.
type sink struct {
	raster.Writer
	all raster.Writer // writes all bytes of rows
	// On the head, shared writes rows of ranks that write themselves, but only the bytes in shared
	// blocks.
	shared   raster.Writer
	file     storage.Writer
	sync     func() error // syncs this rank's writes
	streamed int64        // bytes of an OUTPUT in blocks that a stream has got
	order    *order       // for an OUTPUT that is written from top to bottom
}

// OutputError means that OUTPUT could not be written.
type OutputError struct {
	Name string
	Err  error
}

func (e *OutputError) Error() string {
	// Omit the path in err, which is that of a temporary file.
	var path *fs.PathError
	if errors.As(e.Err, &path) && path.Op == "write" {
		return fmt.Sprintf("write %s: %v", e.Name, path.Err)
	}
	var link *os.LinkError
	if errors.As(e.Err, &link) {
		return fmt.Sprintf("write %s: cannot %s the temporary file: %v", e.Name, link.Op, link.Err)
	}
	if path != nil && path.Op == "mkdir" {
		return fmt.Sprintf("write %s: cannot create the folder: %v", e.Name, path.Err)
	}
	if path != nil {
		return fmt.Sprintf("write %s: cannot %s the file: %v", e.Name, path.Op, path.Err)
	}
	return fmt.Sprintf("write %s: %s", e.Name, strings.TrimPrefix(fmt.Sprint(e.Err), e.Name+": ")) // stores name the object, too
}
func (e *OutputError) Unwrap() error { return e.Err }

func (r *Rank) openSink() (*sink, error) {
	j, ctx, o := r.job, r.life, r.picture.Output
	f, err := j.Output.write(ctx)
	if err != nil {
		return nil, &OutputError{j.Output.Name, err}
	}
	w := raster.NewWriter(ctx, f, o, j.Output.FD > 0)
	in := &order{early: make(map[int]kernels.Rows), shelf: r.shelf}
	return &sink{Writer: w, all: w, file: f, order: in, sync: func() error { return f.Sync(ctx) }}, nil
}

// openOutput opens OUTPUT on the head if necessary, and begins writing it.
func (r *Rank) openOutput(key []byte, done rowSet) (o outputOffer, err error) {
	defer r.meter.time(write)()
	r.writes = false
	if r.complete || r.uploader != nil {
		return o, nil
	}
	fresh := r.sink == nil
	if fresh {
		if r.sink, err = r.openSink(); err != nil {
			return o, err
		}
	}
	s := r.sink
	if !s.Direct() {
		if fresh && r.job.Output.FD == 0 {
			err = s.file.Reset(r.life) // a lost rank may have written to it
		}
		if fresh && err == nil {
			err = s.Begin()
		}
		return o, r.outputError(err)
	}
	if file, ok := s.file.(*local.File); ok && fresh && r.job.Caller.Workers != nil {
		size, _ := r.picture.Output.Size() // the launcher did not know it before the trial call
		if err := file.Reserve(size); err != nil {
			return o, r.outputError(err)
		}
	}
	if err := s.all.Begin(); err != nil {
		return o, r.outputError(err)
	}
	row, at := 0, int64(-1)
	if free, ok := r.markRow(done); ok && r.hasRemoteMembers() {
		header, rowBytes := r.picture.Output.Layout()
		row, at = free, header+int64(free)*rowBytes
	}
	o, err = r.offerOutput(key, at)
	o.MarkRow, r.writes = row, true
	return o, err
}

// offerOutput describes OUTPUT to the other members. It first marks the file at an offset, unless that is
// negative.
func (r *Rank) offerOutput(key []byte, mark int64) (o outputOffer, err error) {
	if r.job.Output.inStore() { // all have the same draft
		o.File = new(storage.Identity)
		return o, nil
	}
	if mark >= 0 {
		if o.Mark, err = r.markOutput(mark); err != nil {
			return o, r.outputError(err)
		}
	}
	f, err := r.markedFile().open(r.life)
	if err != nil {
		return o, r.outputError(err)
	}
	defer f.Close()
	id, err := storage.Identify(f, key)
	o.File = &id
	return o, r.outputError(err)
}

// markedFile returns the file by which members recognise OUTPUT.
func (r *Rank) markedFile() File {
	f := r.job.Output
	if raster.Named(r.job.Format).Folder {
		f.Path += "/" + storage.MarkFile
	}
	return f
}

func (r *Rank) markOutput(at int64) (storage.Mark, error) {
	w, err := r.markedFile().write(r.life) // the writer of a folder would sync all files
	if err != nil {
		return storage.Mark{}, err
	}
	defer w.Close()
	return storage.NewMark(r.life, w, at)
}

// markRow returns the first row at which there is room for a mark, because these rows are still to
// be written.
func (r *Rank) markRow(done rowSet) (row int, ok bool) {
	_, rowBytes := r.picture.Output.Layout()
	for _, gap := range (rowSet{{Hi: r.picture.Output.Height}}).without(done) {
		if int64(gap.Len())*rowBytes >= storage.MarkBytes {
			return gap.Lo, true
		}
	}
	return 0, false
}

// joinSink opens OUTPUT if this rank can access the same file as the head, and reports whether it
// can.
func (r *Rank) joinSink(o outputOffer, key []byte) bool {
	// Tiles of a stream are dealt in turn, so no rank would have a whole part for a store.
	inStore := r.job.Output.inStore()
	if o.File == nil || inStore && !r.picture.Direct || r.sink == nil && r.cutOff.bars(r.job.Output) {
		return false
	}
	if r.sink == nil {
		s, err := r.openSink()
		if err != nil {
			r.cutOff.note(err, r.job.CutOff)
			return false // the rank sends its rows to the sink
		}
		r.sink = s
	}
	if !inStore && !r.writesTo(o, key) {
		r.sink.file.Close()
		r.sink = nil
		return false
	}
	return true
}

// writesTo reports whether this rank's sink writes to the offered file.
func (r *Rank) writesTo(o outputOffer, key []byte) bool {
	f, err := r.markedFile().open(r.life)
	if err != nil {
		return false
	}
	defer f.Close()
	id, err := storage.Identify(f, key)
	if err != nil || !id.Same(*o.File) {
		return false
	}
	if written, err := r.sink.file.Stat(r.life); err != nil || written.Device != id.Device || written.Inode != id.Inode {
		return false
	}
	if r.world.Host(r.world.Rank()) == r.world.Host(r.job.Head) {
		return true
	}
	// A program that mirrors folders may have copied the mark to another host. A shared file system
	// has the same inode numbers on all hosts, a copy does not.
	return o.Mark.IsIn(f) && id.Inode == o.File.Inode
}

// write writes rows with w, which is one of the sink's writers.
func (r *Rank) write(w raster.Writer, tile kernels.Rows, rows [][]byte) error {
	defer r.meter.time(write)()
	if err := r.probe.fault("write"); err != nil {
		return r.outputError(err)
	}
	return r.outputError(w.WriteRows(tile.Lo, rows))
}

// finish ends this rank's writing. OUTPUT is complete when all ranks have finished.
func (r *Rank) finish() error {
	r.probe.at("finish", len(r.picture.stages)-1)
	return r.closeSink()
}

func (r *Rank) closeSink() error {
	if r.sink == nil {
		return nil
	}
	defer r.meter.time(write)()
	s := r.sink
	r.sink = nil
	if r.isHead() {
		if r.pyramid != nil {
			s.Abort() // finishPyramid has written the file
		} else if err := s.Finish(); err != nil {
			s.file.Close()
			return r.outputError(err)
		}
		r.complete = !s.Direct()
	}
	err := r.durable(s)
	return r.outputError(errors.Join(err, s.file.Close()))
}

// durable syncs this rank's writes if the job requires it.
func (r *Rank) durable(s *sink) error {
	if !r.job.Fsync || r.job.Output.FD != 0 {
		return r.checkpoints.outputErr()
	}
	if err := r.checkpoints.finalOutputErr(); err != nil {
		return err
	}
	return s.sync()
}

func (r *Rank) outputError(err error) error {
	if err == nil {
		return nil
	}
	return &OutputError{r.job.Output.Name, err}
}
