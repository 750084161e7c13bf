package engine

import (
	"reflect"
	"strings"
	"testing"

	"halorun/internal/testutil/testfacts"
)

// process has the variables in text. Later ones win. The words shell and batch set those fields.
func process(text string) Process {
	env := make(map[string]string)
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		env[name] = value
	}
	_, shell := env["shell"]
	_, batch := env["batch"]
	return Process{Getenv: func(name string) string { return env[name] }, Shell: shell, Batch: batch}
}

const (
	salloc  = "SLURM_JOB_ID=7 SLURM_JOB_NODELIST=h[1-2],g07 SLURM_JOB_CPUS_PER_NODE=2(x2),1 SLURM_TASKS_PER_NODE=2(x2),1 "
	sbatch  = salloc + "SLURM_PROCID=0 SLURM_NTASKS=5 SLURMD_NODENAME=h1 "
	srun    = sbatch + "SLURM_STEP_ID=3 SLURM_STEP_NUM_TASKS=5 SLURM_STEP_TASKS_PER_NODE=2(x2),1 SLURM_PROCID=2 SLURM_NODEID=1 SLURMD_NODENAME=h2 "
	openMPI = "OMPI_COMM_WORLD_RANK=1 OMPI_COMM_WORLD_SIZE=3 OMPI_COMM_WORLD_LOCAL_SIZE=2 PMIX_NAMESPACE=99 "
	mpich   = "PMI_RANK=1 PMI_SIZE=3 PMI_FD=6 MPI_LOCALNRANKS=2 "
)

func TestDetect(t *testing.T) {
	const mib = 1 << 20
	nodes := func(h1, h2, g07 int64) []Node {
		return []Node{{"h1", 2, 2, h1 * mib}, {"h2", 2, 2, h2 * mib}, {"g07", 1, 1, g07 * mib}}
	}
	slurm := func(here string, nodes []Node, task *Task) *Cluster {
		return &Cluster{Engine: Slurm, Job: "slurm-7", Here: here, Nodes: nodes, Task: task}
	}
	ofOpenMPI := Task{Index: 1, Count: 3, Local: 2, Group: "mpi-99-00000000"}
	for name, c := range map[string]struct {
		choice, env string
		want        *Cluster
	}{
		"no engine":         {Auto, "HOSTNAME=a-1", nil},
		"off":               {Off, srun, nil},
		"salloc":            {Slurm, salloc, slurm("", nodes(0, 0, 0), nil)},
		"shell of salloc":   {Auto, salloc + "SLURM_STEP_ID=4294967290", slurm("", nodes(0, 0, 0), nil)},
		"batch script":      {Auto, sbatch + "SLURM_MEM_PER_NODE=500", slurm("h1", nodes(500, 500, 500), nil)},
		"memory per CPU":    {Auto, sbatch + "SLURM_MEM_PER_CPU=100", slurm("h1", nodes(200, 200, 100), nil)},
		"submitted in step": {Auto, srun + "batch", slurm("h2", nodes(0, 0, 0), nil)},
		"srun --pty":        {Auto, srun + "SLURM_PTY_PORT=1 PMI_RANK=0 PMI_SIZE=5 shell", slurm("h2", nodes(0, 0, 0), nil)},
		"srun in --pty":     {Auto, srun + "SLURM_PTY_PORT=1", slurm("h2", nil, &Task{Index: 2, Count: 5, Local: 2, Group: "slurm-7.3.0"})},
		"srun --mpi=pmi2": {MPI, srun + "PMI_RANK=2 PMI_SIZE=5 PMI_FD=9 SLURM_MEM_PER_NODE=500",
			slurm("h2", nil, &Task{Index: 2, Count: 5, Local: 2, Group: "slurm-7.3.0", PMI: 9, Memory: 250 * mib})},
		"requeued": {Auto, srun + "SLURM_RESTART_COUNT=2 SLURM_CLUSTER_NAME=c SLURM_CPUS_PER_TASK=4 SLURM_MEM_PER_CPU=100", &Cluster{
			Engine: Slurm, Job: "slurm-c-7", Restarts: 2, Here: "h2", Threads: 4, Task: &Task{Index: 2, Count: 5, Local: 2, Group: "slurm-c-7.3.2", Memory: 400 * mib}}},
		"Open MPI":          {Auto, openMPI, &Cluster{Engine: MPI, Task: &ofOpenMPI}},
		"Open MPI in Slurm": {Slurm, srun + openMPI, &Cluster{Engine: MPI, Job: "slurm-7", Here: "h2", Task: &ofOpenMPI}},
		"Open MPI in PBS":   {PBS, "PBS_NODEFILE=/n " + openMPI, &Cluster{Engine: MPI, Task: &ofOpenMPI}},
		"MPICH":             {MPI, mpich, &Cluster{Engine: MPI, Task: &Task{Index: 1, Count: 3, Local: 2, PMI: 6}}},
		"MPICH in Slurm": {Auto, srun + mpich + "SLURM_MEM_PER_NODE=500",
			&Cluster{Engine: MPI, Job: "slurm-7", Here: "h2", Task: &Task{Index: 1, Count: 3, Local: 2, PMI: 6, Memory: 250 * mib}}},
		"Torque":           {Auto, "PBS_NODEFILE=/n OMP_NUM_THREADS=8", &Cluster{Engine: PBS, NodeFile: "/n"}},
		"PBS Professional": {PBS, "PBS_NODEFILE=/n NCPUS=4 OMP_NUM_THREADS=8", &Cluster{Engine: PBS, NodeFile: "/n", Threads: 4}},
		"Indexed Job":      {Auto, "JOB_COMPLETION_INDEX=12 HOSTNAME=a-1-12", &Cluster{Engine: Kubernetes, Task: &Task{Index: 12, Group: "a-1"}}},
		"chosen engine":    {Kubernetes, srun + "JOB_COMPLETION_INDEX=0", &Cluster{Engine: Kubernetes, Task: &Task{}}},
	} {
		if got, err := Detect(c.choice, process(c.env)); err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, c.want)
		}
	}
}

