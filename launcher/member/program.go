package member

import (
	"os"
	"runtime/debug"
	"time"

	"halorun/internal/machine"
	"halorun/internal/worker"
	"halorun/ranks"
	"halorun/ranks/folder"
	"halorun/ranks/meter"
)

// program is the work of a rank: its share of one image, or of many images.
type program struct {
	spec Spec
	one  *ranks.Rank
	many *folder.Member
	code *codeUsage // nil without python and exec
}

func newProgram(began time.Time, spec Spec, probe meter.Probe) *program {
	p := &program{spec: spec}
	if spec.Code != nil {
		p.code = new(codeUsage)
	}
	if spec.Folder == nil {
		limitMemory(spec.Job.Memory)
		if (spec.Job.InChunks() || spec.Code != nil && spec.Job.Memory > 0) && os.Getenv("GOGC") == "" {
			// Rows of blocks are large and have no pointers. So collecting is cheap, and as much garbage would not be.
			debug.SetGCPercent(15)
		}
		p.one = ranks.New(began, probe)
		return p
	}
	spec.Folder.Memory = min(spec.Folder.Memory, machine.AddressBudget()/3) // codecs may take another half
	// With many images, memory must be collected before the process exceeds its share.
	limitMemory(spec.Folder.Memory + ranks.ProgramBytes)
	// Little data lives long and the limit leaves room, so the collector can run less often.
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	p.many = folder.New(began, probe)
	return p
}

// result returns what the launcher gets as this rank's result.
func (p *program) result() any {
	if p.many != nil {
		r := p.many.Result()
		p.code.addTo(&r.Usage)
		r.Stores = p.spec.Folder.Store.Remote.Counts()
		return struct {
			*folder.Result
			Pacing
		}{r, Pacing{worker.Paces()}}
	}
	r := p.one.Result()
	p.code.addTo(&r.Usage)
	r.Stores = p.spec.Job.Checkpoint.Store.Remote.Counts()
	return struct {
		*ranks.Result
		Pacing
	}{r, Pacing{worker.Paces()}}
}

// Pacing is the part of a rank's result about the calls of user code and readers.
type Pacing struct {
	Paces []worker.Pace `json:"paces,omitempty"`
}

func (p *program) save() {
	if p.many != nil {
		p.many.Save()
	} else {
		p.one.Save()
	}
}

func (p *program) Close() {
	if p.many != nil {
		p.many.Close()
	} else {
		p.one.Close()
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
