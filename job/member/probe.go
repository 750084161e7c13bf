package member

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"halorun/comm"
	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/pythonenv"
	"halorun/kernels"
	"halorun/launcher/client"
	"halorun/launcher/control"
)

// Facts describe a host, as a process on it sees it.
type Facts struct {
	Cores           int    `json:"cores"`
	MemoryBytes     uint64 `json:"memory_bytes"`
	MemoryAvailable uint64 `json:"memory_available_bytes"`
	Folder          string `json:"folder"` // the working folder
	DiskFreeBytes   uint64 `json:"disk_free_bytes"`
	FolderError     string `json:"folder_error"`

	// These versions are known only if the check has asked for them.
	Python string `json:"python,omitempty"`
	NumPy  string `json:"numpy,omitempty"`
}

// Probed is the report of a probe.
type Probed struct {
	Facts       Facts      `json:"facts"`
	Ways        []comm.Way `json:"ways"`
	PythonError string     `json:"python_error"`
}

// probeMain runs a probe, which checks a host and its connections.
func probeMain(ctx context.Context) error {
	self, spec, err := attach(ctx)
	if err != nil {
		return err
	}
	if spec.AskPython != "" {
		python, _ := pythonenv.Probe(self.Context(), spec.AskPython) // the zero value says that it is missing
		result, _ := json.Marshal(python.Platform)
		return self.Done(result)
	}
	config, err := spec.Network.WithTunnels(self, self.Membership)
	if err != nil {
		return err
	}
	p := Probed{Facts: findFacts()}
	p.Ways, err = comm.Probe(self.Context(), config)
	if spec.Code != nil && self.Rank < self.Ranks {
		p.findPython(self, spec.Code)
	}
	result, _ := json.Marshal(p)
	if err != nil {
		return self.Fail(control.StatusStart, notice.TextOf(err), result, causedByOtherRank(err))
	}
	return self.Done(result)
}

// findPython loads a function as a job would.
func (p *Probed) findPython(self *client.Rank, code *Code) {
	const name = "check"
	code.Calls = []kernels.UserCode{{Op: "python", Path: "<halorun>/" + name, Sum: name}}
	code.Files = map[string][]byte{name: []byte("import numpy\ndef same(block): return block\n")}
	found := (&SpareOrder{Host: self.Host, Rank: self.Rank, Code: code}).check(self.Context())
	p.Facts.Python, p.Facts.NumPy = found.Environment.Python, found.Environment.Modules["numpy"]
	p.PythonError = found.Error
}

// findFacts collects the facts about this host.
func findFacts() Facts {
	f := Facts{Cores: platform.CPUs()}
	all, available := machine.Memory()
	f.MemoryBytes, f.MemoryAvailable = uint64(all), uint64(available)
	dir, err := platform.Abs(".")
	var disk platform.Disk
	if err == nil {
		f.Folder = dir
		disk, err = platform.DiskAt(dir)
		f.DiskFreeBytes = uint64(disk.Free)
	}
	if err == nil {
		var probe *os.File
		if probe, err = os.CreateTemp(dir, ".halorun-probe-"); err == nil {
			err = errors.Join(probe.Close(), os.Remove(probe.Name()))
		}
	}
	if err != nil {
		f.FolderError = fmt.Sprintf("working folder %s: %v", filepath.Clean(dir), err)
	}
	return f
}
