package job

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strings"
	"syscall"

	"halorun/internal/files"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/job/originals"
	"halorun/ranks"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// output is OUTPUT or the table while the job runs.
type output struct {
	ranks.File
	target storage.Target // nil for a stream
	stdout bool
	pump   *pump // set if OUTPUT is a stream
}

// openOutput prepares OUTPUT, and reserves its space if its size is known.
func (j *imageJob) openOutput(ctx context.Context) (*output, error) {
	if j.Output == "-" {
		return streamOutput(&j.img.files, "stdout", j.Stdout, true)
	}
	if err := j.makeLabelsFolder(); err != nil {
		return nil, outputError(j.Output, err)
	}

	result := resultPath(j.Request)
	if result != j.Output { // it lies within OUTPUT
		if err := j.Store.MakeFolder(j.Output, false); err != nil {
			return nil, outputError(j.Output, err)
		}
	}

	o := storage.Options{Resume: j.record.earlierDraft(), Private: j.img.inProcess, Folder: j.outputFolder(j.img.job.Input.Links)}
	if o.Folder != nil {
		o.Folder.Again = j.again || (j.record != nil && j.record.found)
	}
	o.Size, o.Most = j.img.draftSize()
	o.Type = j.img.Output.MediaType()
	o.Draft = j.requeuedDraftPath(o.Resume, strings.TrimRight(result, "/"))
	if o.Draft == "" && j.record != nil {
		draft, _ := j.Store.DraftName(strings.TrimRight(result, "/"), files.ID(j.ID)) // creating the output reports the error
		if draft = j.record.signedDraft(ctx, draft); !hasDraft(draft) {
			o.Draft = draft
		}
	}

	// A draft may ask the store only at the end. By then, the former head of a successor has given up.
	isUpload := o.Folder == nil && j.Store.IsRemote(j.Output)
	if o.Private || (isUpload && j.owner.head.Succeeds()) {
		if err := j.Store.CheckWrite(ctx, j.Output, nil); err != nil {
			return nil, cmp.Or(context.Cause(ctx), outputError(j.Output, err))
		}
	}
	target, err := j.committer.createOutput(ctx, result, o)
	if errors.Is(err, local.ErrStream) {
		// Open it here, because it may be a file of this process, such as /dev/stdout.
		f, err := files.OpenStream(ctx, j.Output, os.O_WRONLY)
		if err != nil {
			return nil, outputError(j.Output, err)
		}
		j.img.files.owned = append(j.img.files.owned, f)
		return streamOutput(&j.img.files, j.Output, f, false)
	}
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), outputError(j.Output, err))
	}
	target.pixels = pixelsOf(j.img.Output)
	return &output{Name: j.Output, Path: target.Draft(), Store: j.Store, Private: o.Private, target: target}, nil
}

func pixelsOf(o raster.Output) originals.Pixels {
	return originals.Pixels{Width: o.Width, Height: o.Height}
}

// outputFolder says how OUTPUT is stored, or returns nil if it is one file. set has the files of INPUT, and may be nil.
func (o *Request) outputFolder(set *links.Set) *storage.Folder {
	f := raster.FolderOf(o.FolderFormat())
	if f != nil {
		f.Replace, f.Inputs = o.Overwrite, folder.Inputs(o.Store, o.Input, set)
	}
	return f
}

// checkFolder returns an error if OUTPUT is a folder that may not be replaced. It spares a new job the work of
// inspecting INPUT. A resumed job may first have to undo a commit. f is the result of outputFolder.
func (s *inspector) checkFolder(ctx context.Context, f *storage.Folder) error {
	if f == nil || s.Checkpoint.Resume || s.Parent != nil && s.Store.IsMissing(ctx, s.Output) { // then its folder may be, too
		return nil
	}
	if err := s.Store.CheckWrite(ctx, resultPath(s.Request), f); err != nil {
		return outputError(s.Output, err)
	}
	return nil
}

// outputError returns the job's error if OUTPUT cannot be created. The user has to decide what becomes of a
// folder that is in the way.
func outputError(output string, err error) error {
	if kept, ok := errors.AsType[*storage.KeptError](err); ok {
		return optionErrorf("", "OUTPUT %w", kept)
	}
	return &sink.Error{Name: output, Err: err}
}

// streamOutput returns an OUTPUT that is written in order to an open file.
func streamOutput(in *inheritedFiles, name string, to *os.File, stdout bool) (*output, error) {
	p, err := newPump(to)
	if err != nil {
		return nil, &sink.Error{Name: name, Err: err}
	}
	return &output{Name: name, FD: in.add(p.out), stdout: stdout, pump: p}, nil
}

// temporary returns the files that ranks must remove if the launcher dies.
func (o *output) temporary() []string {
	if o.target == nil {
		return nil
	}
	return []string{o.Path}
}

// failure returns the stream's error if that caused err, and otherwise err.
func (o *output) failure(err error) error {
	if why := o.pump.failure(); why != nil && err != nil {
		err = &sink.Error{Name: o.Name, Err: why}
		if o.stdout && errors.Is(why, syscall.EPIPE) {
			return &Unread{err}
		}
		return err
	}
	return err
}

func (o *output) abort() {
	o.pump.close()
	if o.target != nil {
		o.target.Abort(context.Background())
	}
}

// commit moves OUTPUT into place. If durable is set, it also waits until OUTPUT is on the disk.
func (o *output) commit(ctx context.Context, durable bool) error {
	if err := o.pump.flush(ctx); err != nil {
		return o.failure(err)
	}
	if o.target == nil {
		return nil
	}
	if err := o.target.Commit(context.WithoutCancel(ctx), durable); err != nil { // the work is done
		return &sink.Error{Name: o.Name, Err: err}
	}
	return nil
}
