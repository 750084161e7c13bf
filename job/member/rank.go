package member

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"halorun/comm"
	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/raster/codec"
	"halorun/internal/raster/links"
	"halorun/internal/recipe"
	"halorun/internal/scratch"
	"halorun/internal/secret"
	"halorun/internal/sleep"
	"halorun/internal/storage"
	"halorun/internal/worker"
	"halorun/launcher/client"
	"halorun/launcher/control"
	"halorun/launcher/jobs"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
	"halorun/ranks/meter"
	"halorun/ranks/sink"
)

// attach connects this process to its agent, and returns the job's description.
func attach(ctx context.Context) (*client.Rank, Spec, error) {
	var spec Spec
	self, err := client.Attach(ctx)
	if err == nil {
		err = json.Unmarshal(self.Spec, &spec)
	}
	return self, spec, err
}

// rankMain runs a rank process. It connects to the other ranks, does its work and reports the
// result. If a rank is lost, it continues in the next epoch.
func rankMain(ctx context.Context, began time.Time) error {
	self, spec, err := attach(ctx)
	if err != nil {
		return err
	}
	defer self.Detach()
	worker.EncoderKilled = dieWithEncoder
	machine.FitShare(threadsFor(self))
	if !spec.serves() { // idle ranks of a server must not wake up
		go reportStalls(self)
	}
	return spec.Work(ctx, self, began, meter.Probe{})
}

// threadsFor returns a rank's share of its host's cores, and a thread for the network.
func threadsFor(self *client.Rank) int {
	const ofHead = 8 // for the steps in which the other ranks wait for it
	threads := max(1, self.Threads, self.Cores()) + 1
	if self.Rank == self.Head {
		return max(threads, ofHead)
	}
	return threads
}

// dieWithEncoder ends this rank, so that the launcher replaces it. The frames that the encoder had
// taken are gone, and only a new epoch computes them again.
func dieWithEncoder() {
	fmt.Fprintln(os.Stderr, "halorun: a video's encoder was killed, so its rank ends too")
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL) // if that fails, the job reports the encoder
}

// Work does the work of a rank that has attached. The probe applies unless the job injects failures.
func (spec Spec) Work(ctx context.Context, self *client.Rank, began time.Time, probe meter.Probe) error {
	spec.connectStores(self)
	workers := spec.openWorkers(self)
	defer workers.Close()
	defer codec.Stop()
	defer worker.CloseReaders()
	code := spec.shareRetries(self, workers)
	if err := cmp.Or(spec.loadBeforeJoining(self, code), spec.checkReader(self)); err != nil {
		return sendFailure(self.Membership, err, nil)
	}
	if code != nil {
		go code.serve(self.Context())
	}
	checkpoints := &spec.Job.Checkpoint
	if spec.Folder != nil {
		checkpoints = &spec.Folder.Checkpoint
	}
	*checkpoints = resolveCheckpointDir(*checkpoints)
	var orphans jobs.Orphans
	if checkpoints.Mode != checkpoint.Off && self.Host != self.Hosts[self.Head] && slices.Index(self.Hosts, self.Host) == self.Rank {
		// The launcher removes old jobs only on the head's host. On each other host, the first rank
		// does.
		pruneOldJobs(ctx, checkpoints.Dir, self.Host)
		orphans = spec.Orphans.Checkpoints(filepath.Base(checkpoints.Dir))
	}
	inject := newInjector(spec.Inject)
	if len(spec.Inject) > 0 {
		probe = inject.probe()
	}
	work := newRankWork(began, spec, probe)
	defer work.Close()
	work.orphans = orphans
	self.Describe((&surveyed{self: self, work: work, code: code, at: began}).answer)
	inject.sendProgress = func() { sendProgress(self, work) }
	if !spec.serves() { // 'halorun serve' needs no reports, which would wake idle ranks
		go progressLoop(self, work)
	}
	if work.manyImages != nil {
		return runMany(self, inject, work)
	}
	switch err := runOne(self, inject, work); {
	case errors.Is(err, client.ErrReleased) && spec.Job.Checkpoint.Mode != checkpoint.Off:
		work.Close()
		_ = jobs.Sweep(spec.Job.Checkpoint.Dir) // if Sweep fails, a later job prunes the folder
		orphans.Remove()
	case err != errReported && self.Context().Err() == nil:
		return err
	}
	return nil
}

// The more members a job has, the less often each reports its progress, which limits the launcher's work. For
// a single image, ranks on other hosts than the head's report less often as the job goes on, up to maxProgressInterval.
const (
	progressInterval        = 200 * time.Millisecond
	progressIntervalPerRank = 10 * time.Millisecond
	maxProgressInterval     = 2 * time.Second
)

