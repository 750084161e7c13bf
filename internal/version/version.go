// Package version identifies the build of Halorun.
package version

import (
	"bytes"
	"cmp"
	"debug/buildinfo"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"halorun/internal/platform"
)

// Release is the version number, according to semver.org.
const Release = "0.6.0"

// Target is the system and processor of this program. The names of builds for others end in theirs.
const Target = runtime.GOOS + "-" + runtime.GOARCH

// commit is the commit of the source. The Makefile sets it; otherwise the go command has recorded
// it.
var commit string

// Commit returns the commit from which the program was built. It returns "unknown" if the program
// was built without a repository, or with -buildvcs=false.
func Commit() string {
	if commit != "" {
		return commit
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	return commitOf(info)
}

func commitOf(info *debug.BuildInfo) string {
	settings := make(map[string]string)
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	revision := settings["vcs.revision"]
	revision = cmp.Or(revision[:min(12, len(revision))], "unknown")
	if settings["vcs.modified"] == "true" {
		revision += "-dirty"
	}
	return revision
}

// Build identifies the build by its version and commit.
func Build() string { return Release + "+" + Commit() }

// Exact returns Build, or "" if several builds may have this name: those of an unknown commit, or
// of source with uncommitted changes.
func Exact() string {
	if b := Build(); !strings.HasSuffix(b, "-dirty") && !strings.HasSuffix(b, "+unknown") {
		return b
	}
	return ""
}

// Mark is the start of the last line of every program that make has built. Its Build follows. So
// another program can identify the build without starting it. A program for Darwin is signed, so
// nothing may be appended; it has the same text as its Go build ID.
const Mark = "halorun build "

// IsThis reports whether make or 'go install' has built the program together with this one.
func IsThis(program *os.File) bool {
	return hasMark(program) || hasMarkAsID(program) || (commit == "" && installedWith(program))
}

// installedWith reports whether the go command has recorded the same commit in both programs. If that does
// not identify the source, it must also have written them at about the same time.
func installedWith(program *os.File) bool {
	info, err := buildinfo.Read(program)
	theirs, theirErr := program.Stat()
	ours, ourErr := os.Stat(platform.Self)
	return cmp.Or(err, theirErr, ourErr) == nil && commitOf(info) == Commit() &&
		(Exact() != "" || ours.ModTime().Sub(theirs.ModTime()).Abs() < 5*time.Minute)
}

func hasMark(program *os.File) bool {
	line := []byte(Mark + Build() + "\n")
	st, err := program.Stat()
	if err != nil || st.Size() < int64(len(line)) {
		return false
	}
	end := make([]byte, len(line))
	_, err = program.ReadAt(end, st.Size()-int64(len(line)))
	return err == nil && bytes.Equal(end, line)
}

// hasMarkAsID searches the start of a program, where the go command also looks for a build ID.
func hasMarkAsID(program *os.File) bool {
	start := make([]byte, 32<<10)
	n, _ := program.ReadAt(start, 0)
	return bytes.Contains(start[:n], []byte(strconv.Quote(Mark+Build())))
}
