//go:build services

package engines

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/cmd/tests/harness"
	"halorun/job"
	"halorun/launcher/roster"
	"halorun/launcher/testcluster"
)

// engineLab is a cluster on which a user types commands on h1, in the shared folder. That folder has
// in.tif, and is in PATH.
type engineLab struct {
	*harness.Lab
	slurm *testcluster.Slurm // nil without Slurm
	hosts []string
	want  []byte // the OUTPUT of one rank
	tiles int64  // that one rank computes
}

// Sizes of in.tif. With slowly, the tall image takes three ranks 40 s, so tests can act on a
// running job. Without slowly, it takes a moment.
const (
	shortImage = 480
	tallImage  = 12000
	slowly     = "--inject slow:at=compute"
)

// sharedState gives tasks a state folder that all see, as a home on a network file system does.
const sharedState = "XDG_STATE_HOME=$PWD/state "

// engineRun returns the command that the engines start. A compressed OUTPUT would have only a few tiles.
func engineRun(flags ...string) string {
	return "halorun run --cluster auto --compression none --tile-rows 4 --report r.json " + strings.Join(flags, " ") + " in.tif out.tif blur edges"
}

func newEngineLab(t testing.TB, hosts, height int) *engineLab {
	t.Helper()
	l := &engineLab{Lab: harness.NewLab(t, hosts)}
	for i := range hosts {
		l.hosts = append(l.hosts, fmt.Sprintf("h%d", i+1))
	}
	l.Write(l.Shared("in.ppm"), harness.Image(64, height, 3), 0o644)
	l.Must("h1", "run", "-n", "1", "--compression", "none", l.Shared("in.ppm"), l.Shared("in.tif"), "invert")
	l.Must("h1", "run", "-n", "1", "--compression", "none", "--tile-rows", "4", "--report", l.Shared("r.json"), l.Shared("in.tif"), l.Shared("want.tif"), "blur", "edges")
	l.want, l.tiles = l.Read("h1", l.Shared("want.tif")), l.Report().Ranks[0].Tiles
	return l
}

// newSlurmLab returns a Slurm without ssh, whose nodes are h2, h3 and so on.
func newSlurmLab(t testing.TB, nodes, height int) *engineLab {
	t.Helper()
	l := newEngineLab(t, 1+nodes, height)
	l.StopSSHD()
	l.slurm = l.StartSlurm()
	return l
}

// at returns the same cluster for a subtest.
func (l *engineLab) at(t *testing.T) *engineLab {
	sub := *l
	sub.Lab = l.Lab.At(t)
	return &sub
}

// engineJob is a command line that a user has typed.
type engineJob struct {
	*engineLab
	line   string
	cmd    *exec.Cmd
	exited chan struct{}
	batch  string // Slurm's ID, if the command is sbatch
	log    string // the file with the job's stdout and stderr
}

// enter starts a command line. If it calls sbatch, the job is the batch job.
func (l *engineLab) enter(line string) *engineJob {
	l.T.Helper()
	for _, name := range []string{"out.tif", "r.json"} {
		_ = os.Remove(l.Shared(name)) // of an earlier job
	}
	log, err := os.CreateTemp(l.Dir, "*.out")
	if err != nil {
		l.T.Fatal(err)
	}
	defer log.Close()
	j := &engineJob{engineLab: l, line: line, log: log.Name(), exited: make(chan struct{})}
	j.cmd = l.Command("h1", "sh", "-c", "cd "+l.Dir+" && PATH=$PWD:$PATH && "+line)
	j.cmd.Env = append(j.cmd.Env, harness.Unhurried, "OMPI_ALLOW_RUN_AS_ROOT=1", "OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1")
	j.cmd.Stdout, j.cmd.Stderr = log, log
	if err := j.cmd.Start(); err != nil {
		l.T.Fatal(err)
	}
	go func() {
		_ = j.cmd.Wait() // its state has the status
		close(j.exited)
	}()
	l.T.Cleanup(j.tidy)
	if strings.Contains(line, "sbatch ") {
		if j.wait() != 0 {
			l.T.Fatal("sbatch failed")
		}
		words := strings.Fields(j.output())
		j.batch = words[len(words)-1]
		j.log = l.Shared("slurm-" + j.batch + ".out")
	}
	return j
}

