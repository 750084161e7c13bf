package member

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"halorun/comm"
	"halorun/launcher/client"
	"halorun/ranks"
)

// runOne does the work of a rank on one image, epoch after epoch. It returns client.ErrReleased if
// all ranks have finished.
func runOne(self *client.Rank, inject *injector, work *rankWork) error {
	failed, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	var runner ranks.EpochRunner
	defer runner.Stop()
	job := work.spec.Job
	if self.Files == 0 {
		job = job.Elsewhere()
	}
	if self.Epoch > 1 && !self.Planned { // the process before this one may have trusted a sample of its host's files
		for _, set := range job.Input.Sets() {
			set.Fingerprints = nil
		}
	}
	for next := self.Membership; ; {
		epoch, e := next, work.epoch(self, next, fail)
		if !epoch.Planned {
			runner.Stop() // its steps do not count for this epoch
		}
		inject.enter(epoch)
		err := runner.Enter(e, job, func(ctx context.Context, world *comm.World, job ranks.Job) {
			err := work.oneImage.Run(ctx, world, e.Key, job)
			if err != nil && ctx.Err() != nil {
				err = context.Cause(ctx)
			}
			work.reportOutcome(self, epoch, e, err)
		})
		if err != nil {
			work.reportOutcome(self, epoch, e, err)
		}
		select {
		case <-epoch.Latest().Done():
		case <-failed.Done():
			return context.Cause(failed)
		}
		if next, err = epoch.Next(self); err != nil {
			return err
		}
	}
}

// errReported ends a process after it has told the launcher of its failure.
var errReported = errors.New("the launcher knows of the failure")

// reportOutcome tells the launcher how the work in an epoch has ended.
func (work *rankWork) reportOutcome(self *client.Rank, epoch *client.Membership, e ranks.Epoch, err error) {
	result, _ := json.Marshal(work.result())
	if err == nil {
		if err := epoch.Done(result); err != nil && epoch.Context().Err() == nil {
			e.Quit(err)
		}
	} else if self.Context().Err() != nil || !e.Recovers(err) {
		e.Quit(cmp.Or(sendFailure(epoch, err, result), errReported))
	}
}
