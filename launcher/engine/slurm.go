package engine

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"halorun/hostfiles"
)

// Node is a machine of a Slurm allocation.
type Node struct {
	Name   string
	CPUs   int
	Tasks  int   // that srun would start there
	Memory int64 // granted bytes; 0 if unknown
}

// Slots returns how many ranks with the given threads run on a node. As for mpirun, there is one for each
// task. If ranks have other threads than tasks have CPUs, the CPUs of the tasks are divided again.
func (c *Cluster) Slots(n Node, threads int) int {
	if c.tasksHaveGPUs {
		n.CPUs = max(n.CPUs, n.Tasks*max(1, c.Threads))
	}
	wanted := max(n.Tasks, n.Tasks*c.Threads/threads)
	return max(1, min(wanted, n.CPUs/threads))
}

// readSlurm reads the variables of sbatch, salloc and srun.
func readSlurm(v *variables) *Cluster {
	if !v.has("SLURM_JOB_ID") {
		return nil
	}
	c := v.slurmJob(Slurm)
	if !v.inStep() {
		c.Nodes = v.nodes(c.Threads)
		return c
	}
	count := "SLURM_STEP_NUM_TASKS"
	if !v.has(count) {
		count = "SLURM_NTASKS"
	}
	t := v.task("SLURM_PROCID", count)
	t.Group, t.PMI = fmt.Sprintf("%s.%d.%d", c.Job, v.number("SLURM_STEP_ID"), c.Restarts), v.number("PMI_FD")
	if local, node := v.counts("SLURM_STEP_TASKS_PER_NODE"), v.number("SLURM_NODEID"); node < len(local) {
		t.Local = local[node]
	}
	c.Task, t.Memory = t, v.taskMemory(t, c.Threads)
	return c
}

// slurmJob returns what holds for all processes of a Slurm job, if there is one.
func (v *variables) slurmJob(engine string) *Cluster {
	c := &Cluster{Engine: engine}
	if v.has("SLURM_JOB_ID") {
		c.Job = "slurm-" + strings.TrimPrefix(v.Getenv("SLURM_CLUSTER_NAME")+"-"+v.Getenv("SLURM_JOB_ID"), "-")
		c.Here, c.Threads, c.Restarts = v.Getenv("SLURMD_NODENAME"), v.number("SLURM_CPUS_PER_TASK"), v.number("SLURM_RESTART_COUNT")
	}
	return c
}

// specialSteps is the least ID of Slurm's own steps, such as the shell of salloc.
const specialSteps = 0xfffffff0

// inStep reports whether srun has started this process as a task. A batch script has SLURM_PROCID, too,
// and inherits the variables of a step in which it was submitted. The shell of 'srun --pty' is the only
// task that runs its commands, so it counts as an allocation.
func (v *variables) inStep() bool {
	step, err := strconv.ParseUint(v.Getenv("SLURM_STEP_ID"), 10, 32)
	return err == nil && step < specialSteps && !v.Batch && !(v.Shell && v.has("SLURM_PTY_PORT"))
}

// nodes returns the nodes of the allocation.
func (v *variables) nodes(cpusPerTask int) (all []Node) {
	hosts, err := hostfiles.ParseList(v.Getenv("SLURM_JOB_NODELIST"))
	if err != nil {
		v.fail("SLURM_JOB_NODELIST", "a list of nodes, such as n[1-4],gpu7")
		return nil
	}
	cpus, tasks := v.counts("SLURM_JOB_CPUS_PER_NODE"), v.counts("SLURM_TASKS_PER_NODE")
	if cpus != nil && len(cpus) != len(hosts) {
		v.fail("SLURM_JOB_CPUS_PER_NODE", fmt.Sprintf("a number for each of the %d nodes", len(hosts)))
		return nil
	}
	cpusPerTask = max(1, cpusPerTask)
	for i, h := range hosts {
		n := Node{Name: h.Name}
		if len(tasks) == len(hosts) { // in a step, it may describe only the step
			n.Tasks = tasks[i]
		}
		n.CPUs = max(1, n.Tasks) * cpusPerTask
		if cpus != nil {
			n.CPUs = cpus[i]
		}
		n.Tasks = cmp.Or(n.Tasks, n.CPUs/cpusPerTask, 1)
		n.Memory = cmp.Or(v.megabytes("SLURM_MEM_PER_NODE"), v.megabytes("SLURM_MEM_PER_CPU")*int64(n.CPUs))
		all = append(all, n)
	}
	return all
}

// taskMemory returns a task's share of the memory that Slurm has granted on its node, or 0.
func (v *variables) taskMemory(t *Task, cpusPerTask int) int64 {
	perNode := v.megabytes("SLURM_MEM_PER_NODE") / int64(cmp.Or(t.Local, t.Count, 1))
	return cmp.Or(perNode, v.megabytes("SLURM_MEM_PER_CPU")*int64(max(1, cpusPerTask)))
}

func (v *variables) megabytes(name string) int64 { return int64(v.number(name)) << 20 }

// memoryOf returns the bytes of a field in the output of 'scontrol show job', such as 200M or 1.50G, or 0.
func memoryOf(job, field string) int64 {
	m := regexp.MustCompile(`\s` + field + `=([0-9.]{1,9})([MGT])\s`).FindStringSubmatch(job)
	if m == nil {
		return 0
	}
	n, _ := strconv.ParseFloat(m[1], 64)
	return int64(n*1024) << (10 + 10*strings.Index("MGT", m[2]))
}

// repeated matches 2 and 2(x16).
const repeated = `^([0-9]{1,6})(?:\(x([0-9]{1,5})\))?$`

// counts reads a number for each node, such as 2(x2),1. It returns nil for a variable that is not set.
func (v *variables) counts(name string) (all []int) {
	if !v.has(name) {
		return nil
	}
	pattern := regexp.MustCompile(repeated)
	for item := range strings.SplitSeq(v.Getenv(name), ",") {
		m := pattern.FindStringSubmatch(item)
		if m == nil || len(all) > 1<<16 {
			v.fail(name, "a number for each node, such as 2(x2),1")
			return nil
		}
		n, _ := strconv.Atoi(m[1])
		times, _ := strconv.Atoi(cmp.Or(m[2], "1"))
		all = append(all, slices.Repeat([]int{n}, times)...)
	}
	return all
}
