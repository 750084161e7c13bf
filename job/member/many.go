package member

import (
	"context"
	"encoding/json"
	"errors"

	"halorun/comm"
	"halorun/launcher/client"
	"halorun/launcher/direct"
	"halorun/ranks/folder"
)

// runMany does the work of a rank on many images. It continues while other ranks are lost and
// replaced; epochs matter only for large images.
func runMany(self *client.Rank, inject *injector, work *rankWork) error {
	world, err := work.spec.Network.Config(self, self.Membership)
	if err != nil {
		return err
	}
	link := direct.ToLauncher(self.Link(), world)
	ended := make(chan struct{})
	var failure error
	replaced, quit := context.WithCancelCause(context.Background())
	defer quit(nil)
	for epoch := self.Membership; ; {
		inject.enter(epoch)
		e := folder.Epoch{Epoch: work.epoch(self, epoch, quit), Number: epoch.Epoch, Member: self.Member, Rank: epoch.Rank, Host: epoch.Host, Size: epoch.Size}
		for _, host := range epoch.Hosts {
			if host == epoch.Host {
				e.Local++
			}
		}
		join := e.Join
		e.Join = func(ctx context.Context) (*comm.World, error) {
			defer link.SparePort()()
			return join(ctx)
		}
		err := work.manyImages.Enter(self.Context(), link, e)
		if err != nil && epoch.Context().Err() == nil {
			return err
		}
		if epoch == self.Membership {
			computes := epoch.Rank < epoch.Ranks // the loop replaces epoch
			go func() {
				defer close(ended)
				failure = work.manyImages.Run(self.Context(), link, *work.spec.Folder, computes)
			}()
		}
		select {
		case <-ended:
			result, _ := json.Marshal(work.result())
			if failure != nil {
				return sendFailure(epoch, failure, result)
			}
			if err := epoch.Done(result); err != nil && epoch.Context().Err() == nil {
				return err
			}
		case <-replaced.Done():
			return context.Cause(replaced)
		case <-epoch.Latest().Done():
		}
		if epoch, err = epoch.Next(self); err != nil {
			<-ended
			if errors.Is(err, client.ErrReleased) {
				work.orphans.Remove()
			}
			return nil // all ranks have finished, or the launcher has ended the job
		}
	}
}
