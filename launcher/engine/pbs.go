package engine

import (
	"regexp"
	"strconv"
	"strings"

	"halorun/hostfiles"
)

// readPBS reads the variables of PBS Professional, OpenPBS and Torque.
func readPBS(v *variables) *Cluster {
	if !v.has("PBS_NODEFILE") {
		return nil
	}
	c := &Cluster{Engine: PBS, NodeFile: v.Getenv("PBS_NODEFILE")}
	if v.has("NCPUS") { // only PBS Professional and OpenPBS set both
		c.Threads, _ = strconv.Atoi(v.Getenv("OMP_NUM_THREADS")) // users may have set it to a list
		c.Threads = max(0, min(c.Threads, v.number("NCPUS")))
	}
	return c
}

// fitThreads lowers c.Threads to the CPUs of a slot. PBS sets its variables to ompthreads, which by
// default is all CPUs of a chunk, however many slots share them. job is the output of 'qstat -f', or "".
// The first host is this machine, of which the job may use at most ownCPUs.
func (c *Cluster) fitThreads(hosts []hostfiles.Host, job string, chunkCPUs, ownCPUs int) {
	granted := grantedCPUs(job)
	for i, h := range hosts {
		cpus, known := granted[shortName(h.Name)]
		if !known && i == 0 && h.Slots*chunkCPUs > ownCPUs { // so chunkCPUs is not what each slot has
			cpus, known = chunkCPUs, true
		}
		if known {
			c.Threads = min(c.Threads, max(1, cpus/max(1, h.Slots)))
		}
	}
}

// grantedCPUs returns the CPUs by the short name of their host, from a line such as exec_host = a/0*16+b/1.
func grantedCPUs(job string) map[string]int {
	cpus := make(map[string]int)
	_, chunks, _ := strings.Cut(strings.ReplaceAll(job, "\n\t", ""), " exec_host = ") // qstat wraps long lines
	chunks, _, _ = strings.Cut(chunks, "\n")
	for _, chunk := range regexp.MustCompile(`([^+/]+)/[0-9]+(?:\*([0-9]+))?`).FindAllStringSubmatch(chunks, -1) {
		n, err := strconv.Atoi(chunk[2])
		if err != nil {
			n = 1
		}
		cpus[shortName(chunk[1])] += n
	}
	return cpus
}

func shortName(host string) string {
	name, _, _ := strings.Cut(host, ".")
	return name
}
