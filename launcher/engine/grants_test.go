package engine

import (
	"fmt"
	"testing"

	"halorun/hostfiles"
)

func TestGPUs(t *testing.T) {
	const uneven = "\n     Nodes=h1 CPU_IDs=0-1 Mem=0 GRES=gpu:3(IDX:0-2)\n     Nodes=h2 CPU_IDs=0-1 Mem=0 GRES=gpu:1(IDX:0)\n"
	for _, c := range []struct {
		job         string
		tasksPerGPU int
		want        string // GPUs and slots of two nodes with 2 tasks and 2 CPUs
	}{
		{uneven + " TresPerJob=gres:gpu:4", 0, "3 1 2 2"},
		{uneven + " TresPerJob=gres/gpu:4", 1, "3 1 3 1"},
		{uneven, 2, "3 1 2 2"},
		{" Nodes=h[1-2] CPU_IDs=0-1 Mem=9 GRES=gpu:a100:2(IDX:0-1),gpu:1g.5gb:1(IDX:4),gpumem:7(IDX:0) TresPerTask=cpu=2,gres/gpu=1", 0, "3 3 2 2"},
		{" Nodes=h[1-2] CPU_IDs=0-1 Mem=0 GRES=tmp(CNT:9),gpu(CNT:2) TresPerNode=gres:tmp:9", 0, "2 2 2 2"},
		{" Nodes=h[1-2] CPU_IDs=0-1 Mem=0 GRES=gpu:2(IDX:0-1) TresPerNode=gres:gpu:2", 1, "0 0 2 2"},
		{" Nodes=h[1-2] CPU_IDs=0-1 Mem=0 GRES=gpu:2(IDX:0-1) TresPerJob=gres:gpu:4 TresPerNode=gres:gpu:2", 0, "2 2 2 2"},
		{" Nodes=h[1-2] CPU_IDs=0-1 Mem=0 GRES=\n", 0, "0 0 2 2"},
	} {
		k := &Cluster{Nodes: []Node{{Name: "h1", CPUs: 2, Tasks: 2}, {Name: "h2", CPUs: 2, Tasks: 2}}}
		k.readGPUs(c.job)
		k.followGPUs(c.tasksPerGPU)
		if got := fmt.Sprint(k.GPUs["h1"], k.GPUs["h2"], k.Slots(k.Nodes[0], 1), k.Slots(k.Nodes[1], 1)); got != c.want {
			t.Errorf("%s: %s, want %s", c.job, got, c.want)
		}
	}
}

func TestThreadsOfPBS(t *testing.T) {
	const sixteenEach = "Job Id: 7\n    exec_host = a/0*8+a/1*8+b/0*1\n\t6\n    exec_vnode = (a:ncpus=8)\n"
	for name, c := range map[string]struct {
		job                         string
		slots, ncpus, ownCPUs, want int
	}{
		"a slot for each CPU":          {"", 16, 16, 16, 1},
		"four slots share a chunk":     {"", 4, 16, 16, 4},
		"ompthreads":                   {"", 4, 4, 16, 4},
		"one slot":                     {"", 1, 16, 2, 16},
		"a part of a large node":       {sixteenEach, 16, 16, 256, 1},
		"ompthreads, as qstat says":    {sixteenEach, 4, 4, 2, 4},
		"more slots than CPUs":         {sixteenEach, 32, 16, 16, 1},
		"chunks of one CPU and others": {" exec_host = a/0*8+b/0+b/1\n", 2, 8, 64, 1},
	} {
		k := &Cluster{Threads: c.ncpus}
		k.fitThreads([]hostfiles.Host{{Name: "a.example", Slots: c.slots}, {Name: "b.example", Slots: c.slots}}, c.job, c.ncpus, c.ownCPUs)
		if k.Threads != c.want {
			t.Errorf("%s: %d threads, want %d", name, k.Threads, c.want)
		}
	}
}
