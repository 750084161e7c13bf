package ranks

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"

	"halorun/comm"
	"halorun/internal/machine"
	"halorun/internal/platform"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/scratch"
	"halorun/internal/tilesize"
	"halorun/kernels"
	"halorun/ranks/plan"
)

// budget shares out the memory of a rank for one plan.
type budget struct {
	job     *Job
	image   *recipe.Image // all of the job
	part    *recipe.Image
	needs   compute.Memory
	plan    plan.Plan
	members int
	memory  int64 // of the process
}

func (r *Rank) budget() budget {
	return budget{&r.job, r.image, r.part.Image, r.needs, r.plan, r.world.Size(), r.memory}
}

// usableMemory returns the number of bytes that a process may use: Memory, or an equal share of half of the host's
// available memory. It is at most half of what 'ulimit -v' leaves.
func (j Job) usableMemory(w *comm.World) int64 {
	if j.Memory > 0 {
		return min(j.Memory, machine.AddressBudget()/2)
	}
	here := int64(0)
	for m := range w.Size() {
		if w.Host(m) == w.Host(w.Rank()) {
			here++
		}
	}
	_, available := machine.Memory()
	return available / 2 / here
}

// room returns the least free space on the disks of scratch files, OUTPUT and the ledger. It is 0 if
// pieces would fill memory, or give a file server scattered writes.
func (j Job) room() int64 {
	folder := scratch.Folder(j.Scratch)
	kept, recorded := diskFor(folder), diskFor(cmp.Or(j.Checkpoint.Dir, folder))
	draft := diskFor(cmp.Or(j.Output.Path, j.Output.Name))
	if kept.InMemory || recorded.InMemory || draft.Remote || !scratch.Works(scratch.In(folder)) {
		return 0
	}
	return min(kept.Free, recorded.Free, draft.Free)
}

// diskFor describes the disk of a path that may not exist yet.
func diskFor(path string) platform.Disk {
	disk, err := platform.DiskAt(path)
	if parent := filepath.Dir(path); errors.Is(err, fs.ErrNotExist) && parent != path {
		return diskFor(parent)
	}
	return disk
}

// forDecision returns the memory for a stage's decision. before is the number of bytes that the previous
// decision still uses.
func (b budget) forDecision(before int64) kernels.Room {
	bytes, stages := b.waitingBytes(), int64(0)
	for i, s := range b.part.Stages {
		if b.job.Memory > 0 {
			encodes := i == len(b.part.Stages)-1 && b.part.Output.Encoder() != nil
			left := b.job.available(b.part) - b.job.stageBytes(s, encodes, b.members, b.plan.Stages[i].TileRows)
			bytes = min(bytes, left)
		}
		if s.Global() != nil {
			stages++
		}
	}
	return b.withScratch(bytes/max(1, stages) - before)
}

// threadBudget returns the memory for each decision of a thread that computes a plane of a stack by itself.
func (b budget) threadBudget() kernels.Room {
	p, bytes := b.job.largest(b.needs), b.waitingBytes()
	for _, s := range p.Stages {
		if b.job.Memory > 0 {
			bytes = min(bytes, b.job.available(p)-b.needs.Lists-b.job.stageBytes(s, false, b.members, tilesize.Rows(s)))
		}
	}
	return b.withScratch(bytes / int64(b.plan.Threads*max(1, len(p.Stages)-1)))
}

func (b budget) withScratch(bytes int64) kernels.Room {
	share := max(0, bytes) >> min(b.job.Shrink, 30)
	return kernels.Room{Bytes: share, Scratch: func() (kernels.Scratch, error) { return scratch.New(scratch.In(b.job.Scratch)) }}
}

// heldBytes returns the memory for decoded rows of a compute.TallInput.
func (b budget) heldBytes() int64 {
	if b.job.Memory > 0 {
		decoder, _ := b.job.decodingBytes()
		return decoder
	}
	return min(b.memory, b.needs.Cache) >> min(b.job.Shrink, 8)
}

// cacheBytes returns the memory for decoded rows of INPUT.
func (b budget) cacheBytes(st kernels.Stage, plan plan.Stage) int64 {
	decoder, ahead := b.job.decodingBytes()
	switch {
	case b.part.Direct && b.job.Memory == 0 && st.Measures() && scratch.Works(scratch.In(b.job.Scratch)):
		// Partners take half of the cache, and decoders at most half of the rest. Each thread needs a decoder.
		return min(b.memory, int64(b.plan.Threads)*max(measuringCacheBytes, 4*b.part.Least))
	case b.part.Direct && b.job.Memory == 0:
		return b.chunkRowBytes(b.memory, 0)
	case b.part.Direct:
		return max(1, decoder)
	}
	// Twice the rows that the threads use at a time keeps all threads busy. More would cost time for
	// new memory.
	var wanted int64
	for _, runs := range plan.Runs {
		if len(runs) > 0 {
			tile := kernels.Rows{Hi: plan.MaxHeight(runs)}
			wanted += 2 * (int64(st.InRows(tile).Len())*int64(st.In.RowBytes()) + 2*max(rowMessageBytes, int64(st.In.RowBytes())))
		}
	}
	return max(1, min(ahead, max(leastAhead, wanted)))
}

// chunkRowBytes limits the memory for chunk rows of INPUT or OUTPUT. With user code it does not grow with the width.
// one is the size of a chunk row, if that is known.
func (b budget) chunkRowBytes(bytes, one int64) int64 {
	switch {
	case !b.image.RunsCode():
		return bytes
	case one > 2*chunkRowBytesWithCode: // most of it goes through the scratch file anyway
		return min(bytes, chunkRowBytesWithCode/4)
	}
	return min(bytes, chunkRowBytesWithCode)
}

// spillBytes returns the memory for segments that wait for their place. It is part of the garbage
// collector's reserve.
func (b budget) spillBytes() int64 { return b.waitingBytes() / 32 }

// waitingBytes returns the memory that decisions and spill buffers share; the rest of their data
// goes to a scratch file. It is capped in a job with user code, where that file costs little and a
// model may need all the memory, and for a volume, which seldom fits anyway.
func (b budget) waitingBytes() int64 {
	if b.image.RunsCode() || b.image.ZWindowBytes > 0 {
		return min(b.memory, waitingBytesWithCode)
	}
	return b.memory
}
