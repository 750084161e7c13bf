// Package engine says what the variables of Slurm, PBS, mpirun and Kubernetes mean for a process.
// Detect is a pure function; only process.go asks the kernel, Slurm or PBS.
//
// An engine gives a job its machines in one of two ways:
//
//	allocation  one process runs, and may start others on the granted nodes
//	tasks       N identical processes run, and must find each other
package engine

import (
	"fmt"
	"strconv"
	"strings"

	"halorun/internal/notice"
)

// The values of option cluster.
const (
	Auto       = "auto"
	Slurm      = "slurm"
	PBS        = "pbs"
	MPI        = "mpi"
	Kubernetes = "kubernetes"
	Off        = "off"
)

// Choices returns the values of option cluster.
func Choices() []string { return []string{Auto, Slurm, PBS, MPI, Kubernetes, Off} }

// Cluster is what an engine has granted. It has Nodes, a NodeFile or a Task.
type Cluster struct {
	Engine   string
	Nodes    []Node
	NodeFile string // lists a node once for each slot
	Task     *Task

	Here    string // the engine's name for this machine, or ""
	Threads int    // CPUs for each task; 0 if unknown

	GPUs          map[string]int // that a step must ask for, by node; see AskGPUs
	tasksHaveGPUs bool           // each task of Nodes has its share of a GPU, even where it has no CPU

	// Job stays the same when the engine starts the job again, and Restarts then rises. It is "" for
	// engines that do not count their restarts.
	Job      string
	Restarts int
}

// Task is the place of a process among identical ones.
type Task struct {
	Index int
	Count int // 0 if the engine does not say
	Local int // tasks on this node; 0 if unknown

	Group  string // the same for the tasks of one start, and only for them; "" if unknown
	PMI    int    // the descriptor of a socket for PMI-1, or 0
	Memory int64  // this task's share of the granted bytes; 0 if unknown
}

// Detect returns the cluster of a process for a value of option cluster. It returns nil for Off, and for
// Auto outside any engine.
func Detect(choice string, p Process) (*Cluster, error) {
	if choice == Off {
		return nil, nil
	}
	v := &variables{Process: p}
	// mpirun comes first, whatever the choice: the tasks that it starts in an allocation inherit
	// variables that describe the script, or mpirun's own helpers.
	for _, e := range []struct {
		name string
		read func(*variables) *Cluster
	}{{MPI, readMPI}, {Slurm, readSlurm}, {PBS, readPBS}, {Kubernetes, readKubernetes}} {
		if choice != Auto && choice != e.name && e.name != MPI {
			continue
		}
		c := e.read(v)
		if v.err != nil {
			return nil, v.err
		} else if c != nil {
			return c, nil
		}
	}
	if choice == Auto {
		return nil, nil
	}
	return nil, notice.Errorf("%s, or use option cluster=auto", outside[choice])
}

// outside says what to do if the variables of an engine are missing.
var outside = map[string]string{
	Slurm:      "SLURM_JOB_ID is not set; start this command with sbatch, salloc or srun",
	PBS:        "PBS_NODEFILE is not set; start this command with qsub",
	MPI:        "neither OMPI_COMM_WORLD_RANK nor PMI_RANK is set; start this command with mpirun",
	Kubernetes: "JOB_COMPLETION_INDEX is not set; start this command in an Indexed Job",
}

// variables reads the environment, and keeps the first error.
type variables struct {
	Process
	err error
}

func (v *variables) has(name string) bool { return v.Getenv(name) != "" }

func (v *variables) fail(name, want string) {
	if v.err == nil {
		v.err = fmt.Errorf("%s=%.100q: expected %s", name, v.Getenv(name), want)
	}
}

// number returns 0 for a variable that is not set.
func (v *variables) number(name string) int {
	n, err := strconv.ParseUint(v.Getenv(name), 10, 32)
	if err != nil && v.has(name) {
		v.fail(name, "a whole number")
		return 0
	}
	return int(n)
}

// task reads the index of a task and the number of all tasks.
func (v *variables) task(index, count string) *Task {
	t := &Task{Index: v.number(index), Count: v.number(count)}
	if t.Index >= t.Count {
		v.fail(count, fmt.Sprintf("a number above %s=%d", index, t.Index))
	}
	return t
}

// readKubernetes reads the variables of a pod in an Indexed Job.
func readKubernetes(v *variables) *Cluster {
	if !v.has("JOB_COMPLETION_INDEX") {
		return nil
	}
	t := &Task{Index: v.number("JOB_COMPLETION_INDEX")}
	// The pod's hostname is JOB-INDEX.
	if job, ok := strings.CutSuffix(v.Getenv("HOSTNAME"), fmt.Sprint("-", t.Index)); ok {
		t.Group = job
	}
	return &Cluster{Engine: Kubernetes, Task: t}
}