// progressLoop reports this rank's progress regularly, so that the launcher knows it if the rank
// is lost. It also passes on orders to save checkpoints.
func progressLoop(self *client.Rank, work *rankWork) {
	interval := progressInterval + time.Duration(self.Size)*progressIntervalPerRank
	interval = max(interval, min(time.Duration(self.Size)*progressInterval/4, maxProgressInterval*3/4, work.spec.Network.Heartbeat/2))
	remote, began := self.Host != self.Hosts[self.Head], time.Now()
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-self.Context().Done():
			return
		case <-self.Save:
			go work.save() // reports go on while the disk is slow
		case <-tick.C:
			sendProgress(self, work)
			if remote && work.manyImages == nil { // at the initial interval, 8 hosts take 3 % of the head's CPU
				tick.Reset(max(interval, min(time.Since(began)/5, maxProgressInterval, work.spec.Network.Heartbeat/2)))
			}
		}
	}
}

// reportStalls tells the launcher of calls that hang in a file system.
func reportStalls(self *client.Rank) {
	var stalls platform.Stalls
	for sleep.For(self.Context(), control.StallEvery) {
		if file, looks := stalls.Look(); looks > 0 {
			_ = self.Stalled(file, time.Duration(looks)*control.StallEvery) // an error means that the agent is gone
		}
	}
}

func sendProgress(self *client.Rank, work *rankWork) {
	result, _ := json.Marshal(work.result())
	_ = self.Progress(result) // an error means that the agent is gone
}

// sendDrained tells the launcher that this rank, which is leaving the job, has handed over all its
// work.
func sendDrained(self *client.Rank, work *rankWork) {
	result, _ := json.Marshal(work.result())
	_ = self.Drained(result) // an error means that the agent is gone
}

// sendFailure tells the launcher that this rank has failed with err, and returns only the error of
// sending. result is the rank's result so far as JSON, or nil.
func sendFailure(epoch *client.Membership, err error, result []byte) error {
	words := func(err error) notice.Text { return notice.TextOf(err).Redacted(secret.Hide) }
	inUserCode := func(status int, err error) error {
		return epoch.FailWith(control.Finished{Status: status, Message: words(err), Blame: notice.BlameOf(err), UserCode: true, Result: result})
	}
	if e, ok := errors.AsType[*worker.StartError](err); ok {
		return inUserCode(control.StatusStart, e)
	}
	onDisk := ranks.IsDiskFault(err) && exitStatus(err) != control.StatusStart
	if e, ok := errors.AsType[*worker.Error](err); ok && !onDisk {
		if exitStatus(err) == control.StatusInput { // a reader has failed
			return inUserCode(control.StatusInput, Cause(err))
		}
		return inUserCode(control.StatusFailed, e)
	}
	if e, ok := errors.AsType[*worker.PartnerError](err); ok {
		err = &recipe.UsageError{Err: e}
	}
	file, unseen := errors.AsType[*links.Unseen](err)
	inScratch := errors.As(err, new(*scratch.Error))
	prefix := ""
	if (inScratch || onDisk) && epoch.Host != epoch.Hosts[epoch.Head] {
		prefix = "host " + epoch.Host + ": "
	}
	return epoch.FailWith(control.Finished{
		Status: exitStatus(err), Message: notice.Quote(prefix) + words(Cause(err)), Blame: notice.BlameOf(err), Result: result,
		Consequence: causedByOtherRank(err), UserCode: errors.As(err, new(*worker.Error)),
		CutOff: errors.Is(err, storage.ErrCutOff), Scratch: inScratch, Disk: onDisk,
		Spoiled: errors.Is(err, ranks.ErrTwoVersions), Unseen: unseen && !storage.IsAddress(file.Name),
	})
}

// joinError is the error of a rank that could not connect to the other ranks.
type joinError struct{ error }

func (e joinError) Unwrap() error { return e.error }

// exitStatus returns the exit status that a rank proposes for the job after err.
func exitStatus(err error) int {
	switch {
	case errors.As(err, new(joinError)):
		return control.StatusStart
	case errors.As(err, new(*raster.InputError)):
		return control.StatusInput
	case errors.As(err, new(*recipe.UsageError)):
		return control.StatusUsage
	}
	return control.StatusFailed
}

// causedByOtherRank reports whether another rank's failure caused the error.
func causedByOtherRank(err error) bool {
	var rankError *comm.RankError
	return errors.As(err, &rankError) || errors.Is(err, context.Canceled)
}

// Cause returns the error about INPUT, OUTPUT or the options that err wraps, without the context
// that the rank has added. If err wraps none, Cause returns err.
func Cause(err error) error {
	var input *raster.InputError
	var output *sink.Error
	var usage *recipe.UsageError
	switch {
	case errors.As(err, &input):
		return input
	case errors.As(err, &output):
		return output
	case errors.As(err, &usage):
		return usage
	}
	return err
}

// resolveCheckpointDir puts a relative checkpoint folder below this host's folder for jobs.
func resolveCheckpointDir(checkpoints checkpoint.Options) checkpoint.Options {
	if checkpoints.Mode == checkpoint.Off || filepath.IsAbs(checkpoints.Dir) {
		return checkpoints
	}
	checkpoints.Dir = filepath.Join(jobs.HostRoot(), checkpoints.Dir)
	return checkpoints
}