// tidy shows the output of a failed test's job, and frees the nodes for the next subtest.
func (j *engineJob) tidy() {
	if !j.T.Failed() {
		return
	}
	j.T.Logf("$ %s\n%s", j.line, j.output())
	if j.slurm != nil {
		_ = j.Command("h1", "scancel", "--user=root").Run() // the test has already failed
	}
}

func (j *engineJob) output() string {
	text, _ := os.ReadFile(j.log) // missing until a batch job starts
	return string(text)
}

// linesWith returns the number of lines of output that have a fact.
func (j *engineJob) linesWith(fact string) (n int) {
	for line := range strings.Lines(j.output()) {
		if strings.Contains(line, fact) {
			n++
		}
	}
	return n
}

// await waits for a condition that may take several decisions of the engine.
func (j *engineJob) await(what string, holds func() bool) {
	j.T.Helper()
	if !harness.Within(time.Minute, holds) {
		j.T.Fatalf("after a minute, still waiting until %s; processes: %v", what, j.Processes(j.hosts...))
	}
}

// ended reports whether the job has ended, and returns the exit status that the engine gives it.
func (j *engineJob) ended() (status int, ok bool) {
	if j.batch == "" {
		select {
		case <-j.exited:
			return j.cmd.ProcessState.ExitCode(), true
		default:
			return 0, false
		}
	}
	record := j.slurm.Ended(j.batch) // 'sbatch --wait' asks only after 2, 10 and 42 s
	code, _, _ := strings.Cut(record["ExitCode"], ":")
	if status, _ = strconv.Atoi(code); status == 0 && record["JobState"] != "COMPLETED" {
		status = -1
	}
	return status, record != nil
}

func (j *engineJob) wait() (status int) {
	j.T.Helper()
	j.await("the job ends", func() (ok bool) {
		status, ok = j.ended()
		return ok
	})
	return status
}

// awaitRunning waits for a condition that must hold before the job ends.
func (j *engineJob) awaitRunning(what string, holds func() bool) {
	j.T.Helper()
	j.await(what, func() bool {
		if status, ok := j.ended(); ok {
			j.T.Fatalf("the job ended with status %d while waiting until %s", status, what)
		}
		return holds()
	})
}

// mustSucceed requires exit status 0, the bytes of one rank and that nothing is left.
func (j *engineJob) mustSucceed() job.Report {
	j.T.Helper()
	if status := j.wait(); status != 0 {
		j.T.Fatalf("status %d", status)
	}
	if !bytes.Equal(j.Read("h1", j.Shared("out.tif")), j.want) {
		j.T.Error("the bytes differ from those of one rank")
	}
	j.MustBeClean(j.hosts...)
	if left := harness.Temporaries(j.T, j.Dir); len(left) > 0 {
		j.T.Errorf("left behind: %v", left)
	}
	return j.Report()
}

// slurmID returns the ID of the only job that Slurm runs.
func (l *engineLab) slurmID() string {
	return strings.TrimSpace(l.Run("h1", "squeue", "--noheader", "--states=running", "--format=%i"))
}

// fractionDone returns the latest progress of a job with --progress json.
func (j *engineJob) fractionDone() (fraction float64) {
	for line := range strings.Lines(j.output()) {
		var progress struct{ Fraction float64 }
		if json.Unmarshal([]byte(line), &progress) == nil {
			fraction = max(fraction, progress.Fraction)
		}
	}
	return fraction
}

// hostsOfRanks returns the host of each rank, sorted and with spaces between them.
func hostsOfRanks(r job.Report) string {
	var hosts []string
	for _, rank := range r.Ranks {
		hosts = append(hosts, rank.Host)
	}
	slices.Sort(hosts)
	return strings.Join(hosts, " ")
}

func tilesComputed(r job.Report) (tiles int64) {
	for _, rank := range r.Ranks {
		tiles += rank.Tiles
	}
	return tiles
}

// replacements returns the events in which a rank was replaced.
func replacements(r job.Report) []roster.Event {
	return slices.DeleteFunc(slices.Clone(r.Events), func(e roster.Event) bool { return e.Kind != roster.RankReplaced })
}

// engineCase is a way to start a job.
type engineCase struct {
	name  string
	line  string // %s is the command
	flags string
	hosts string // as hostsOfRanks returns them
}

