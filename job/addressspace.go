package job

import (
	"cmp"

	"halorun/internal/machine"
	"halorun/internal/platform"
)

// lacksAddressSpace reports whether ranks may reach the limit of 'ulimit -v' before this machine
// runs out of memory. The job must then plan with a memory limit. Half of the address space stays
// free if possible, because the heap does not reuse all addresses.
func (s *inspector) lacksAddressSpace() bool {
	if !machine.HasAddressLimit() || !s.AllLocal() {
		return false
	}
	all, _ := platform.SharedMemory()
	return machine.AddressBudget() < 2*all && (s.Memory == 0 || s.Memory > machine.AddressBudget()/2)
}

// memoryWithinAddressSpace returns the memory of each of n ranks if lacksAddressSpace.
func (s *inspector) memoryWithinAddressSpace(img *image, n int) int64 {
	_, available := platform.SharedMemory()
	usual := cmp.Or(s.Memory, available/2/int64(n))
	least := img.job.MinMemory(img.Image, n)
	if s.Memory > 0 {
		least = min(least, s.Memory) // FitMemory refuses the job if that is too little
	}
	return max(least, min(usual, machine.AddressBudget()/2))
}
