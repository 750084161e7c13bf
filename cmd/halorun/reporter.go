package main

import (
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/job"
	"halorun/launcher/observe"
	"halorun/launcher/observe/messages"
	"halorun/launcher/observe/progress"
	"halorun/launcher/roster"
)

// reporter prints a job's messages and progress on stderr.
type reporter struct {
	console *progress.Console
	stream  *progress.Stream // with --progress json: replaces all other output; else nil
	mode    progress.Mode
	format  string
	quiet   bool
	level   slog.Level
	file    *logFile // of --log-file, or nil
	notices *slog.Logger
	display *progress.Teller
}

// newReporter parses the flags for messages and progress. The result is usable even if there is a
// mistake in them. With noLogFile, --log-file is not opened.
func newReporter(c *cli.Context, noLogFile bool) (s *reporter, log *slog.Logger, mistake error) {
	s = &reporter{
		console: progress.NewConsole(os.Stderr), mode: progress.Never, format: c.String("log-format"), quiet: c.Bool("quiet"),
		level: logLevel(c.Bool("quiet"), c.Bool("verbose")),
	}
	if s.format != logText && s.format != logJSON {
		mistake = wrongFlag("log-format", " %q: use text or json", s.format)
		s.format = logText
	}
	mode, err := progress.ParseMode(c.String("progress"))
	if err != nil {
		mistake = wrongFlag("progress", " %v", err)
	} else if typed := c.IsSet("progress") && originsOf(c)["progress"] == ""; typed || !c.Bool("quiet") {
		s.mode = mode.For(os.Stderr)
	}
	if name := c.String("log-file"); name != "" && mistake == nil && !noLogFile {
		s.file, mistake = openLogFile(name)
	}
	if s.mode == progress.JSON {
		s.stream = progress.NewStream(os.Stderr)
	}
	handlers := []slog.Handler{s.handler(s.level)}
	s.notices = slog.New(s.handler(min(s.level, slog.LevelInfo)))
	if s.file != nil {
		s.file.warn = func(err error) {
			slog.New(handlers[0]).Warn(oneLine(fmt.Sprintf("--log-file is incomplete: %v", err)))
		}
		handlers = append(handlers, logFileTo(s.file, s.format))
	}
	return s, slog.New(slog.NewMultiHandler(handlers...)), mistake
}

// handler returns a handler that prints messages of at least the given level.
func (s *reporter) handler(level slog.Level) slog.Handler {
	if s.stream != nil {
		return messages.New(level, func(at time.Time, level slog.Level, text string) error {
			s.stream.Log(at, level, text)
			return nil
		})
	}
	return logTo(s.console, s.format, level)
}

// begin starts to show the progress on b.
func (s *reporter) begin(b *observe.Board) {
	switch s.mode {
	case progress.Bar:
		s.display = progress.View(s.console, b)
	case progress.Text:
		s.display = progress.Plain(b, func(text string) { s.notices.Info(text) })
	case progress.JSON:
		s.display = s.stream.Follow(b)
	}
}

// event adds e to the JSON stream; without a stream, the messages tell about it.
func (s *reporter) event(e roster.Event) {
	if s.stream != nil {
		s.stream.Event(e)
	}
}

// line prints a line of a rank. The JSON stream has fields for rank and host, so that it needs no
// tag.
func (s *reporter) line(rank int, host, stream, line, tagged string) error {
	switch {
	case s.stream != nil:
		s.stream.Line(rank, host, stream, line)
		return nil
	case s.quiet:
		return nil
	}
	_, err := fmt.Fprintln(s.console, tagged)
	return err
}

// alert prints an error that does not change the exit status, even with --quiet. err may be nil.
func (s *reporter) alert(err error) {
	if err == nil {
		return
	}
	text := oneLine(err.Error())
	s.notices.Error(text)
	if s.file != nil {
		slog.New(logFileTo(s.file, s.format)).Error(text)
	}
}

// closeDisplay stops showing progress, so that another program can write to stderr.
func (s *reporter) closeDisplay() {
	s.display.Close()
	s.display = nil
}

// end stops the progress display and prints err if it must be JSON. Otherwise main prints it.
func (s *reporter) end(b *observe.Board, r *job.Report, err error) error {
	s.closeDisplay()
	if remedy := r.Remedy(); remedy != "" && !s.quiet && (r.IsLong() || progress.IsTerminal(os.Stderr)) {
		s.notices.Info(oneLine(remedy))
	}
	if s.file != nil {
		if err != nil {
			slog.New(logFileTo(s.file, s.format)).Error(message(err), "exit_status", job.Status(err))
		}
		s.file.close()
	}
	switch {
	case s.stream != nil:
		end := observe.End{Time: time.Now(), State: r.State, ExitStatus: job.Status(err)}
		if err != nil {
			end.Error = message(err)
		}
		s.stream.End(b.Snapshot().Job, end, time.Duration(r.WallSeconds*float64(time.Second)))
		return markPrinted(err)
	case err != nil && s.format == logJSON:
		slog.New(s.handler(slog.LevelError)).Error(message(err), "exit_status", job.Status(err))
		return markPrinted(err)
	}
	return err
}

// printedError is an error that was already printed.
type printedError struct{ error }

func (e printedError) Unwrap() error { return e.error }

func markPrinted(err error) error {
	if err == nil {
		return nil
	}
	return printedError{err}
}
