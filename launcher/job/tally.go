package job

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"halorun/internal/files"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote"
	"halorun/launcher/observe"
	"halorun/launcher/observe/messages"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// tally counts how the pictures of a job end. It follows the records of the dispatcher.
type tally struct {
	log      *slog.Logger
	words    func(string) string
	into     string        // the folder OUTPUT
	joiner   oneFile       // gets all records; may be nil
	planes   *folderStacks // gets the records of planes, which do not count
	table    *manyTable    // gets all records; may be nil
	file     string        // the name of OUTPUT, with a joiner
	details  io.WriteCloser
	stop     func()       // closes details even if a write blocks
	listed   atomic.Int64 // how many pictures so far
	complete atomic.Bool  // the list is complete

	mu       sync.Mutex
	done     int
	resumed  int
	failures []failure
	final    int             // failures that only a job with other options avoids
	lost     error           // a write error of details
	told     map[string]bool // reasons of failures; nil unless pages share chunks, and so their damage
	traced   bool            // a traceback has been logged
	notices  notices
	sidecars sidecars
}

// failure is a picture that failed.
type failure struct{ in, reason string }

// failureOf returns a picture's failure. For a page, the reason includes its number.
func failureOf(r *folder.Record) failure {
	if r.Page > 0 {
		return failure{r.In, fmt.Sprintf("page %d: %s", r.Page, r.Reason)}
	}
	return failure{r.In, r.Reason}
}

// PicturesReport counts the pictures in a report.
type PicturesReport struct {
	Done int `json:"done"` // by this attempt
	// Failed counts failures of this attempt, and permanent ones of earlier attempts.
	Failed  int `json:"failed"`
	Resumed int `json:"resumed"` // done by earlier attempts
}

func (f *manyRun) newTally(ctx context.Context) (*tally, error) {
	t := &tally{log: f.Log, words: f.Words, into: f.into, joiner: f.one, planes: &f.stacks, table: f.table, file: filepath.Base(f.Output), sidecars: sidecars{read: f.Read, listed: f.catalog.Saw}}
	if s, ok := f.one.(*stacking); ok {
		t.notices.only = f.Input
		if s.links != nil {
			t.told = make(map[string]bool)
		}
	}
	if f.Many.List != "-" { // files that stdin names may arrive after a listing
		t.sidecars.folders = make(map[string]bool)
	}
	if name := f.Many.Log; name != "" {
		details, stop, err := files.Create(ctx, name)
		if err != nil {
			return nil, &sink.Error{Name: name, Err: err}
		}
		t.details, t.stop = details, stop
	}
	return t, nil
}

// follow counts the new records of the dispatcher.
func (t *tally) follow(d *folder.Dispatcher) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range d.Recorded() {
		if t.planes.take(r) {
			t.table.collect(r, true)
			continue
		}
		t.translate(r)
		switch r.State {
		case folder.Done:
			t.done++
			if _, index := t.joiner.(*indexing); !index {
				r.Notices = append(r.Notices, t.sidecars.notices(r.In)...)
			}
		case folder.Failed:
			t.failed(r)
		default:
			continue
		}
		t.detail(r)
	}
	return t.lost
}

// translate replaces the names of options in a record by those that the user knows.
func (t *tally) translate(r *folder.Record) {
	if r.Traceback == "" { // the text of an exception is the user's
		r.Reason = t.words(r.Reason)
	}
	for i, text := range r.Notices {
		r.Notices[i] = t.words(text)
	}
}

// failed adds a failure and logs it. The caller holds the lock.
func (t *tally) failed(r *folder.Record) {
	f := failureOf(r)
	t.failures = append(t.failures, f)
	if r.Paged {
		t.final++
	}
	if t.told[r.Reason] {
		return
	} else if t.told != nil {
		t.told[r.Reason] = true
	}
	t.log.Error(f.line())
	t.logTraceback(r.Traceback)
}

func (f failure) line() string { return messages.OneLine(f.in + ": " + f.reason) }

// fail adds the failure of a picture that no rank will get.
func (t *tally) fail(e *folder.Entry, reason string) {
	t.failAs(&folder.Record{In: e.In, Page: e.Page, State: folder.Failed, Kind: folder.BadData, Reason: reason})
}

func (t *tally) failAs(r *folder.Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failed(r)
	t.detail(r)
}

