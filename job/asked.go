package job

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/scratch"
	"halorun/job/member"
	"halorun/launcher/observe/messages"
	"halorun/ranks"
	"halorun/ranks/folder"
)

// Compute has ranks do for one image what ComputeSmall does, however large it is. Many calls may
// wait at once.
type Compute func(context.Context, Request, folder.Entry) ([]byte, error)

// askedJob deals out the images that Request.Ask asks for. The results of large ones pass through a
// temporary folder, and the job keeps nothing.
type askedJob struct {
	*batch
	asked atomic.Int64
}

// dealOut is the whole job.
func (a *askedJob) dealOut(ctx context.Context) error {
	dir, err := platform.Abs(filepath.Join(scratch.Folder(a.Scratch), folder.TempName(a.ID)))
	if err = cmp.Or(err, os.Mkdir(dir, 0o700)); err != nil {
		return &scratch.Error{Name: dir, What: "cannot create it", Err: files.WithoutPath(err)}
	}
	defer os.RemoveAll(dir)
	a.into, a.temp, a.journal = dir, dir, new(imageJournal)
	j := a.ranksJob()
	j.Returns = true
	a.dispatcher = folder.NewDispatcher(j, nil)
	defer a.dispatcher.Close()

	asking, stop := context.WithCancelCause(ctx)
	var asker sync.WaitGroup
	defer asker.Wait()
	asker.Go(func() {
		a.Ask(asking, a.computeOne)
		a.dispatcher.End()
	})

	err = a.launch(ctx, member.Spec{Folder: &j}, a.launchConfig(), func(uint32, string, *ranks.Result) {})
	if a.ranks != nil {
		err = a.release(ctx, err)
	}
	stop(err)
	return err
}

// computeOne implements Compute.
func (a *askedJob) computeOne(ctx context.Context, o Request, e folder.Entry) ([]byte, error) {
	e.Out, e.Recipe = fmt.Sprint(a.asked.Add(1), ".raw"), new(o.Simplified())
	e.Recipe.Read.MaxPixels = a.Read.MaxPixels
	r, err := a.dispatcher.Do(ctx, e)
	switch {
	case err != nil:
		<-ctx.Done() // the job fails, and not the image
		return nil, err
	case r.State == folder.Failed:
		return nil, r.Reason.Err()
	case r.Large: // as in the job of its own that it has without hosts
		for _, line := range r.Notices.In(a.Wording) {
			a.Log.Info(messages.OneLine(o.Input + ": " + line))
		}
	}
	return a.dispatcher.Take(r)
}
