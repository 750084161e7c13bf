package job

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"halorun/internal/notice"
	"halorun/internal/pythonenv"
	"halorun/internal/raster"
	"halorun/internal/worker"
	"halorun/job/listing"
	"halorun/job/member"
	"halorun/launcher/jobs"
	"halorun/launcher/observe/messages"
	"halorun/launcher/sent"
)

// OpenPythonEnv returns the set with the archive of PythonEnv, or nil. A reader also runs in this
// process, which then uses the environment until release is called.
func (o *Request) OpenPythonEnv(ctx context.Context) (env *sent.Set, release func(), err error) {
	release = func() {}
	if o.PythonEnv == "" {
		return nil, release, nil
	}
	find := scanEnv
	if pythonenv.NamesNeeds(o.PythonEnv) {
		find = resolveEnv
	}
	env, own, err := find(ctx, o)
	if own == nil {
		return env, release, err
	}

	slow := time.AfterFunc(3*time.Second, func() { o.Log.Info("unpacking the Python environment on this machine") })
	defer slow.Stop()
	unuse, err := sent.UseEnvironment(ctx, own.Environment)
	if err != nil {
		return nil, release, &worker.StartError{Text: o.Words(notice.TextOf(err))}
	}
	return env, unuse, nil
}

// scanEnv is resolveEnv for the user's archive.
func scanEnv(ctx context.Context, o *Request) (env, own *sent.Set, err error) {
	archive, err := sent.ScanEnvironment(ctx, o.PythonEnv)
	if err != nil {
		return nil, nil, &OptionError{"python-env", err}
	}
	env = env.WithEnvironment(archive)
	env.NotForHead = runtime.GOOS == "darwin" && !o.AllLocal() // the hosts have Linux
	if o.Read.Reader == nil || env.NotForHead {
		return env, nil, nil
	}
	return env, env, nil
}

// ScanSend returns the files of option send together with env, which is the result of OpenPythonEnv. It tells the code
// where to find them, unless that is nil. unsent is as for sent.Scan.
func (o *Request) ScanSend(ctx context.Context, env *sent.Set, unsent []string, code *member.Code) (*sent.Set, error) {
	var scripts []string
	for _, call := range cmp.Or(code, new(member.Code)).Calls {
		if call.Path != "" {
			scripts = append(scripts, call.Path)
		}
	}
	set, err := sent.Scan(ctx, o.Send, append(unsent, o.PythonEnv), scripts)
	if err != nil {
		return nil, &OptionError{"send", err}
	}
	set.FindPython(o.Python)

	if code != nil {
		code.UseSent(set)
		for i, path := range scripts {
			code.Paths[path] = set.Code[i]
		}
	}
	if env != nil {
		set = set.WithEnvironment(env.Environment...)
		set.Lock, set.NotForHead = env.Lock, env.NotForHead
	}
	return set, nil
}

// scanSent adds the files of option send to what the job sends.
func (r *run) scanSent(ctx context.Context) (err error) {
	if len(r.Send) == 0 {
		return nil
	}
	if err := r.checkSendsNoOutput(); err != nil {
		return err
	}
	r.sent, err = r.ScanSend(ctx, r.sent, r.unsent(ctx), r.code)
	return err
}

// checkSendsNoOutput returns an error if the job would change a path that it sends, and so its own identity.
func (r *run) checkSendsNoOutput() error {
	output, err := os.Stat(r.Output)
	if err != nil {
		return nil
	}
	for _, path := range r.Send {
		if info, err := os.Stat(path); err == nil && os.SameFile(info, output) {
			return optionErrorf("send", "%s is OUTPUT; name only what the code needs", path)
		}
	}
	return nil
}

// unsent returns what the job itself reads and writes. A user who sends a whole project does not mean those.
func (r *run) unsent(ctx context.Context) []string {
	paths := slices.Concat(r.Unsent, []string{r.Output, r.Checkpoint.Root, r.Scratch, "/dev/stdin", "/dev/stdout", "/dev/stderr"})
	if root, err := jobs.Root(); err == nil {
		paths = append(paths, filepath.Dir(root)) // it also has the history
	}
	if how := raster.FolderOf(r.FolderFormat()); how != nil {
		paths = append(paths, how.Place(r.Output))
	}
	inputs := []string{strings.TrimPrefix(r.Input, "@")}
	for _, with := range r.Read.With {
		inputs = append(inputs, with.File)
	}
	for _, input := range inputs {
		paths = append(paths, input)
		if !listing.IsGlob(input) || r.Store.IsRemote(input) {
			continue
		}
		add := func(path, _ string) error {
			paths = append(paths, path)
			return nil
		}
		_, _ = listing.Search{Format: r.Format, FollowLinks: r.FollowLinks}.Glob(ctx, input, r.Output, add, func(string, error) error { return nil }) // the listing reports errors
	}
	return paths
}

// checkSent warns if a sent file has changed while ranks ran. The code may have read it only before that.
func (r *run) checkSent(ctx context.Context) {
	if r.sent == nil || ctx.Err() != nil {
		return
	}
	if err := sent.Unchanged(slices.Clone(r.sent.Files)); err != nil {
		r.Log.Warn(messages.OneLine(err.Error() + "; if the code has read it since, the result mixes both versions"))
	}
}
