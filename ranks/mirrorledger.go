package ranks

import (
	"context"
	"errors"
	"strings"
	"time"

	"halorun/internal/raster/cascade"
	"halorun/ranks/checkpoint/mirror"
)

// With Checkpoint.Mirror, ranks write the same local files, and a sync uploads what is new instead of waiting for
// the disk. The head lists the store, and each file is downloaded only by the member that reads it.

// mirrorTick is how often a rank looks whether a sync is due. Otherwise a rank that has no more tiles would never
// upload its last ones.
const mirrorTick = 200 * time.Millisecond

// openMirror begins to upload the ledger, until close.
func (b *checkpoints) openMirror() {
	b.mirror = mirror.NewLedger(b.Store.Remote, b.Mirror, b.Dir, b.name+".")
	b.pacer.forStore()
	b.life, b.end = context.WithCancel(context.Background())
	if b.Mode == CheckpointAll {
		return
	}
	go func() {
		tick := time.NewTicker(mirrorTick)
		defer tick.Stop()
		for {
			select {
			case <-b.life.Done():
				return
			case <-tick.C:
			}
			if b.writer.Load() != nil {
				b.commit(b.latestOutput())
			}
		}
	}()
}

// endMirror cancels a running upload, and all later ones.
func (b *checkpoints) endMirror() {
	if b.mirror != nil {
		b.end()
	}
}

// push uploads what is new.
func (b *checkpoints) push() {
	if b.failed.Load() == nil {
		b.checkMirror(b.mirror.Push(b.life))
	}
}

func (b *checkpoints) checkMirror(err error) {
	if err != nil && b.life.Err() == nil && !errors.Is(err, context.Canceled) { // the launcher may have stopped the job
		b.stop(err)
	}
}

// listMirror returns the files in the store on the head, and nil on other members.
func (r *Rank) listMirror(ctx context.Context) mirror.Listing {
	b := r.checkpoints
	if b == nil || b.mirror == nil || !r.isHead() || b.failed.Load() != nil {
		return nil
	}
	all, err := b.mirror.List(ctx, b.Prefix)
	if ctx.Err() == nil {
		b.checkMirror(err)
	}
	return all
}

// fetchMirror downloads those of the files that this member has neither written nor read, except the given items.
// What fails to arrive is computed again.
func (r *Rank) fetchMirror(ctx context.Context, names []string, claims []claim, items map[cascade.Key]bool) {
	stored, own := claims[r.job.Head].Mirrored, claims[r.world.Rank()]
	if len(stored) == 0 {
		return
	}
	defer r.meter.time(checkpoint)()
	wanted := make(mirror.Listing)
	for _, name := range names {
		if k, ok := itemKey(name); !own.wrote(name) && (!strings.Contains(name, itemMark) || ok && !items[k]) {
			wanted[name] = stored[name]
		}
	}
	for _, name := range own.Loaded {
		delete(wanted, name)
	}
	err := r.checkpoints.mirror.Fetch(ctx, wanted)
	if ctx.Err() == nil {
		r.checkpoints.checkMirror(err)
	}
}

// RemoveMirrored removes the files whose names begin with prefix from the store, if there is one. Those that stay
// are removed at the end of the job.
func (c Checkpoint) RemoveMirrored(ctx context.Context, prefix string) {
	if c.Mirror != "" && c.Mode != CheckpointOff {
		_ = mirror.NewLedger(c.Store.Remote, c.Mirror, c.Dir, "").Remove(ctx, prefix)
	}
}
