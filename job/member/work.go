package member

import (
	"os"
	"runtime/debug"
	"time"

	"halorun/internal/machine"
	"halorun/internal/worker"
	"halorun/launcher/jobs"
	"halorun/ranks"
	"halorun/ranks/folder"
	"halorun/ranks/meter"
)

// rankWork is the work of a rank: its share of one image, or of many images.
type rankWork struct {
	spec       Spec
	oneImage   *ranks.Rank
	manyImages *folder.Member
	code       *codeUsage // nil without python and exec
	orphans    jobs.Orphans
}

func newRankWork(began time.Time, spec Spec, probe meter.Probe) *rankWork {
	work := &rankWork{spec: spec}
	if spec.Code != nil {
		work.code = new(codeUsage)
	}
	if spec.Folder == nil {
		limitMemory(spec.Job.Memory)
		if spec.Job.InChunks() || spec.Job.Measures() || (spec.Code != nil && spec.Job.Memory > 0) {
			machine.CollectOften() // its heap is rows of blocks
		}
		work.oneImage = ranks.New(began, probe)
		return work
	}
	spec.Folder.ImageMemory = min(spec.Folder.ImageMemory, machine.AddressBudget()/3) // codecs may take another half
	// With many images, memory must be collected before the process exceeds its share.
	limitMemory(spec.Folder.ImageMemory + ranks.ProgramBytes)
	// Little data lives long and the limit leaves room, so the collector can run less often.
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	work.manyImages = folder.New(began, probe)
	return work
}

// result returns what the launcher gets as this rank's result.
func (work *rankWork) result() (r *ranks.Result) {
	if work.manyImages != nil {
		r = work.manyImages.Result()
	} else {
		r = work.oneImage.Result()
	}
	r.Orphans, r.Paces = len(work.orphans) > 0, worker.Paces()
	work.code.addTo(&r.Usage)
	r.Stores = work.spec.store().Remote.Counts()
	return r
}

func (work *rankWork) save() {
	if work.manyImages != nil {
		work.manyImages.Save()
	} else {
		work.oneImage.Save()
	}
}

func (work *rankWork) Close() {
	if work.manyImages != nil {
		work.manyImages.Close()
	} else {
		work.oneImage.Close()
	}
}

// limitMemory sets the garbage collector's memory limit for this process; 0 means none but 'ulimit -v'.
func limitMemory(bytes int64) {
	if bytes == 0 && machine.HasAddressLimit() {
		bytes = machine.AddressBudget() / 2
	}
	if bytes > 0 {
		// The collector does not count the program's code, which is about half of ProgramBytes.
		debug.SetMemoryLimit(max(bytes-ranks.ProgramBytes/2, ranks.ProgramBytes/2))
	}
}
