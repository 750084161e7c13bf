package bench

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"halorun/internal/traffic"
)

//go:embed peers/traffic.c
var trafficSource []byte

// ErrNoOpenMPI means that Open MPI is not installed.
var ErrNoOpenMPI = errors.New("to compare with Open MPI, install it and a C compiler: apt install openmpi-bin libopenmpi-dev gcc")

// OpenMPI says where Open MPI runs its ranks.
type OpenMPI struct {
	Ranks int
	// Hostfile has lines for Open MPI. Without any, all ranks run on this machine.
	Hostfile  []string
	MapBy     string   // slot or node
	SSH       []string // the program that connects to hosts, and its arguments
	Interface string   // a name or a network; "" lets Open MPI choose
	Crowded   bool     // a host has more ranks than cores
}

// Traffic measures the plan with Open MPI over TCP. It returns the name and version of Open MPI, and
// the median of each case in microseconds.
func (m OpenMPI) Traffic(ctx context.Context, plan traffic.Plan) (name string, medians []float64, err error) {
	mpirun, mpicc := openMPIProgram("mpirun"), openMPIProgram("mpicc")
	if mpirun == "" {
		return "", nil, ErrNoOpenMPI
	}
	dir, err := os.MkdirTemp("", "halorun-bench-")
	if err != nil {
		return "", nil, err
	}
	defer os.RemoveAll(dir)
	run := func(args ...string) (string, error) {
		var out strings.Builder
		if _, err := (Command{Path: args[0], Args: args, Dir: dir, Grace: 3 * time.Second, Stdout: &out}).Run(ctx); err != nil {
			return "", fmt.Errorf("%s: %w", filepath.Base(args[0]), err)
		}
		return out.String(), nil
	}
	said, err := run(mpirun, "--version")
	if err != nil {
		return "", nil, err
	} else if !strings.Contains(said, "Open MPI") && !strings.Contains(said, "OpenRTE") {
		return "", nil, ErrNoOpenMPI
	}
	name = "Open MPI " + firstVersion(said)
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "traffic.c"), trafficSource, 0o666),
		os.WriteFile(filepath.Join(dir, "hosts"), []byte(strings.Join(m.Hostfile, "\n")+"\n"), 0o666)); err != nil {
		return "", nil, err
	}
	compile := strings.Fields("-std=gnu2x -O1 -o traffic traffic.c")
	if _, err = run(append([]string{mpicc}, compile...)...); err != nil {
		_, err = run(append(append([]string{"cc"}, compile...), "-DWITHOUT_HEADER", "-l:libmpi.so.40")...)
	}
	if ctx.Err() == nil && err != nil {
		return "", nil, fmt.Errorf("%v; %v", err, ErrNoOpenMPI)
	}
	args := append(append([]string{mpirun}, m.flags()...), fmt.Sprint(plan.Duration.Seconds()))
	for _, c := range plan.Cases {
		args = append(args, c.Test, fmt.Sprint(c.Bytes))
	}
	if said, err = run(args...); err != nil {
		return "", nil, m.explain(err)
	}
	for line := range strings.Lines(said) {
		var median float64
		if _, err := fmt.Sscanf(line, "median %f", &median); err == nil {
			medians = append(medians, median)
		}
	}
	if len(medians) != len(plan.Cases) {
		return "", nil, fmt.Errorf("mpirun printed %d of %d results", len(medians), len(plan.Cases))
	}
	return name, medians, nil
}

// explain rewrites a failure of mpirun, which prints the reason first, and then pages of advice.
func (m OpenMPI) explain(err error) error {
	exit, ok := errors.AsType[*ExitError](err)
	if !ok {
		return err
	}
	const rule = "-----"
	reason, _, _ := strings.Cut(strings.TrimLeft(exit.Output, "-\n"), rule)
	reason, _, _ = strings.Cut(reason, "\n\n")
	err = fmt.Errorf("mpirun: %v: %s", exit.ExitError, brief(strings.Join(strings.Fields(reason), " ")))
	if len(m.Hostfile) > 0 {
		return fmt.Errorf("%w; check that every host has the same Open MPI", err)
	}
	return err
}

// openMPIProgram returns the path of a program, or "". Debian adds a suffix, to install MPICH beside it.
func openMPIProgram(name string) string {
	path, err := exec.LookPath(name + ".openmpi")
	if err != nil {
		path, _ = exec.LookPath(name)
	}
	return path
}

// flags returns the flags of mpirun, and the program that it starts.
func (m OpenMPI) flags() []string {
	flags := strings.Fields("--allow-run-as-root --oversubscribe --bind-to none --mca pml ob1 --mca btl tcp,self -np " + fmt.Sprint(m.Ranks))
	if m.Crowded { // otherwise a waiting rank spins for its whole time slice
		flags = append(flags, "--mca", "mpi_yield_when_idle", "1")
	}
	if len(m.Hostfile) == 0 {
		return append(flags, "--mca", "btl_tcp_if_include", "lo", "--host", fmt.Sprint("localhost:", m.Ranks), "./traffic")
	}
	if m.Interface != "" {
		flags = append(flags, "--mca", "btl_tcp_if_include", m.Interface)
	}
	return append(flags, "--hostfile", "hosts", "--map-by", m.MapBy,
		"--mca", "plm_rsh_no_tree_spawn", "1", "--mca", "plm_rsh_agent", m.SSH[0],
		"--mca", "plm_rsh_args", strings.Join(m.SSH[1:], " ")+" -o BatchMode=yes",
		// --preload-binary of Open MPI 4.1 does not find the program on other hosts, and --preload-files drops its mode.
		"--preload-files", "traffic", "--set-cwd-to-session-dir", "sh", "-c", `chmod +x traffic && exec ./traffic "$@"`, "sh")
}
