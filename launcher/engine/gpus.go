package engine

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"halorun/hostfiles"
)

// MayHaveGPUs reports whether variables show a Slurm job whose steps may have to ask for GPUs.
func MayHaveGPUs(environ []string) bool {
	return slices.ContainsFunc(environ, func(v string) bool {
		name, value, _ := strings.Cut(v, "=")
		return strings.HasPrefix(name, "SLURM_") && strings.Contains(name, "GPU") || name == "SLURM_TRES_PER_TASK" && strings.Contains(value, "gpu")
	})
}

// readGPUs sets c.GPUs from the output of 'scontrol --details show job'.
func (c *Cluster) readGPUs(job string) {
	has := func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(job) }
	// A step that asks for nothing repeats the job's request. That is right for a request by node, and
	// it keeps the job's other generic resources.
	if has(`\sTresPerNode=\S*\bgpu\b`) && !has(`\sTresPer(Job|Socket|Task)=\S*\bgpu\b`) {
		return
	}
	c.GPUs = make(map[string]int)
	ofType := regexp.MustCompile(`(?:^|,)gpu(?::[^:(,]+)?(?::|\(CNT:)([0-9]+)[(),]`)
	for _, line := range regexp.MustCompile(`\sNodes=(\S+) CPU_IDs=\S* Mem=\S* GRES=(\S*)`).FindAllStringSubmatch(job, -1) {
		nodes, _ := hostfiles.ParseList(line[1]) // SLURM_JOB_NODELIST has the same names
		for _, gpus := range ofType.FindAllStringSubmatch(line[2], -1) {
			count, _ := strconv.Atoi(gpus[1])
			for _, n := range nodes {
				c.GPUs[n.Name] += count
			}
		}
	}
}

// followGPUs moves the tasks of --ntasks-per-gpu to the nodes that have their GPUs. Slurm's variables may
// spread the tasks evenly although the GPUs are not.
func (c *Cluster) followGPUs(tasksPerGPU int) {
	surplus := 0
	for _, n := range c.Nodes {
		surplus += n.Tasks - tasksPerGPU*c.GPUs[n.Name]
	}
	if surplus != 0 {
		return
	}
	for i := range c.Nodes {
		c.Nodes[i].Tasks = tasksPerGPU * c.GPUs[c.Nodes[i].Name]
	}
	c.tasksHaveGPUs = true
}
