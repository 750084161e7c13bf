package cluster

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/cmd/tests/kinds"
	"halorun/internal/raster"
	"halorun/internal/testutil/testsample"
)

var allCases = flag.Bool("all-cases", false, "let TestAllKinds run each kind with each fault in each place")

// A kindFault comes in the middle of the work. A job of few tiles or reads may end before that, so
// earlier moments follow until the fault has happened.
type kindFault struct {
	name     string
	run      func(j *kindJob, moment int) (happened bool)
	moments  []int
	attempts int // how often the same bytes may travel
}

var kindFaults = []kindFault{
	{"undisturbed", (*kindJob).undisturbed, []int{0}, 1},
	{"killed-rank", (*kindJob).killRank, []int{1, 0}, 2},
	{"bad-mount", (*kindJob).breakMount, []int{4, 0}, 2},
	{"resumed", (*kindJob).killAndResume, []int{2, 0}, 2},
}

// Each kind of input and of output gives the bytes of one rank, wherever its files lie and whatever
// fails, and the head's traffic stays in proportion. The sample of any seed has each pair of kind and
// place, of kind and fault, and of place and fault.
func TestAllKinds(t *testing.T) {
	t.Parallel()
	l := newKindLab(t)
	random := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	firstPlace := random.IntN(len(kindPlaces))

	outputs := random.Perm(max(len(kinds.Inputs), len(kinds.Outputs)))
	pair := func(input, output string) int {
		i := slices.IndexFunc(kinds.Inputs, func(in kinds.Input) bool { return in.Name == input })
		o := slices.IndexFunc(outputs, func(o int) bool { return kinds.Outputs[o%len(kinds.Outputs)].Name == output })
		outputs[i], outputs[o] = outputs[o], outputs[i]
		return i
	}
	video := pair("video", "mp4") // no other input has sound or several segments
	pair("map", "xyz")
	// A file for each polygon needs an input that is one file.
	stack := slices.IndexFunc(kinds.Inputs, func(in kinds.Input) bool { return in.Name == "stack" })
	if kinds.Outputs[outputs[stack]%len(kinds.Outputs)].Parts {
		other := slices.IndexFunc(outputs[:video], func(o int) bool { return !kinds.Outputs[o%len(kinds.Outputs)].Parts })
		outputs[stack], outputs[other] = outputs[other], outputs[stack]
	}

	for i, o := range outputs {
		in, out := kinds.Inputs[i%len(kinds.Inputs)], kinds.Outputs[o%len(kinds.Outputs)]
		t.Run(in.Name+"-to-"+out.Name, func(t *testing.T) {
			alone := l.newJob(t, in, out)
			alone.finish("-n", "1")
			want := alone.results()
			if len(want) == 0 {
				t.Fatal("one rank has written nothing")
			}

			if i == video || (firstPlace+i)%3 == 0 || *allCases {
				place := []string{onHead, shared}[(firstPlace+i)%2]
				t.Run(place+",replaced", func(t *testing.T) { alone.movedTo(t, place).replaceByRename(want) })
			}
			for f, fault := range kindFaults {
				for p, place := range kindPlaces {
					if p != (firstPlace+i+f)%len(kindPlaces) && !*allCases {
						continue
					}
					t.Run(place+","+fault.name, func(t *testing.T) { fault.check(t, alone, place, want) })
				}
			}
		})
	}
}

func (f kindFault) check(t *testing.T, alone *kindJob, place string, want map[string]string) {
	if alone.in.OneTile || alone.out.OneTile {
		f.moments = []int{0}
	}
	for _, moment := range f.moments {
		j := alone.movedTo(t, place)
		happened := f.run(j, moment)
		j.checkTraffic(sizeOf(want), f.attempts)
		j.checkResults(want)
		j.MustBeClean(kindHosts...)
		if happened {
			return
		}
	}
	t.Error("the fault has not happened")
}

func (j *kindJob) format() *raster.Format { return raster.Named(cmp.Or(j.out.Format, j.out.Name)) }

// isMany reports whether the job is one on many images.
func (j *kindJob) isMany() bool { return j.in.Many || j.out.Parts }

// flattens reports whether the planes of the input must become one.
func (j *kindJob) flattens() bool {
	return j.in.Flatten != "" && (!j.format().Writes.Stacks() || j.out.Ops != "")
}