func TestErrors(t *testing.T) {
	for _, c := range []struct{ choice, env, fact string }{
		{Slurm, "PBS_NODEFILE=/n", "SLURM_JOB_ID"},
		{PBS, sbatch, "PBS_NODEFILE"},
		{MPI, srun, "PMI_RANK"},
		{Kubernetes, "", "JOB_COMPLETION_INDEX"},
		{Auto, "SLURM_JOB_ID=7", "SLURM_JOB_NODELIST"},
		{Auto, salloc + "SLURM_JOB_NODELIST=h[3-1]", "h[3-1]"},
		{Auto, salloc + "SLURM_JOB_CPUS_PER_NODE=2(x4)", "SLURM_JOB_CPUS_PER_NODE"},
		{Auto, salloc + "SLURM_TASKS_PER_NODE=2x2", "SLURM_TASKS_PER_NODE"},
		{Auto, salloc + "SLURM_MEM_PER_NODE=4G", "SLURM_MEM_PER_NODE"},
		{Auto, srun + "SLURM_PROCID=5", "SLURM_PROCID"},
		{Auto, "PMI_RANK=0", "PMI_SIZE"},
		{Auto, openMPI + "OMPI_COMM_WORLD_RANK=-1", "OMPI_COMM_WORLD_RANK"},
	} {
		if got, err := Detect(c.choice, process(c.env)); got != nil || !testfacts.States(err, c.fact) {
			t.Errorf("%s with %s: %+v, %v", c.choice, c.env, got, err)
		}
	}
}

func TestMemoryOf(t *testing.T) {
	for text, want := range map[string]int64{"=200M": 200 << 20, "=1.50G": 3 << 29, "=0": 0, "=..M": 0} {
		if got := memoryOf("MinCPUsNode=1 MinMemoryNode"+text+" MinTmpDiskNode=0", "MinMemoryNode"); got != want {
			t.Errorf("%s: %d bytes", text, got)
		}
	}
}

func TestSlots(t *testing.T) {
	for name, c := range map[string]struct{ cpus, tasks, perTask, threads, want int }{
		"a task for each CPU":     {8, 8, 0, 1, 8},
		"more threads":            {8, 8, 0, 2, 4},
		"more threads than CPUs":  {2, 2, 0, 3, 1},
		"CPUs of tasks":           {8, 2, 4, 4, 2},
		"fewer threads":           {8, 2, 4, 1, 8},
		"exclusive":               {64, 2, 0, 1, 2},
		"exclusive, with threads": {64, 2, 0, 32, 2},
	} {
		if got := (&Cluster{Threads: c.perTask}).Slots(Node{CPUs: c.cpus, Tasks: c.tasks}, c.threads); got != c.want {
			t.Errorf("%s: %d slots, want %d", name, got, c.want)
		}
	}
}

// Any variables give an error of one line, or a cluster on which a job can be placed.
func FuzzDetect(f *testing.F) {
	for _, env := range []string{salloc, srun, openMPI, mpich, salloc + "SLURM_JOB_CPUS_PER_NODE=0(x3) SLURM_TASKS_PER_NODE=0(x3)"} {
		f.Add(env)
	}
	f.Fuzz(func(t *testing.T, env string) {
		c, err := Detect(Auto, process(env))
		if err != nil && !testfacts.States(err) {
			t.Fatalf("%q", err)
		} else if c == nil {
			return
		}
		for _, n := range c.Nodes {
			if c.Slots(n, 1) < 1 || n.Memory < 0 {
				t.Errorf("%+v", n)
			}
		}
		if k := c.Task; k != nil && (k.Index < 0 || k.Count > 0 && k.Index >= k.Count || k.Memory < 0) {
			t.Errorf("%+v", k)
		}
	})
}
