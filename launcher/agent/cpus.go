package agent

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// maxCPUs is how many CPUs a unix.CPUSet holds.
const maxCPUs = 1024

// cores returns the CPUs that this process may use, grouped by core.
func cores() [][]int {
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		return nil
	}
	var all [][]int
	index := make(map[string]int) // index in all, by the core's list of CPUs
	for c := range maxCPUs {
		if !allowed.IsSet(c) {
			continue
		}
		key := fmt.Sprint(c)
		if siblings, err := os.ReadFile(fmt.Sprintf("/sys/devices/system/cpu/cpu%d/topology/thread_siblings_list", c)); err == nil {
			key = strings.TrimSpace(string(siblings))
		}
		i, ok := index[key]
		if !ok {
			i = len(all)
			index[key] = i
			all = append(all, nil)
		}
		all[i] = append(all[i], c)
	}
	return all
}

// assignCores assigns cores to n ranks with the given number of threads each. Ranks share cores
// only if there are too few.
func assignCores(cores [][]int, n, threads int) [][]int {
	cpus := make([][]int, n)
	if len(cores) == 0 {
		return cpus
	}
	for i := range cpus {
		for t := range min(threads, len(cores)) {
			cpus[i] = append(cpus[i], cores[(i*threads+t)%len(cores)]...)
		}
		slices.Sort(cpus[i])
	}
	return cpus
}
