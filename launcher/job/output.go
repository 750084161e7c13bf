package job

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"

	"halorun/internal/files"
	"halorun/launcher/jobs"
	"halorun/ranks"
	"halorun/ranks/raster"
)

// output is OUTPUT while the job runs.
type output struct {
	ranks.File
	pending *files.Pending // nil for stdout
	pump    *pump          // set if OUTPUT is a stream
}

// openOutput prepares OUTPUT, and reserves its space if its size is known.
func (r *run) openOutput(ctx context.Context, p *picture, record *jobRecord) (*output, error) {
	if r.Output == "-" {
		return streamOutput(&p.files, "stdout", r.Stdout, nil)
	}
	failed := func(err error) error { return &ranks.OutputError{Name: r.Output, Err: err} }
	var pending *files.Pending
	var err error
	resumed := false
	if left := record.leftover(); left != "" {
		if pending, err = files.ResumePending(r.Output, left); err == nil && isDamaged(left) {
			r.Log.Warn(fmt.Sprintf("the disk has damaged the unfinished %s; writing it again", r.Output))
			err = syscall.EIO
		}
		if err != nil {
			pending = nil // the leftover file cannot be used
			jobs.RemoveTemporary(left)
		}
		resumed = err == nil
	}
	if pending == nil {
		create := files.NewPending
		if p.alone {
			create = files.NewNameless
		}
		if pending, err = create(r.Output); err != nil {
			return nil, failed(err)
		}
	}
	out := &output{File: ranks.File{Name: r.Output, Path: pending.Path()}, pending: pending}
	if !pending.Regular() {
		// Open it here, because it may be a file of this process, such as /dev/stdout.
		f, err := files.OpenStream(ctx, pending.Path(), os.O_WRONLY)
		if err != nil {
			return nil, failed(err)
		}
		p.files.owned = append(p.files.owned, f)
		return streamOutput(&p.files, r.Output, f, pending)
	}
	if size, known := p.Output.Size(); known {
		pending.Size = size
		if err := reserve(pending.Path(), size); err != nil {
			if !resumed {
				out.abort()
			}
			return nil, failed(err)
		}
	}
	return out, nil
}

// streamOutput returns an OUTPUT that is written in order to an open file.
func streamOutput(in *inherited, name string, to *os.File, pending *files.Pending) (*output, error) {
	p, err := newPump(to)
	if err != nil {
		return nil, &ranks.OutputError{Name: name, Err: err}
	}
	return &output{File: ranks.File{Name: name, FD: in.add(p.out)}, pending: pending, pump: p}, nil
}

func reserve(path string, size int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	// The file of an earlier attempt may have been changed meanwhile.
	if st, err := f.Stat(); err == nil && st.Size() > size {
		if err := f.Truncate(size); err != nil {
			return err
		}
	}
	return files.Reserve(f, size)
}

// temporary returns the files that ranks must remove if the launcher dies.
func (o *output) temporary() []string {
	if o.pending == nil || !o.pending.Regular() {
		return nil
	}
	return []string{o.pending.Path()}
}

// failure returns the stream's error if that caused err, and otherwise err.
func (o *output) failure(err error) error {
	if why := o.pump.failure(); why != nil && err != nil {
		err = &ranks.OutputError{Name: o.Name, Err: why}
		if o.pending == nil && errors.Is(why, syscall.EPIPE) {
			return &Unread{err}
		}
		return err
	}
	return err
}

func (o *output) abort() {
	o.pump.close()
	if o.pending != nil {
		o.pending.Abort()
	}
}

// commit moves OUTPUT into place. If durable is set, it also waits until OUTPUT is on the disk.
func (o *output) commit(ctx context.Context, durable bool) error {
	if err := o.pump.flush(ctx); err != nil {
		return o.failure(err)
	}
	if o.pending == nil || !o.pending.Regular() {
		return nil
	}
	err := o.pending.Commit()
	if err == nil && durable {
		err = o.pending.Sync()
	}
	if err != nil {
		return &ranks.OutputError{Name: o.Name, Err: err}
	}
	return nil
}

// isDamaged reports whether a sample of a file cannot be read. A disk that loses writes may lose the list
// of a file's blocks, too.
func isDamaged(path string) bool {
	f, err := os.Open(path)
	if err == nil {
		defer f.Close()
		_, err = raster.Identify(f, nil)
	}
	return errors.Is(err, syscall.EIO)
}
