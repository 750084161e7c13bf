package releases

import (
	"bytes"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/storage/cloud/cloudtest"
	"halorun/internal/testutil/testsample"
)

// state is something that a release stores, apart from the jobs in samples. The release runs leave,
// and today's program runs use.
type state struct {
	name       string
	since      int
	leave, use func(workspace)
}

// The history comes last, since other jobs change it.
var states = []state{
	{"job file", 1, leaveJobFile, useJobFile},
	{"journal", 1, leaveJournal, useJournal},
	{"index", 2, leaveIndex, useIndex},
	{"update", 2, func(w workspace) { w.must(updateLine) }, useUpdate},
	{"server", 2, leaveServer, useServer},
	{"store", 3, leaveInStore, useStore},
	{"history", 1, leaveHistory, useHistory},
}

func TestStates(t *testing.T) {
	t.Parallel()
	for _, r := range releases() {
		t.Run(string(r), func(t *testing.T) {
			t.Parallel()
			w := leftBy(t, r)
			for _, s := range slices.Backward(states) {
				if s.since <= r.number() {
					w.subtest(s.name, s.use)
				}
			}
		})
	}
}

const printJobLine = "run --print-job -n 3 --threads 2 --timeout 10m --host a:2,b:2 --compression zstd:3 --checkpoint 30 " +
	"--heartbeat-timeout 2s -x A=1 -x B=2 --memory 256MiB in/a.ppm out.tif blur:size=31 edges"

func leaveJobFile(w workspace) { w.Write("job.yaml", w.must(printJobLine)) }

func useJobFile(w workspace) {
	if got, want := w.must("run --print-job --job job.yaml"), w.must(printJobLine); !bytes.Equal(got, want) {
		w.Errorf("the file gives\n%s\nand its flags give\n%s", got, want)
	}
}

const nightlyLine = "run --resume --allow-failures 1% many/ nightly/ gray sharpen"

func leaveJournal(w workspace) {
	w.Check(os.CopyFS(w.Path("many"), os.DirFS(w.Path("in/album"))))
	w.Write("many/1.ppm", w.Read("many/1.ppm")[:99])
	if status, _, stderr := w.try(nightlyLine); status != 1 {
		w.Fatalf("status %d: %s", status, stderr)
	}
}

func useJournal(w workspace) {
	w.Write("many/1.ppm", w.Read("in/album/1.ppm"))
	if images := w.report(nightlyLine).Images; images.Done != 1 || images.Resumed != 2 {
		w.Errorf("%+v, want only the mended image done", images)
	}
}

func leaveIndex(w workspace) { w.must("index in/album/ album.index") }

func useIndex(w workspace) {
	found := decode[[]struct{ Picture string }](w, w.must("find --json --top 1 album.index in/album/2.ppm"))
	if len(found) != 1 || path.Base(found[0].Picture) != "2.ppm" {
		w.Errorf("the best match is %v", found)
	}
}

const updateLine = "run --update in/album/ small/ thumbnail:fit=40x40"

func useUpdate(w workspace) {
	if images := w.report(updateLine).Images; images.Done != 0 {
		w.Errorf("%d images were done again", images.Done)
	}
}

// serve starts a server that keeps its results permanently.
func (w workspace) serve(dir string) *harness.Server {
	s := harness.NewServer(w.T, dir, "-n", "1", "--keep", "876000h")
	s.Cmd = w.command(w.program, s.Cmd.Args[1:]...)
	s.Await()
	return s
}

const servedJob = "/v1/jobs?op=invert&format=ppm"

// awaitResult takes the answer to a submission, and returns the route of its finished image.
func awaitResult(w workspace, s *harness.Server, job []byte) (route string) {
	route = "/v1/jobs/" + decode[struct{ ID string }](w, job).ID
	harness.Eventually(w.T, "the job has finished", func() bool {
		return decode[struct{ Finished bool }](w, s.Must("GET", route, nil)).Finished
	})
	return route + "/pictures/0"
}

// leaveServer leaves a finished job, a link to its result, and a job that waits.
func leaveServer(w workspace) {
	s := w.serve(w.Path("served"))
	w.Write("finished.json", s.Must("POST", servedJob, w.Read("in/a.ppm")))
	w.Write("link.json", s.Must("POST", awaitResult(w, s, w.Read("finished.json"))+"/link", nil))

	ranks := harness.ChildrenOf(s.Cmd.Process.Pid)
	for _, pid := range ranks {
		w.Check(syscall.Kill(pid, syscall.SIGSTOP))
	}
	w.Write("waiting.json", s.Must("POST", servedJob, w.Read("in/a.ppm")))
	s.Kill()
	for _, pid := range ranks {
		_ = syscall.Kill(pid, syscall.SIGKILL) // it may have died with the server
	}
}

func useServer(w workspace) {
	s := w.serve(w.Path("served"))
	defer s.End()
	want := w.must("run in/a.ppm - --format ppm invert")
	for name, route := range map[string]string{
		"finished": awaitResult(w, s, w.Read("finished.json")),
		"waiting":  awaitResult(w, s, w.Read("waiting.json")),
		"linked":   decode[struct{ Link string }](w, w.Read("link.json")).Link,
	} {
		if !bytes.Equal(s.Must("GET", route, nil), want) {
			w.Errorf("the %s result is wrong", name)
		}
	}
}

// withStore returns a workspace that reaches a new folder in MinIO, and a job with its checkpoints
// there.
func withStore(w workspace) (workspace, *cloudtest.Store, string) {
	testsample.Need(w.T, "minio")
	store := cloudtest.S3(w.T)
	w.Env = append(store.Env(), "XDG_STATE_HOME="+w.TempDir())
	w.Check(os.MkdirAll(w.Path("remote"), 0o777))
	return w, store, strings.Replace(edgesLine, "OUT", "remote/edges.ppm", 1) + " --checkpoint-dir " + store.Address("jobs")
}

func leaveInStore(w workspace) {
	w, store, line := withStore(w)
	w.halt(line, midway)
	for _, name := range store.List("jobs/") {
		w.Write("bucket/"+name, store.Get(name))
	}
}

func useStore(w workspace) {
	w, store, line := withStore(w)
	store.PutFolder("jobs", w.Path("bucket/jobs"))
	w.mustResume(line + " --resume")
	w.mustHaveResult("remote", "edges.ppm")
}

type listedJob struct {
	Job, State, Input, Output string
	Resumable                 bool
	Ops                       []string
}

// leaveHistory leaves all jobs in the database, and one more in the spool.
func leaveHistory(w workspace) {
	w.Write("jobs.json", w.must("jobs --json --limit 0"))
	w.must("run in/a.ppm spooled.ppm invert")
	if spool, err := os.ReadDir(w.Path("state/halorun/spool")); len(spool) == 0 {
		w.Fatalf("the spool is empty (%v); record on an idle machine", err)
	}
}

func useHistory(w workspace) {
	listed := decode[[]listedJob](w, w.must("jobs --json --limit 0"))
	if !slices.ContainsFunc(listed, func(j listedJob) bool { return j.Output == "spooled.ppm" }) {
		w.Error("the job in the spool is not listed")
	}
	for _, old := range decode[[]listedJob](w, w.Read("jobs.json")) {
		if !slices.ContainsFunc(listed, func(j listedJob) bool { return reflect.DeepEqual(j, old) }) {
			w.Errorf("%+v is not listed", old)
		}
		w.must("jobs show " + old.Job)
		w.must("logs " + old.Job)
	}
}
