package main

import (
	"time"

	"github.com/urfave/cli/v2"

	"halorun/launcher/spot"
	"halorun/ranks/checkpoint"
)

// noticeSyncs is the interval of checkpoints on machines that may be taken away, such as Spot VMs.
// It leaves little to write when the cloud announces an interruption.
const noticeSyncs = 5 * time.Second

func parseNotice(c *cli.Context, o *runOptions) (fleetStarter, error) {
	url := c.String("notice-url")
	if url == "" {
		return nil, nil
	}
	if _, err := spot.ParseURL(url); err != nil {
		return nil, wrongFlag("notice-url", ": %v", err)
	}
	o.Launch.NoticeURL, o.InProcess = url, false
	o.recordEachTile()
	return nil, nil
}

// recordEachTile prepares a job whose machines may be taken away. Ranks do not keep the tiles that they have
// delivered, so they cannot record them after a warning.
func (o *runOptions) recordEachTile() {
	if o.Checkpoint.Mode == checkpoint.Auto {
		o.Checkpoint.Mode, o.Checkpoint.Every = checkpoint.Every, noticeSyncs
	}
}
