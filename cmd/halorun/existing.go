package main

import (
	"cmp"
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

	"halorun/internal/notice"
	"halorun/internal/readable"
	"halorun/job"
	"halorun/job/history"
	"halorun/launcher/observe/progress"
	"halorun/ranks/checkpoint"
)

var errOutputExists = errors.New("OUTPUT exists")

// outputExists returns the usage error for an OUTPUT that is in the way.
func outputExists(format string, a ...any) error {
	return usageError{notice.Because(errOutputExists, format, a...)}
}

// unlessFinished returns err, unless err says that OUTPUT exists and the job has --resume. OUTPUT
// may then be the result of an earlier run of this job. So err goes into o.Existing, and the job
// decides whether to report it.
func (o *runOptions) unlessFinished(err error) error {
	readsReceipts := o.Checkpoint.Resume && o.Checkpoint.Mode != checkpoint.Off && !o.dryRun
	if !readsReceipts || !errors.Is(err, errOutputExists) {
		return err
	}
	o.Existing = err
	return nil
}

// repeatNeedsOverwrite reports whether the same command will be refused once it has written OUTPUT.
func (o *runOptions) repeatNeedsOverwrite() bool {
	if o.Overwrite || o.dryRun {
		return false
	}
	if o.Many != nil {
		return o.FolderFormat() != "" && !o.Many.Update
	}
	if o.FolderFormat() != "" {
		return !o.Checkpoint.Resume
	}
	return len(o.Ops) == 0 && o.Output != "-" && isFileOrMissing(o.Output)
}

// guardOutput protects against an unquoted pattern. If a folder has two JPEGs, the shell turns
// 'halorun run *.jpg blur' into a command that overwrites the second one.
//
// If INPUT and OUTPUT are exactly what such a pattern matches, the job keeps a backup of OUTPUT. If
// OUTPUT is only an image beside INPUT, and stderr is a terminal, guardOutput returns a notice to
// print after the job succeeds. Neither happens if the history knows OUTPUT as the result of a job.
// Jobs without operations are guarded by checkExisting instead.
func (o *runOptions) guardOutput(ctx context.Context) (notice string) {
	st, err := os.Stat(o.Output)
	if err == nil && st.IsDir() && o.Many != nil {
		o.guardFolder(ctx)
	}
	if err != nil || !st.Mode().IsRegular() || len(o.Ops) == 0 || o.Overwrite || o.Input == "-" || o.Output == "-" || filepath.Dir(o.Input) != filepath.Dir(o.Output) {
		return ""
	}
	expanded := isExpansion(o.Input, o.Output)
	if !expanded && !(progress.IsTerminal(os.Stderr) && isImage(o.Output)) || o.knownResults(ctx)(o.Output) {
		return ""
	}
	cure := fmt.Sprintf("if the shell has expanded a pattern such as %s, quote it and name a folder: '%[1]s' out/", o.likelyPattern())
	if !expanded {
		return fmt.Sprintf("OUTPUT %s existed and was replaced; %s", o.Output, cure)
	}
	o.Backup = func(name string) {
		o.Log.Warn(oneLine(fmt.Sprintf("OUTPUT %s existed, and is kept as %s; %s; otherwise add --overwrite", o.Output, name, cure)))
	}
	return ""
}

// guardFolder protects the files in a folder OUTPUT that may be originals.
func (o *runOptions) guardFolder(ctx context.Context) {
	// Most jobs replace nothing, and then do not ask the history.
	results := sync.OnceValue(func() func(string) bool { return o.knownResults(ctx) })
	slip := sync.OnceValue(func() string { return o.folderSlip(ctx) })
	o.Guard = &job.Guard{
		IsResult:    func(path string) bool { return results()(path) },
		NeedsBackup: func(holdsInputs bool) bool { return !o.Overwrite && (holdsInputs || slip() != "") },
	}
	o.Guard.Report = func(kept, lost []string) {
		if len(lost) > 0 {
			count := readable.Count(len(lost), "file that is not known as a result: ", "files that are not known as results, such as ")
			o.Log.Warn(oneLine("replaced " + count + lost[0]))
		}
		if len(kept) == 0 {
			return
		}
		fact := "1 file in OUTPUT was replaced, and is kept as " + kept[0]
		if len(kept) > 1 {
			fact = fmt.Sprintf("%d files in OUTPUT were replaced, and are kept as %s and so on", len(kept), kept[0])
		}
		cure := cmp.Or(slip(), "to keep results apart from the inputs, name a new folder")
		o.Log.Warn(oneLine(fact + "; " + cure + "; otherwise add --overwrite"))
	}
}