// line returns the job's command line. Its blur makes ranks depend on each other's rows.
func (j *kindJob) line(flags ...string) []string {
	format := j.format()
	output := strings.TrimSuffix("OUT/a."+format.Extension(), ".")
	if j.in.Many || j.out.Loose {
		output = "OUT/all/"
	}
	parts := []string{"convert --format", format.Name, j.out.Flags, j.in.Args, output, j.in.Op, "blur:size=3", j.out.Ops}
	if j.flattens() {
		parts = append(parts, j.in.Flatten)
	}

	words := strings.Fields(strings.Join(parts, " "))
	paths := strings.NewReplacer("IN/", j.root+"/in/", "OUT/", j.root+"/out/", "DATA/", j.Shared("data")+"/")
	for i, word := range words {
		words[i] = paths.Replace(word)
	}
	return slices.Concat(words, j.flags, flags)
}

func (j *kindJob) finish(flags ...string) { j.succeed(j.line(flags...)...) }

func (j *kindJob) succeed(args ...string) harness.Ended {
	e := j.HalorunWith(j.env, "h1", args...)
	j.T.Logf("halorun %s\n%s", strings.Join(args, " "), e.Stderr)
	if e.Status != 0 {
		j.T.Fatalf("status %d", e.Status)
	}
	return e
}

func (j *kindJob) undisturbed(int) bool {
	j.finish()
	if r := j.Report(); r.Restarts != 0 {
		j.T.Errorf("ranks were lost: %v", r.Events)
	}
	return true
}

func (j *kindJob) killRank(tile int) bool {
	if j.out.Parts { // at a later tile, the same polygon may kill both ranks and be given up
		tile = 0
	}
	j.finish("--inject", fmt.Sprint("kill:at=compute,tile=", tile))
	return j.Report().Restarts > 0
}

// breakMount gives h3 a mount that fails after some reads and writes, or with 0 at any look-up. It
// has the checkpoints and the scratch files, and the job's files unless these are in S3.
func (j *kindJob) breakMount(spared int) bool {
	dir := j.root
	var flags []string
	if j.place == inS3 {
		dir = j.Shared("job")
		if j.isMany() {
			flags = []string{"--split-pixels", "1"} // only shared images have checkpoints on hosts
		}
	}
	flags = append(flags, "--checkpoint", "all", "--checkpoint-dir", dir, "--scratch-dir", dir)
	j.Run("h2", "mkdir", "-p", dir)
	j.Run("h3", "mkdir", "-p", dir)
	m := newMountOf(j.Lab, "h3", dir, j.Path("h1", dir))
	defer m.unmount()
	m.spared.Store(int32(spared))
	m.state.Store(fails)
	if spared == 0 {
		m.state.Store(dead)
	}
	j.detoured = j.place == shared || j.isMany() || j.in.Route == kinds.Copies

	j.finish(flags...)
	return m.spared.Load() < 0
}

// killAndResume kills the launcher while a rank stands still in the middle of its work.
func (j *kindJob) killAndResume(tile int) bool {
	line := j.line("--checkpoint", "all", "--inject", fmt.Sprint("stop:at=checkpoint,tile=", tile))
	if !j.isMany() {
		tile *= 4 // this stops the ranks of jobs in which only the head has checkpoints
	}
	line = append(line, "--inject", fmt.Sprint("stop:at=compute,tile=", tile))
	done := make(chan harness.Ended, 1)
	go func() { done <- j.HalorunWith(j.env, "h1", line...) }()

	stopped := func(pid int) bool { return slices.Index(harness.Stat(pid), "T") == 0 }
	harness.Within(harness.HangTime, func() bool { return len(done) > 0 || slices.ContainsFunc(j.Ranks(kindHosts...), stopped) })
	if len(done) > 0 {
		if e := <-done; e.Status != 0 {
			j.T.Fatalf("%v: %+v", line, e)
		}
		return false
	}
	j.Kill("h1", "halorun", syscall.SIGKILL)
	<-done
	j.MustBeClean(kindHosts...)

	list := j.succeed("jobs", "--json", "--state", "resumable")
	var jobs []struct{ Job string }
	if err := json.Unmarshal([]byte(list.Stdout), &jobs); err != nil || len(jobs) != 1 {
		j.T.Fatalf("want one job to resume: %v, %+v", err, list)
	}
	j.succeed(append([]string{"resume", jobs[0].Job}, j.flags...)...)
	j.T.Logf("%d tiles were restored", harness.Restored(j.Report()))
	return true
}