func (c engineCase) with(flags ...string) string {
	return fmt.Sprintf(c.line, engineRun(append(flags, c.flags)...))
}

// checkEngine checks that the engine's processes form one job, and that the engine does not notice
// a killed rank.
func checkEngine(t *testing.T, l *engineLab, c engineCase) {
	size := len(strings.Fields(c.hosts))
	t.Run(c.name+"/undisturbed", func(t *testing.T) {
		r := l.at(t).enter(c.with()).mustSucceed()
		if r.Size != size || hostsOfRanks(r) != c.hosts || len(replacements(r)) > 0 {
			t.Errorf("%d ranks on %s, events %+v; want ranks on %s", r.Size, hostsOfRanks(r), r.Events, c.hosts)
		}
		if tilesComputed(r) != l.tiles || harness.Redone(r) != 0 {
			t.Errorf("%d tiles were computed, %d of them again; want %d", tilesComputed(r), harness.Redone(r), l.tiles)
		}
		for _, rank := range r.Ranks {
			if rank.Tiles == 0 {
				t.Errorf("rank %d computed nothing", rank.Rank)
			}
		}
	})
	t.Run(c.name+"/killed rank", func(t *testing.T) {
		r := l.at(t).enter(c.with("--inject kill:rank=1,at=compute,tile=3")).mustSucceed()
		if e := replacements(r); len(e) != 1 || e[0].Rank != 1 || hostsOfRanks(r) != c.hosts {
			t.Errorf("ranks on %s, events %+v; want rank 1 replaced on its host", hostsOfRanks(r), r.Events)
		}
	})
}

// Allocations and tasks of Slurm need no ssh. Tasks with PMI need no shared state folder either.
func TestServiceSlurm(t *testing.T) {
	t.Parallel()
	l := newSlurmLab(t, 3, shortImage)
	for _, c := range []engineCase{
		{name: "sbatch", line: "sbatch -N3 --no-kill --wrap '%s'", hosts: "h2 h3 h4"},
		{name: "sbatch on one node", line: "sbatch -N1 -n2 -w h3 --wrap '%s'", hosts: "h3 h3"},
		{name: "salloc", line: "salloc -N3 -n5 %s", hosts: "h2 h2 h3 h3 h4"},
		{name: "srun", line: sharedState + "srun -n 6 %s", hosts: "h2 h2 h3 h3 h4 h4"},
		{name: "srun with PMI", line: "srun --mpi=pmi2 -n 6 %s", hosts: "h2 h2 h3 h3 h4 h4"},
		{name: "Open MPI", line: sharedState + "sbatch -N3 -n6 --wrap 'mpirun.openmpi -n 6 %s'", hosts: "h2 h2 h3 h3 h4 h4"},
		{name: "MPICH", line: "salloc -N3 -n6 mpirun.mpich -n 6 %s", hosts: "h2 h2 h3 h3 h4 h4"},
	} {
		checkEngine(t, l, c)
	}
	t.Run("an SPMD program is one job", func(t *testing.T) {
		if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", l.Dir, "halorun/launcher/spmd/heat").CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		const heat = "heat --cluster auto --port-range 27000-27009 -size 40 -steps 30 -out out.tif"
		var want []byte
		for _, line := range []string{"%s", "sbatch -N3 --wrap '%s'", "srun -n 5 %s", "salloc -N3 mpirun.openmpi -n 3 %s"} {
			j := l.at(t).enter(sharedState + fmt.Sprintf(line, heat))
			if status := j.wait(); status != 0 || j.linesWith("largest change") != 1 {
				t.Fatalf("status %d, or several jobs", status)
			}
			got := j.Read("h1", l.Shared("out.tif"))
			if want != nil && !bytes.Equal(got, want) {
				t.Errorf("%s gives another picture", line)
			}
			want = got
		}
	})
	t.Run("only task 0 writes stdout", func(t *testing.T) {
		j := l.at(t).enter(sharedState + "srun -N3 halorun run --cluster auto --format pgm in.tif - blur edges >piped.pgm")
		j.Must("h1", "run", "-n", "1", l.Shared("in.tif"), l.Shared("want.pgm"), "blur", "edges")
		if status := j.wait(); status != 0 || !bytes.Equal(j.Read("h1", l.Shared("piped.pgm")), j.Read("h1", l.Shared("want.pgm"))) {
			t.Errorf("status %d, or other bytes", status)
		}
	})
}

