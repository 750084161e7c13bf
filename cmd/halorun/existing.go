package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"halorun/internal/storage"
	"halorun/launcher/observe/history"
	"halorun/launcher/observe/progress"
	"halorun/ranks/checkpoint"
)

var errOutputExists = errors.New("OUTPUT exists")

// outputExists is usage for an OUTPUT that is in the way.
func outputExists(format string, a ...any) error {
	return usageError{storage.Errorf(errOutputExists, format, a...)}
}

// unlessFinished leaves an error of checkExisting to a job with --resume, which may find that OUTPUT is its own result.
func (o *runOptions) unlessFinished(err error) error {
	readsReceipts := o.Checkpoint.Resume && o.Checkpoint.Mode != checkpoint.Off && !o.dryRun
	if !readsReceipts || !errors.Is(err, errOutputExists) {
		return err
	}
	o.Existing = err
	return nil
}

// guardOutput protects a picture that may be OUTPUT only because a shell has expanded a pattern. It returns a notice for
// a job that succeeds, or "".
func (o *runOptions) guardOutput(ctx context.Context) (notice string) {
	st, err := os.Stat(o.Output)
	if err == nil && st.IsDir() && o.Many != nil && !o.Overwrite {
		o.guardFolder(ctx)
	}
	if err != nil || !st.Mode().IsRegular() || len(o.Ops) == 0 || o.Overwrite || o.Input == "-" || o.Output == "-" || filepath.Dir(o.Input) != filepath.Dir(o.Output) {
		return ""
	}
	expanded := isExpansion(o.Input, o.Output)
	if !expanded && !(progress.IsTerminal(os.Stderr) && isPicture(o.Output)) || o.knownResults(ctx)(o.Output) {
		return ""
	}
	cure := fmt.Sprintf("if the shell has expanded a pattern such as %s, quote it and name a folder: '%[1]s' out/", o.likelyPattern())
	if !expanded {
		return fmt.Sprintf("OUTPUT %s existed and was replaced; %s", o.Output, cure)
	}
	o.Backup = func(names ...string) {
		o.Log.Warn(oneLine(fmt.Sprintf("OUTPUT %s existed, and is kept as %s; %s; otherwise add --overwrite", o.Output, names[0], cure)))
	}
	return ""
}

// guardFolder is guardOutput for the pictures in a folder.
func (o *runOptions) guardFolder(ctx context.Context) {
	pattern := folderPattern(o.Input, o.Output)
	if pattern == "" {
		return
	}
	results := sync.OnceValue(func() func(string) bool { return o.knownResults(ctx) }) // most jobs replace nothing
	o.IsResult = func(path string) bool { return results()(path) }
	o.Backup = func(names ...string) {
		kept := "1 file in OUTPUT was replaced, and is kept as " + names[0]
		if len(names) > 1 {
			kept = fmt.Sprintf("%d files in OUTPUT were replaced, and are kept as %s and so on", len(names), names[0])
		}
		const text = "%s; if the shell has expanded %s, quote it and name a new folder: '%[2]s*' out/; otherwise add --overwrite"
		o.Log.Warn(oneLine(fmt.Sprintf(text, kept, pattern)))
	}
}

// folderPattern returns a pattern such as */ or 20*/raw/ of which a shell makes exactly these two folders, or "".
func folderPattern(first, second string) string {
	a, b := strings.Split(filepath.Clean(first), "/"), strings.Split(filepath.Clean(second), "/")
	i, n := 0, 0 // the part of the paths that differs, and the length of its common start
	for i < min(len(a), len(b))-1 && a[i] == b[i] {
		i++
	}
	for n < min(len(a[i]), len(b[i])) && a[i][n] == b[i][n] {
		n++
	}
	if !slices.Equal(a[i+1:], b[i+1:]) || !mayPrecede(a[i], b[i]) {
		return ""
	}
	with := func(part string) string {
		return strings.Join(slices.Concat(a[:i], []string{part}, a[i+1:]), "/") + "/"
	}
	start := strings.ToValidUTF8(a[i][:n], "")
	entries, _ := os.ReadDir(strings.Join(append(a[:i:i], "."), "/")) // without them, the shell has found nothing either
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool {
		if !strings.HasPrefix(e.Name(), start) || start == "" && e.Name()[0] == '.' {
			return true
		}
		_, err := os.Stat(with(e.Name()))
		return err != nil
	})
	isOther := func(e os.DirEntry) bool { return e.Name() != a[i] && e.Name() != b[i] }
	if len(entries) != 2 || slices.ContainsFunc(entries, isOther) {
		return ""
	}
	return with(start + "*")
}

// isExpansion reports whether two files in one folder are what a shell makes of *.EXT.
func isExpansion(first, second string) bool {
	dir, ext := filepath.Dir(first), filepath.Ext(first)
	first, second = filepath.Base(first), filepath.Base(second)
	matches := func(name string) bool { return ext != "" && strings.HasSuffix(name, ext) && name[0] != '.' }
	if !matches(first) || !matches(second) || !mayPrecede(first, second) {
		return false
	}
	f, err := os.Open(dir)
	if err != nil {
		return false
	}
	defer f.Close()
	for {
		names, err := f.Readdirnames(256) // a large folder soon shows a third picture
		for _, name := range names {
			if matches(name) && name != first && name != second {
				return false
			}
		}
		if err != nil {
			return true
		}
	}
}

// mayPrecede reports whether any shell in any locale may sort a before b. They differ about case, punctuation, letters
// beyond ASCII, and numbers of different lengths.
func mayPrecede(a, b string) bool {
	if a < b {
		return true
	}
	a, b = strings.ToLower(a), strings.ToLower(b)
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	digits := func(s string) int { return len(s) - len(strings.TrimLeftFunc(s, unicode.IsDigit)) }
	plain := func(s string) bool { return digits(s) > 0 || s != "" && s[0] >= 'a' && s[0] <= 'z' }
	return a < b || !plain(a) || !plain(b) || 0 < digits(a) && digits(a) < digits(b)
}

// historyTime limits how long a job waits to learn whether OUTPUT is a result.
const historyTime = 10 * time.Second

// knownResults returns a function that reports whether the history says that a job has written a file of OUTPUT.
func (o *runOptions) knownResults(ctx context.Context) (isResult func(path string) bool) {
	isResult = func(string) bool { return false }
	if o.history.off || o.history.err != nil {
		return isResult
	}
	ctx, cancel := context.WithTimeout(ctx, historyTime)
	defer cancel()
	// After an error, OUTPUT gets a backup.
	_ = history.Use(ctx, o.history.target, func(text string) { o.Log.Warn(oneLine(text)) }, func(h *history.History) (err error) {
		isResult, err = h.Results(ctx, o.Output)
		return err
	})
	return isResult
}
