package main

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/kernels"
	"halorun/launcher/observe/messages"
	"halorun/ranks/sink"
)

// Formats of --log-format.
const (
	logText = "text"
	logJSON = "json"
)

// newCommandLog returns the log of commands that do not run jobs.
func newCommandLog(quiet, verbose bool) *slog.Logger {
	return slog.New(logTo(os.Stderr, logText, logLevel(quiet, verbose)))
}

// logLevel returns the lowest level that is printed.
func logLevel(quiet, verbose bool) slog.Level {
	switch {
	case quiet:
		return slog.LevelError + 1 // above all levels in use
	case verbose:
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

// logTo returns a handler that writes messages of at least the given level to w.
func logTo(w io.Writer, format string, level slog.Level) slog.Handler {
	if format == logJSON {
		return slog.NewJSONHandler(w, &slog.HandlerOptions{Level: level})
	}
	return messages.Text(w, level)
}

// logFile is the file of --log-file. After its first error, nothing more is written to it.
type logFile struct {
	*os.File
	warn func(error) // called with the first error
	mu   sync.Mutex
	lost error
}

// logFileTimeout is how long a write to a pipe may wait for its reader.
const logFileTimeout = 5 * time.Second

func openLogFile(name string) (*logFile, error) {
	f, err := files.OpenOutput(name, os.O_WRONLY|os.O_APPEND|os.O_CREATE|unix.O_NONBLOCK)
	if errors.Is(err, unix.ENXIO) {
		return nil, wrongFlag("log-file", " %s: no program reads this pipe; start the reader first", name)
	}
	if err != nil {
		return nil, &sink.Error{Name: name, Err: err}
	}
	return &logFile{File: f}, nil
}

func (f *logFile) Write(b []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.lost != nil {
		return 0, f.lost
	}
	_ = f.SetWriteDeadline(time.Now().Add(logFileTimeout)) // fails for files, which need no deadline
	n, err := f.File.Write(b)
	if err != nil {
		f.lost = err
		f.warn(err)
	}
	return n, err
}

func (f *logFile) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.Close(); err != nil && f.lost == nil {
		f.warn(err)
	}
}

// logFileTo returns a handler that writes all messages with their time to w.
func logFileTo(w io.Writer, format string) slog.Handler {
	if format == logJSON {
		return logTo(w, format, slog.LevelDebug)
	}
	return slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelDebug})
}

// printNotices warns if a valid command line may not do what the user expects.
func (o *runOptions) printNotices() {
	if o.mistake != nil {
		return
	}
	o.hostOptions.printNotice(o.Log)
	if !kernels.RunsCode(o.Ops) { // such code may use all cores, or a GPU
		o.Started = o.noticeIdleCores(o.Log, o.Threads)
	}
	if o.Checkpoint.Resume && o.Checkpoint.Root == "" {
		o.Log.Warn("cannot resume: this user has no home folder, so the job runs without checkpoints; set HOME or --checkpoint-dir")
	}
}