// Both mpiruns start their tasks through ssh.
func TestServiceMPI(t *testing.T) {
	t.Parallel()
	l := newEngineLab(t, 3, shortImage)
	for _, c := range []engineCase{
		{name: "Open MPI", line: "mpirun.openmpi --host h1:1,h2:2,h3:1 -n 4 %s", flags: "--rendezvous " + l.Shared("meet"), hosts: "h1 h2 h2 h3"},
		{name: "MPICH", line: "mpirun.mpich -hosts h1:1,h2:2,h3:1 -n 4 %s", hosts: "h1 h2 h2 h3"},
	} {
		checkEngine(t, l, c)
	}
}

// Without --cluster, scripts behave as before, and one line names the flag where it is likely missing.
func TestServiceWithoutFlag(t *testing.T) {
	t.Parallel()
	l := newSlurmLab(t, 3, shortImage)
	for _, c := range []struct {
		name, line string
		hints      int
		outputs    []string
	}{
		{"unused nodes", "sbatch -N3 --wrap 'halorun run --compression none in.tif out.tif blur edges'", 1, []string{"out.tif"}},
		{"one node", "sbatch -N1 --wrap 'halorun run --compression none in.tif out.tif blur edges'", 0, []string{"out.tif"}},
		{"one OUTPUT", sharedState + "srun -n3 halorun run --compression none in.tif out.tif blur edges", 1, []string{"out.tif"}},
		{"different OUTPUTs", sharedState + "srun -n3 sh -c 'halorun run --compression none in.tif out$SLURM_PROCID.tif blur edges'", 0, []string{"out0.tif", "out1.tif", "out2.tif"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := l.at(t).enter(c.line)
			if status := j.wait(); status != 0 || j.linesWith("--cluster") != c.hints {
				t.Errorf("status %d, %d lines name --cluster; want 0 and %d", status, j.linesWith("--cluster"), c.hints)
			}
			for _, name := range c.outputs {
				if !bytes.Equal(j.Read("h1", l.Shared(name)), l.want) {
					t.Errorf("%s differs from the result of one rank", name)
				}
			}
		})
	}
}

// powerCut ends a host without a word to its peers.
func (l *engineLab) powerCut(host string) {
	l.Cut(host)
	l.PowerOff(host)
}

// A job survives a dead node, whether Slurm gives the node up during the job or only after it.
func TestServiceDeadNode(t *testing.T) {
	t.Parallel()
	mustHaveMoved := func(t *testing.T, r job.Report) {
		t.Helper()
		if e := replacements(r); len(e) != 1 || e[0].Host != "h4" || r.Size != 3 || strings.Contains(hostsOfRanks(r), "h4") {
			t.Errorf("%d ranks on %s, events %+v; want the rank of h4 replaced elsewhere", r.Size, hostsOfRanks(r), r.Events)
		}
	}
	for _, c := range []engineCase{
		{name: "sbatch", line: "sbatch -N3 --no-kill --wrap '%s'"},
		{name: "srun", line: sharedState + "srun -N3 --no-kill --kill-on-bad-exit=0 %s"},
	} {
		t.Run(c.name+"/Slurm notices later", func(t *testing.T) {
			t.Parallel()
			l := newSlurmLab(t, 3, shortImage)
			j := l.enter(c.with("--inject stop:rank=2,at=compute,tile=3"))
			j.awaitRunning("the rank on h4 has stopped", func() bool {
				return slices.ContainsFunc(l.Ranks("h4"), func(pid int) bool { return slices.Index(harness.Stat(pid), "T") == 0 })
			})
			l.powerCut("h4")
			j.await("the job is done", func() bool { return fileExists(l.Shared("r.json")) })
			l.MustBeClean(l.hosts...)
			l.slurm.Down("h4")
			mustHaveMoved(t, j.mustSucceed())
		})
		t.Run(c.name+"/Slurm notices at once", func(t *testing.T) {
			t.Parallel()
			l := newSlurmLab(t, 3, shortImage)
			l.Write(l.Shared("big.pgm"), harness.Image(4000, 4000, 1), 0o644)
			l.Must("h1", "run", "-n", "1", l.Shared("big.pgm"), l.Shared("want.pgm"), "invert")
			pipe := openFIFO(t, l.Shared("pipe.pgm")) // the job cannot end until the test reads it
			want := l.Read("h1", l.Shared("want.pgm"))
			got := make([]byte, len(want))
			j := l.enter(fmt.Sprintf(c.line, "halorun run --cluster auto --report r.json big.pgm pipe.pgm invert"))
			const firstRows = 10000
			if _, err := io.ReadFull(pipe, got[:firstRows]); err != nil {
				t.Fatal(err)
			}
			before := len(l.Ranks("h2", "h3"))
			l.powerCut("h4")
			l.slurm.Down("h4")
			j.awaitRunning("the rank of h4 runs elsewhere", func() bool { return len(l.Ranks("h2", "h3")) > before })
			if _, err := io.ReadFull(pipe, got[firstRows:]); err != nil {
				t.Fatal(err)
			}
			if status := j.wait(); status != 0 || !bytes.Equal(got, want) {
				t.Errorf("status %d, or other bytes", status)
			}
			l.MustBeClean(l.hosts...)
			mustHaveMoved(t, l.Report())
		})
	}
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// openFIFO creates a named pipe. Reads wait for a writer, but end after a minute.
func openFIFO(t *testing.T, path string) *os.File {
	t.Helper()
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	pipe, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { pipe.Close() })
	if err := pipe.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	return pipe
}

