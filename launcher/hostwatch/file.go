package hostwatch

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"halorun/hostfiles"
	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/launcher/roster"
)

const (
	// pollTime is the time between two readings. Events of the kernel would miss edits on other
	// machines, while opening the file makes NFS ask its server.
	pollTime = 200 * time.Millisecond
	// An edit counts when it has stayed the same for quietPolls readings. Hosts leave only
	// after doubtPolls readings, because a script may still be appending lines.
	quietPolls, doubtPolls = 2, 6
	// maxBytes is more than package hostfiles accepts.
	maxBytes = 64 << 20
)

// reading is the state of the hostfile at one time.
type reading struct {
	text     string
	modified int64
	failure  string // why the file is unreadable, or ""
}

func read(path string) reading {
	f, st, err := files.OpenRegular(path, os.O_RDONLY)
	if err != nil {
		return reading{failure: err.Error()}
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxBytes))
	if err != nil {
		return reading{failure: err.Error()}
	}
	return reading{text: string(b), modified: st.ModTime().UnixNano()}
}

// hostfile finds the finished edits of a file.
type hostfile struct {
	path string
	warn func(text string)

	hosts    []hostfiles.Host // of the last valid edit
	text     string           // of that edit
	last     reading
	quiet    int     // how many readings have repeated last
	handled  bool    // last needs no more attention
	reported reading // the text and the failure of the last warning
}

// newHostfile begins to watch a file that listed hosts when the job started.
func newHostfile(path string, hosts []hostfiles.Host, warn func(string)) *hostfile {
	f := &hostfile{path: path, warn: warn, hosts: hosts, last: read(path)}
	if now, err := hostfiles.Parse(strings.NewReader(f.last.text), path); err == nil && slices.Equal(now, hosts) {
		f.text, f.handled = f.last.text, true
	}
	return f
}

// poll reads the file. It returns the hosts once after each valid edit, and otherwise nil.
func (f *hostfile) poll() []hostfiles.Host {
	if now := read(f.path); now != f.last {
		if now.text != f.last.text || now.failure != f.last.failure {
			f.quiet = -1
		}
		f.last, f.handled = now, false
	}
	f.quiet++
	if f.handled || f.quiet < quietPolls {
		return nil
	}
	hosts, notice, err := f.parse()
	switch {
	case err != nil:
		f.handled = true
		f.report(err)
	case isOpenForWriting(f.path):
		f.report(fmt.Errorf("hostfile %s: a program still has it open for writing", f.path))
	case read(f.path) == f.last: // a writer may have finished only just now
		if notice != "" && f.text != f.last.text {
			f.warn(notice)
		}
		f.hosts, f.text, f.handled, f.reported = hosts, f.last.text, true, reading{}
		return hosts
	}
	return nil
}

// settled reports whether the last valid edit has lasted long enough for hosts to leave.
func (f *hostfile) settled() bool { return f.quiet >= doubtPolls && f.last.text == f.text }

func (f *hostfile) report(err error) {
	if r := (reading{text: f.last.text, failure: err.Error()}); r != f.reported {
		f.reported = r
		f.warn(r.failure + "; the hosts stay as they are")
	}
}

func (f *hostfile) parse() (hosts []hostfiles.Host, notice string, err error) {
	if f.last.failure != "" {
		return nil, "", fmt.Errorf("hostfile %s is unreadable: %s", f.path, f.last.failure)
	}
	var parser hostfiles.Parser
	switch hosts, err = parser.Parse(strings.NewReader(f.last.text), f.path); {
	case err != nil:
	case isCut(f.text, f.last.text):
		err = fmt.Errorf("hostfile %s seems half-written: end its last line with a line break", f.path)
	case hostfiles.Slots(hosts) > max(roster.MaxRanks, hostfiles.Slots(f.hosts)):
		err = fmt.Errorf("hostfile %s: %d slots; the limit is %d ranks", f.path, hostfiles.Slots(hosts), roster.MaxRanks)
	}
	return hosts, parser.Notice, err
}

// isCut reports whether text seems to end within a line. Some editors never end the last line; their
// files count as cut only if they end within a line of the text before.
func isCut(before, text string) bool {
	endsLine := func(s string) bool {
		s = strings.TrimRight(s, " \t\x00") // UTF-16 has zero bytes
		return s == "" || strings.HasSuffix(s, "\n") || strings.HasSuffix(s, "\r")
	}
	rest, shortened := strings.CutPrefix(before, text)
	return !endsLine(text) && (endsLine(before) || shortened && rest != "" && rest[0] != '\n' && rest[0] != '\r')
}

// isOpenForWriting reports whether a process that this user can inspect has the file open for writing.
func isOpenForWriting(path string) bool {
	path = files.RealPath(path)
	return slices.ContainsFunc(platform.Processes(), func(p platform.Process) bool { return p.Writes(path) })
}
