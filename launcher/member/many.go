package member

import (
	"context"
	"encoding/json"
	"errors"

	"halorun/comm"
	"halorun/launcher"
	"halorun/ranks/folder"
)

// runMany does the work of a rank on many pictures. It continues while other ranks are lost and
// replaced; epochs matter only for large pictures.
func runMany(self *launcher.Rank, inject *injector, r *program) error {
	ended := make(chan struct{})
	var failure error
	for epoch := self.Membership; ; {
		inject.enter(epoch)
		e, err := newEpoch(self, epoch, r)
		if err == nil {
			err = errors.Join(r.many.Enter(self.Context(), self.Link(), e), epoch.Joined())
		}
		if err != nil && epoch.Context().Err() == nil {
			return err
		}
		if epoch == self.Membership {
			go func() {
				defer close(ended)
				failure = r.many.Run(self.Context(), self.Link(), *r.spec.Folder, epoch.Rank < epoch.Ranks)
			}()
		}
		select {
		case <-ended:
			result, _ := json.Marshal(r.result())
			if failure != nil {
				return epoch.Fail(status(failure), Cause(failure).Error(), result, isConsequence(failure))
			}
			if err := epoch.Done(result); err != nil && epoch.Context().Err() == nil {
				return err
			}
		case <-epoch.Latest().Done():
		}
		if epoch, err = epoch.Next(self); err != nil {
			<-ended
			return nil // all ranks have finished, or the launcher has ended the job
		}
	}
}

// newEpoch returns what large pictures need of an epoch.
func newEpoch(self *launcher.Rank, epoch *launcher.Membership, r *program) (folder.Epoch, error) {
	config, err := r.spec.Network.config(self, epoch)
	return folder.Epoch{
		Context: epoch.Context(), Number: epoch.Epoch, Member: self.Member, Rank: epoch.Rank, Host: epoch.Host, Size: epoch.Size, Ranks: epoch.Ranks, Head: epoch.Head,
		Shrink: epoch.Shrink, Key: epoch.Key, Latest: epoch.Latest(), Leaving: epoch.Leaving, Drained: func() { tellDrained(self, r) },
		Join: func(ctx context.Context) (*comm.World, error) {
			joining, cancel := context.WithCancel(ctx)
			defer cancel()
			defer context.AfterFunc(epoch.Latest(), cancel)()
			w, err := comm.Join(joining, config)
			if err != nil {
				return nil, err
			}
			// If a rank is lost, calls that wait for any rank end at once.
			context.AfterFunc(ctx, func() { w.Lose(epoch.Rank, context.Cause(ctx)) })
			self.OnPause(w.Suspend)
			return w, nil
		},
		Stuck: func(lost *comm.RankError) {
			// An error means that the agent is gone.
			_ = epoch.Stuck(lost.Rank, errors.Is(lost, comm.ErrLost), launcher.StatusRanks, lost.Error())
		},
	}, err
}