// A requeued job continues on another head, with the checkpoints that it records by default.
func TestServiceRequeue(t *testing.T) {
	t.Parallel()
	preempt := func(j *engineJob) {
		j.Run("h1", "scontrol", "update", "NodeName=h2", "State=DRAIN", "Reason=maintenance")
		j.Run("h1", "scontrol", "requeue", j.batch)
	}
	killHead := func(j *engineJob) {
		j.PowerOff("h2") // with a cut cable, Slurm would try to reach h2 for 20 s
		j.slurm.Down("h2")
	}
	for _, c := range []struct {
		name, starter string
		requeue       func(*engineJob)
	}{
		{"preempted", "", preempt},
		{"dead head", "", killHead},
		{"preempted tasks", sharedState + "srun ", preempt},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			l := newSlurmLab(t, 3, tallImage)
			onlyFirstTime := `$([ -n "$SLURM_RESTART_COUNT" ] || echo ` + slowly + `)`
			j := l.enter("sbatch -N2 --requeue --open-mode=append --wrap '" + c.starter + engineRun("--resume --checkpoint-dir ledger", onlyFirstTime) + "'")
			j.awaitRunning("both ranks have checkpoints", func() bool { return harness.Recorded(l.Lab, "h1", l.Shared("ledger")) >= 2 })
			if len(l.Processes("h2")["halorun"]) == 0 || len(harness.Temporaries(t, l.Dir)) != 1 {
				t.Fatalf("on h2: %v; temporary files: %v; want the head and one file", l.Processes("h2"), harness.Temporaries(t, l.Dir))
			}
			c.requeue(j)
			r := j.mustSucceed()
			if hostsOfRanks(r) != "h3 h4" || harness.Restored(r) == 0 || tilesComputed(r) >= l.tiles {
				t.Errorf("ranks on %s restored %d tiles and computed %d of %d", hostsOfRanks(r), harness.Restored(r), tilesComputed(r), l.tiles)
			}
		})
	}
}