// replaceByRename gives the names of all inputs to other files while the ranks stand still. The job
// may fail for its input, but each result must be that of the old files.
func (j *kindJob) replaceByRename(want map[string]string) {
	done := make(chan harness.Ended, 1)
	go func() { done <- j.HalorunWith(j.env, "h1", j.line("--inject", "stop:at=compute,tile=0")...) }()
	replace := sync.OnceFunc(func() {
		j.Run("h1", "find", j.root+"/in", "-type", "f", "-exec", "sh", "-ec", `for f; do truncate -r "$f" "$0"; mv "$0" "$f"; done`, j.root+"/new", "{}", "+")
	})
	harness.Within(harness.HangTime, func() bool {
		for _, pid := range j.Ranks(kindHosts...) {
			if slices.Index(harness.Stat(pid), "T") == 0 {
				replace()
				_ = syscall.Kill(pid, syscall.SIGCONT)
			}
		}
		return len(done) > 0
	})

	e := <-done
	if e.Status == 0 {
		j.checkResults(want)
	} else if e.Status != 3 && (e.Status != 1 || !j.isMany()) {
		j.T.Errorf("%+v", e)
	}
	j.MustBeClean(kindHosts...)
}

func (j *kindJob) checkResults(want map[string]string) {
	got := j.results()
	for name, content := range want {
		if got[name] != content {
			j.T.Errorf("%s differs from that of one rank; it has %d bytes, want %d", name, len(got[name]), len(content))
		}
		delete(got, name)
	}
	for name := range got {
		j.T.Errorf("%s is left over", name)
	}
}

// checkTraffic bounds what has passed the head's cable, by the kernel's count, and its use of S3.
func (j *kindJob) checkTraffic(outputBytes, attempts int) {
	if j.out.Rereads {
		attempts++
	}
	const chatter = 300_000 // ssh, plans, reports and the source of a reader
	limit := func(payload int) int { return attempts * (payload*13/10 + chatter) }

	toSend := j.inputBytes
	switch {
	case j.in.Route == kinds.Decoded:
		toSend = kindSamples
	case j.place != onHead && !j.detoured:
		toSend = 0
	case j.in.Route == kinds.Copies || j.flattens():
		toSend *= len(kindHosts) - 1
	}
	mostSent := limit(toSend * j.readings())
	if j.isMany() && raster.Named(j.in.Name).Reads.NeedsProgram() { // each host decodes its own images
		codec, err := os.Stat(j.Exe + "-codec")
		j.check(err)
		mostSent += attempts * int(codec.Size()) * (len(kindHosts) - 1)
	}
	toReceive := outputBytes
	manyFiles := j.in.Many || j.out.Loose || j.format().Folder
	switch {
	case manyFiles && j.place != onHead && !j.detoured:
		toReceive = 0
	case j.out.Joined:
		toReceive = max(kindSamples, outputBytes)
	}

	sent, received := j.headTraffic()
	sent, received = sent-j.sentBefore, received-j.receivedBefore
	j.T.Logf("the head has sent %d bytes for %d, and received %d for %d", sent, j.inputBytes, received, outputBytes)
	if sent > mostSent {
		j.T.Errorf("the head has sent %d bytes, want at most %d", sent, mostSent)
	}
	if received > limit(toReceive) {
		j.T.Errorf("the head has received %d bytes, want at most %d", received, limit(toReceive))
	}

	r := j.Report()
	asked := r.Launcher.Stores
	if r.Head != nil {
		asked = asked.Plus(r.Head.Stores)
	}
	if int(asked.BytesRead) > limit(j.inputBytes*j.readings()) || int(asked.BytesWritten) > limit(outputBytes) {
		j.T.Errorf("the head's use of S3 is %+v, for %d bytes of input and %d of output", asked, j.inputBytes, outputBytes)
	}
}

// readings returns how often the job may read all of its input. Polygons read only their own
// parts, if the input has any.
func (j *kindJob) readings() int {
	const polygons = 3
	switch {
	case !j.out.Parts || (j.in.Route != kinds.Decoded && !j.in.Whole):
		return 1
	case j.detoured: // each polygon may be tried on each host
		return polygons * (len(kindHosts) - 1)
	}
	return polygons
}

// headTraffic returns the bytes that the head has exchanged with other hosts so far.
func (j *kindJob) headTraffic() (sent, received int) {
	_, counts, _ := strings.Cut(j.Run("h1", "cat", "/proc/net/dev"), "eth0:")
	fields := strings.Fields(counts)
	_, err := fmt.Sscan(fields[8]+" "+fields[0], &sent, &received)
	j.check(err)
	return sent, received
}
