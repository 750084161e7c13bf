package job

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/pythonenv"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/worker"
	"halorun/job/member"
	"halorun/kernels"
	"halorun/launcher"
	"halorun/launcher/observe/messages"
	"halorun/launcher/sent"
)

// WritesVideo reports whether the format or the name of the results is that of a video.
func WritesVideo(o *Request, pattern string) bool {
	format, _ := raster.FormatFor(o.Format, cmp.Or(pattern, o.Output))
	return raster.Output{Format: format}.IsVideo()
}

// headNeedsPython reports whether this process runs a reader or an encoder.
func headNeedsPython(o *Request) bool {
	return o.Read.Reader != nil || WritesVideo(o, cmp.Or(o.Many, new(Many)).Name)
}

// needsOf returns the needs of a job with these calls.
func needsOf(o *Request, chain kernels.Chain) (n pythonenv.Needs, err error) {
	reader := cmp.Or(o.Read.Reader, new(worker.Reader))
	n.Python = cmp.Or(o.BasePython, "python3")
	n.Packages = slices.Concat([]string{"numpy"}, worker.Needs(reader.Name), o.Packages)
	if WritesVideo(o, cmp.Or(o.Many, new(Many)).Name) {
		n.Packages = append(n.Packages, worker.Needs("video")...)
	}
	n.Packages = slices.Compact(slices.Sorted(slices.Values(n.Packages)))
	if !pythonenv.IsAuto(o.PythonEnv) {
		n.File, err = platform.Abs(o.PythonEnv)
		return n, err
	}

	sources, err := chain.CodeFiles()
	for _, call := range chain.UserCode() {
		err = cmp.Or(err, n.AddScript(call.Path, sources[call.Sum]))
	}
	return n, cmp.Or(err, n.AddScript(strings.TrimPrefix(reader.Name, "@"), reader.Source))
}

// resolveEnv returns the environments of the hosts and of this process, which may need none.
func resolveEnv(ctx context.Context, o *Request) (env, own *sent.Set, err error) {
	blame := func(err error) error {
		return cmp.Or[error](context.Cause(ctx), &OptionError{"python-env", err})
	}
	resolve := func(needs pythonenv.Needs, lock pythonenv.Lock) (*sent.Set, error) {
		return sent.Resolve(ctx, needs, lock, func() { o.Log.Info(fmt.Sprint("getting packages with uv for ", lock.Platform)) })
	}
	needs, err := needsOf(o, o.Chain())
	if err != nil {
		return nil, nil, blame(err)
	}
	for _, call := range o.Chain().UserCode() {
		if project := needs.ProjectOf(call.Path); project != "" && call.Path != "" && needs.File == "" {
			o.Log.Warn(o.Words(notice.Textf("%s has no inline metadata, and auto ignores its project; for the packages of 'uv run', use option python-env %s", filepath.Base(call.Path), project)))
			break
		}
	}
	head, headErr := pythonenv.Probe(ctx, needs.Python)
	hosts, headComputes, err := askPlatforms(ctx, o, needs.Python)
	if err != nil {
		return nil, nil, err
	}

	// A head with ranks counts as a host, unless it has another system or processor.
	isHost := len(hosts) == 0 || (headComputes && head.System == pythonenv.Common(hosts).System)
	if isHost && headErr != nil {
		return nil, nil, blame(headErr)
	} else if isHost {
		hosts = slices.Insert(hosts, 0, head.Platform)
	}
	lock := cmp.Or(storedLock(ctx, o, needs.Key()), &pythonenv.Lock{Platform: pythonenv.Common(hosts)})
	env, err = resolve(needs, *lock)
	if err != nil {
		return nil, nil, blame(err)
	}
	for _, line := range env.Lock.Notices {
		o.Log.Warn(messages.OneLine(line))
	}
	switch {
	case !headNeedsPython(o) && (isHost || !headComputes):
		return env, nil, nil
	case isHost || head.Runs(env.Lock.Platform):
		return env, env, nil
	}

	needs.Python += ":python3"
	if head, err = pythonenv.Probe(ctx, needs.Python); err == nil {
		same := *env.Lock
		same.Platform, same.Versions = head.Platform, same.Public()
		own, err = resolve(needs, same)
		if err != nil && !headComputes { // it can read with other versions, and without the function's packages
			reading, _ := needsOf(o, nil)
			needs.Scripts = reading.Scripts
			own, err = resolve(needs, pythonenv.Lock{Platform: head.Platform})
		}
	}
	if err != nil {
		return nil, nil, blame(notice.Errorf("on this machine: %w", err))
	}
	env.NotForHead = true
	return env, own, nil
}

// askPlatforms returns the platforms of the other hosts with ranks. A host without Python fails later, when it unpacks.
func askPlatforms(ctx context.Context, o *Request, python string) (hosts []pythonenv.Platform, headComputes bool, err error) {
	c := launcher.Config{Setup: o.Launch}
	if len(c.Placement) == 0 || o.AllLocal() {
		return nil, true, nil
	}
	c.Placement = slices.Compact(slices.Sorted(slices.Values(c.Placement)))
	c.Fleet, c.Spares, c.Env = nil, nil, nil
	if c.SkipUnreachable { // the packages should fit most hosts, also those that must first get the program
		c.BeginAfter = 3 * launcher.QuickStart
	}
	c.Job, c.Threads, c.NoticeURL = NewID(), 1, ""
	if err := (member.Spec{AskPython: python}).Configure(&c); err != nil {
		return nil, false, err
	}
	c.RankArgs = []string{member.ProbeName}

	result, err := launcher.Run(ctx, c)
	answered := func(h launcher.HostResult) bool { return !h.Local && h.Err == nil }
	if err == nil && c.BeginAfter > 0 && !slices.ContainsFunc(result.Hosts, answered) {
		c.Job, c.BeginAfter = NewID(), 0 // this machine's packages may fit none of them
		result, err = launcher.Run(ctx, c)
	}
	for _, rank := range result.Ranks {
		var p pythonenv.Platform
		if slices.ContainsFunc(result.Hosts, func(h launcher.HostResult) bool { return h.Local && h.Host.Name == rank.Host }) {
			headComputes = true
		} else if json.Unmarshal(rank.Result, &p) == nil && p.System != "" {
			hosts = append(hosts, p)
		}
	}
	return hosts, headComputes, err
}

// storedLock returns the lock of the job that this one resumes, or nil.
func storedLock(ctx context.Context, o *Request, needs string) *pythonenv.Lock {
	if !o.Checkpoint.Resume {
		return nil
	}
	output, _ := storage.Abs(o.Output)
	all, _ := Place(o.Checkpoint.Root, o.Store).List(ctx) // resuming reports these errors
	for _, j := range all {
		meant := j.ID == o.Checkpoint.ID || (o.Checkpoint.ID == "" && j.Output == output)
		if lock := j.Sent.Lock; meant && lock != nil && lock.Needs == needs {
			return lock
		}
	}
	return nil
}
