package engine

import (
	"cmp"
	"fmt"
	"hash/crc32"
)

// readMPI reads the variables of Open MPI's mpirun, of MPICH's, and of 'srun --mpi=pmi2'.
func readMPI(v *variables) *Cluster {
	var t *Task
	switch {
	case v.has("OMPI_COMM_WORLD_RANK"):
		t = v.task("OMPI_COMM_WORLD_RANK", "OMPI_COMM_WORLD_SIZE")
		t.Local = v.number("OMPI_COMM_WORLD_LOCAL_SIZE")
		if name := cmp.Or(v.Getenv("PMIX_NAMESPACE"), v.Getenv("OMPI_MCA_ess_base_jobid")); name != "" {
			// Before version 5, the name has only 16 random bits. mpirun's address adds more.
			t.Group = fmt.Sprintf("mpi-%s-%08x", name, crc32.ChecksumIEEE([]byte(v.Getenv("OMPI_MCA_orte_hnp_uri"))))
		}
	case !v.has("PMI_RANK"):
		return nil
	case v.has("MPI_LOCALNRANKS") || !v.has("SLURM_STEP_ID"):
		t = v.task("PMI_RANK", "PMI_SIZE")
		t.Local, t.PMI = v.number("MPI_LOCALNRANKS"), v.number("PMI_FD")
	default:
		return readSlurm(v)
	}
	c := v.slurmJob(MPI)
	c.Task, t.Memory = t, v.taskMemory(t, c.Threads)
	return c
}