// SIGUSR1 saves checkpoints while the job goes on, whichever of its processes Slurm signals. scancel
// then leaves no process, and a job that can be resumed.
func TestServiceSignals(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		engineCase
		scancel string // chooses the processes that get SIGUSR1
		steps   string // the nodes of the steps named halorun
	}{
		{engineCase{name: "steps", line: "sbatch -N3 --wrap '%s'"}, "", "h2 h3 h4"},
		{engineCase{name: "batch script", line: "sbatch -N3 --wrap 'exec %s'"}, "--batch", "h2 h3 h4"},
		{engineCase{name: "tasks", line: sharedState + "srun -N3 %s"}, "", "h[2-4]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			l := newSlurmLab(t, 3, tallImage)
			j := l.enter(c.with("--checkpoint 3600 --checkpoint-dir ledger --progress json", slowly))
			j.awaitRunning("the ranks work", func() bool { return harness.Recorded(l.Lab, "h1", l.Shared("ledger")) >= 3 })
			id, ranks := l.slurmID(), slices.Sorted(slices.Values(l.Ranks(l.hosts...)))
			var steps []string
			for line := range strings.Lines(l.Run("h1", "squeue", "--steps", "--noheader", "--format=%j %N")) {
				if nodes, ok := strings.CutPrefix(strings.TrimSpace(line), "halorun "); ok {
					steps = append(steps, nodes)
				}
			}
			slices.Sort(steps)
			if strings.Join(steps, " ") != c.steps {
				t.Errorf("steps named halorun on %v, want %s", steps, c.steps)
			}

			synced := watchSyncs(t, ranks)
			l.Run("h1", "sh", "-c", "scancel --signal=USR1 "+c.scancel+" "+id)
			j.awaitRunning("a line names the signal", func() bool { return j.linesWith("SIGUSR1") > 0 })
			j.awaitRunning("all ranks have synced their checkpoints", func() bool { return synced() >= 3 })
			before := j.fractionDone()
			j.awaitRunning("the job goes on", func() bool { return j.fractionDone() > before })
			if now := slices.Sorted(slices.Values(l.Ranks(l.hosts...))); !slices.Equal(now, ranks) {
				t.Errorf("the ranks were the processes %v, and are %v", ranks, now)
			}

			l.Run("h1", "scancel", id)
			l.MustBeClean(l.hosts...)
			if status := j.wait(); status == 0 || fileExists(l.Shared("out.tif")) {
				t.Errorf("after scancel: status %d, or OUTPUT exists", status)
			}
			harness.Eventually(t, "no step is left", func() bool { return !slices.ContainsFunc(l.Pids(l.hosts...), isOfStep) })
			if r := l.enter(c.with("--resume --checkpoint-dir ledger")).mustSucceed(); harness.Restored(r) == 0 {
				t.Error("nothing was restored")
			}
		})
	}
}

// watchSyncs returns a function that counts the ledger segments that some processes have synced
// since. Only system calls show this, because other readers see records before they reach the disk.
func watchSyncs(t *testing.T, pids []int) (synced func() int) {
	t.Helper()
	trace := filepath.Join(t.TempDir(), "trace")
	args := []string{"-f", "-y", "-e", "trace=fsync,fdatasync", "-o", trace}
	for _, pid := range pids {
		args = append(args, "-p", strconv.Itoa(pid))
	}
	strace := harness.Follow(t, exec.Command("strace", args...))
	for _, pid := range pids {
		strace.Await(strconv.Itoa(pid), "attached")
	}
	segment := regexp.MustCompile(`[^/]+\.seg>`)
	return func() int {
		calls, _ := os.ReadFile(trace) // strace has created it
		return len(slices.Compact(slices.Sorted(slices.Values(segment.FindAllString(string(calls), -1)))))
	}
}

// isOfStep reports whether a process starts or supervises a step of Slurm.
func isOfStep(pid int) bool {
	name, _ := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "comm")) // missing if the process has ended
	return string(name) == "srun\n" || string(name) == "slurmstepd\n"
}

// BenchmarkSrun times a tiny job on 4 nodes. For comparison, it times tasks that do nothing. It
// needs root, and the programs that 'make check' provides.
//
//	go test -tags services -run xxx -bench Srun ./cmd/tests/engines
func BenchmarkSrun(b *testing.B) {
	l := newSlurmLab(b, 4, shortImage)
	l.Write(l.Shared("tiny.pgm"), harness.Image(8, 8, 1), 0o644)
	job := " ./halorun run --cluster auto --quiet tiny.pgm out.pgm invert"
	harness.Alternate(b, 11, map[string]string{
		"true":         "srun -N4 true",
		"halorun":      sharedState + "srun -N4" + job,
		"true-pmi2":    "srun --mpi=pmi2 -N4 true",
		"halorun-pmi2": "srun --mpi=pmi2 -N4" + job,
	}, func(command string) { l.Run("h1", "sh", "-c", "cd "+l.Dir+" && "+command) })
}