// resume adds a picture that an earlier attempt has finished.
func (t *tally) resume(r *folder.Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.translate(r)
	if r.State == folder.Failed {
		t.failed(r)
	} else {
		t.resumed++
	}
	line := *r
	if line.State == folder.Done {
		line.State = "resumed"
	}
	t.detail(&line)
}

// PictureLine is a line of Many.Log. Scripts rely on its names.
type PictureLine struct {
	Input   string  `json:"input"`
	Page    int     `json:"page,omitempty"` // if each page is a picture
	Output  string  `json:"output"`
	State   string  `json:"state"` // done, failed or resumed
	Kind    string  `json:"kind"`  // of a failure: data, io, rank or code
	Reason  string  `json:"reason"`
	Width   int     `json:"width"`
	Height  int     `json:"height"`
	Bytes   int64   `json:"bytes"` // of the output
	Rank    int     `json:"rank"`
	Seconds float64 `json:"seconds"`

	Notices []string `json:"notices,omitempty"`
}

// detail collects a picture's notices and writes its line of Many.Log. The caller holds the lock.
func (t *tally) detail(r *folder.Record) {
	out := r.Out
	if t.joiner != nil {
		t.joiner.collect(r)
		out = t.file
	}
	t.table.collect(r, false)
	t.notices.add(r)
	if t.details == nil || t.lost != nil {
		return
	}
	b, err := json.Marshal(PictureLine{r.In, r.Page, out, r.State, r.Kind, r.Reason, r.Width, r.Height, r.Bytes, r.Rank, r.Seconds, r.Notices})
	if err == nil {
		_, err = t.details.Write(append(b, '\n'))
	}
	if err != nil {
		t.lost = fmt.Errorf("write the pictures log: %w", err)
	}
}

// logNotices logs the notices about pictures.
func (t *tally) logNotices() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, line := range t.notices.lines() {
		t.log.Info(t.words(line))
	}
}

// ended returns how many pictures are done, and how many are done or have failed.
func (t *tally) ended() (done, all int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	done = t.done + t.resumed
	return done, done + len(t.failures)
}

// count returns how many pictures have been listed so far.
func (t *tally) count() int { return int(t.listed.Load()) }

// counted returns the counts for those who watch the job.
func (t *tally) counted() observe.Pictures {
	sum := t.sum()
	return observe.Pictures{Done: sum.Done, Failed: sum.Failed, Resumed: sum.Resumed, All: t.count(), Listed: t.complete.Load()}
}

func (t *tally) sum() *PicturesReport {
	t.mu.Lock()
	defer t.mu.Unlock()
	return &PicturesReport{t.done, len(t.failures), t.resumed}
}

// failedName is the name of the list of failed pictures, in the output folder.
const failedName = "failed.tsv"

// writeFailed writes the list of failed pictures, or removes an old list. It returns its name. A job that has
// failed does not wait long for a store, which may be the cause.
func (t *tally) writeFailed(ctx context.Context, to anywhere.Store, hasFailed bool) (string, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var list []byte
	for _, f := range t.failures {
		list = fmt.Appendf(list, "%s\t%s\n", tsv.Replace(f.in), tsv.Replace(f.reason))
	}
	if hasFailed {
		var cancel func()
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), patience)
		defer cancel()
	}
	name := storage.Join(t.into, failedName)
	var err error
	switch {
	case !to.IsRemote(name):
		err = putOrRemove(name, list)
	case list != nil:
		_, err = to.Remote.Put(ctx, name, int64(len(list)), storage.Bytes(list), remote.Condition{})
	default: // most jobs then need no right to delete
		if _, missing := to.Describe(ctx, name); missing == nil {
			err = to.Remote.Remove(ctx, name)
		}
	}
	if err != nil {
		return name, &sink.Error{Name: name, Err: err}
	}
	return name, nil
}

// putOrRemove replaces a file, or removes it if content is nil.
func putOrRemove(path string, content []byte) error {
	if content != nil {
		p, err := files.NewPending(path)
		if err != nil {
			return err
		}
		return p.Put(content)
	}
	if st, err := os.Lstat(path); err == nil && st.Mode().IsRegular() {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// tsv escapes a text so that it is one field.
var tsv = strings.NewReplacer("\\", `\\`, "\t", `\t`, "\n", `\n`, "\r", `\r`)

func (t *tally) close() {
	if t.details != nil {
		t.stop()
		t.details.Close()
	}
}