// folderSlip says which mistake may have made a folder OUTPUT, or returns "".
func (o *runOptions) folderSlip(ctx context.Context) string {
	swapped := false
	if isList := o.Many.List != ""; isList || !isInside(o.Input, o.Output) { // a folder is not its own source
		o.askHistory(ctx, func(ctx context.Context, h *history.History) (err error) {
			swapped, err = h.IsSource(ctx, o.Output, o.Input)
			return err
		})
	}
	if pattern := folderPattern(o.Input, o.Output); pattern != "" && !swapped {
		return fmt.Sprintf("if the shell has expanded %s, quote it and name a new folder: '%[1]s*' out/", pattern)
	}
	return when(swapped, "an earlier job has written from OUTPUT to the folder of INPUT, so restore the backups if the two are swapped")
}

// folderPattern returns a pattern such as */, 20*/raw/ or *_raw/ of which a shell makes exactly these two folders, or "".
func folderPattern(first, second string) string {
	pair := []string{filepath.Clean(first), filepath.Clean(second)}
	a, b := strings.Split(pair[0], "/"), strings.Split(pair[1], "/")
	if len(a) != len(b) || !mayPrecede(pair[0], pair[1]) {
		return ""
	}
	for kind := range patternsOf("", "") {
		parts := make([]string, len(a))
		for i := range parts {
			parts[i] = globEscaper.Replace(a[i])
			if a[i] != b[i] {
				parts[i] = patternsOf(a[i], b[i])[kind]
			}
		}
		pattern := strings.Join(parts, "/")
		found, _ := filepath.Glob(pattern) // without them, the shell has found nothing either
		found = slices.DeleteFunc(found, func(name string) bool {
			st, err := os.Stat(name)
			return err != nil || !st.IsDir() || filepath.Base(name)[0] == '.' && !slices.Contains(pair, name)
		})
		if len(found) == 2 && slices.Contains(found, pair[0]) && slices.Contains(found, pair[1]) {
			return pattern + "/"
		}
	}
	return ""
}

var globEscaper = strings.NewReplacer("*", `\*`, "?", `\?`, "[", `\[`, `\`, `\\`)

// patternsOf returns four patterns that a user may have typed to match both names: PREFIX*,
// PREFIX*SUFFIX, *WORD* and PREFIX[ab]SUFFIX. A pattern that does not apply is *.
func patternsOf(first, second string) [4]string {
	const leastWord = 3
	a, b, text := []rune(first), []rune(second), func(r []rune) string { return globEscaper.Replace(string(r)) }
	start, end, shorter := 0, 0, min(len(a), len(b))
	for start < shorter && a[start] == b[start] {
		start++
	}
	for start+end < shorter && a[len(a)-1-end] == b[len(b)-1-end] {
		end++
	}
	prefix, suffix := text(a[:start]), text(a[len(a)-end:])
	all := [4]string{prefix + "*", prefix + "*" + suffix, "*", "*"}
	for i, n := 0, leastWord; i+n <= len(a); {
		if strings.Contains(second, string(a[i:i+n])) {
			all[2], n = "*"+text(a[i:i+n])+"*", n+1
		} else {
			i++
		}
	}
	if len(a) == len(b) && start+end == len(a)-1 {
		all[3] = prefix + "[" + text([]rune{a[start], b[start]}) + "]" + suffix
	}
	return all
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
		names, err := f.Readdirnames(256) // a large folder soon shows a third image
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
	o.askHistory(ctx, func(ctx context.Context, h *history.History) (err error) {
		isResult, err = h.Results(ctx, o.Output)
		return err
	})
	return isResult
}

// askHistory calls ask, unless the history is off or unavailable.
func (o *runOptions) askHistory(ctx context.Context, ask func(context.Context, *history.History) error) {
	if o.history.off || o.history.err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, historyTime)
	defer cancel()
	warn := func(text string) { o.Log.Warn(oneLine(text)) }
	_ = history.Use(ctx, o.history.target, warn, func(h *history.History) error { return ask(ctx, h) }) // no file is known then
}
