package job

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/recipe"
	"halorun/internal/secret"
	"halorun/internal/storage"
	"halorun/kernels"
	"halorun/launcher/observe"
	"halorun/launcher/observe/messages"
	"halorun/ranks/folder"
)

// tally counts how the images of a job end. It follows the records of the dispatcher.
type tally struct {
	*Request
	job       collector
	imagesLog *imagesLog   // nil without Request.ImagesLog
	listed    atomic.Int64 // how many images so far
	complete  atomic.Bool  // the list is complete

	mu       sync.Mutex
	done     int
	resumed  int
	inputs   nameSet // that have ended
	folders  nameSet // of those
	failures []failure
	final    int  // failures that only a job with other options avoids
	traced   bool // a traceback has been logged
	notices  notices
	blocks   recipe.Blocks // of the images that are done
	seams    *kernels.SeamCounts

	before, after int64 // bytes of the images that this attempt has done
	pixels        int64
	paged         map[string]bool // the inputs with pages that before includes
}

// collector is the part of a tally that depends on the job.
type collector interface {
	// collect takes the record of an image that has ended, and may change its notices. It returns the name that the
	// image's output has for the user. The tally makes one call at a time.
	collect(*folder.Record) (output string)
}

// failure is an image that failed.
type failure struct{ in, reason string }

// failureOf returns an image's failure. For a page or a polygon, the reason includes its number.
func failureOf(r *folder.Record, w notice.Wording) failure {
	reason := files.WithLimitRemedy(r.Reason).In(w)
	if r.Polygon.Number > 0 {
		reason = fmt.Sprintf("polygon %d: %s", r.Polygon.Number, reason)
	}
	if r.Page > 0 {
		reason = fmt.Sprintf("page %d: %s", r.Page, reason)
	}
	return failure{r.In, reason}
}

// ImagesReport counts the images in a report.
type ImagesReport struct {
	Done int `json:"done"` // by this attempt
	// Failed counts failures of this attempt, and permanent ones of earlier attempts.
	Failed  int `json:"failed"`
	Resumed int `json:"resumed"` // done by earlier attempts
}

func newTally(ctx context.Context, o *Request, job collector) (*tally, error) {
	imagesLog, err := createImagesLog(ctx, o.ImagesLog)
	if err != nil {
		return nil, err
	}
	return &tally{
		Request: o, job: job, imagesLog: imagesLog,
		notices: notices{known: make(map[string]*noticeCount)}, paged: make(map[string]bool),
	}, nil
}

// follow counts the new records of the dispatcher.
func (t *tally) follow(d *folder.Dispatcher) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range d.Recorded() {
		switch r.State {
		case folder.Done:
			t.done++
			t.addBytes(r)
		case folder.Failed:
			t.failed(r)
		default:
			continue
		}
		t.forward(r)
	}
	return t.imagesLog.failure()
}

// addBytes counts the sizes of an image that is done. The caller holds the lock.
func (t *tally) addBytes(r *folder.Record) {
	t.after += r.Bytes
	t.pixels += r.Pixels()
	if !t.paged[r.In] {
		t.before += r.Size
	}
	if r.Source().IsPart() {
		t.paged[r.In] = true
	}
}

// failed adds a failure and logs it. The caller holds the lock.
func (t *tally) failed(r *folder.Record) {
	f := failureOf(r, t.Wording)
	t.failures = append(t.failures, f)
	if r.Paged {
		t.final++
	}
	t.Log.Error(f.line())
	t.logTraceback(r.Traceback)
}

// logTraceback logs the first traceback of a job. Later ones are mostly the same. The caller holds the lock.
func (t *tally) logTraceback(text string) {
	if text == "" || t.traced {
		return
	}
	t.traced = true
	for line := range strings.Lines(text) {
		t.Log.Error("| " + secret.Hide(line)) // the log would drop an indent at the start of a line
	}
}

func (f failure) line() string { return messages.OneLine(f.in + ": " + f.reason) }

// fail adds the failure of an image that no rank will get.
func (t *tally) fail(e *folder.Entry, kind notice.Fault, reason notice.Text) {
	r := &folder.Record{In: e.In, Page: e.Page, Polygon: e.Polygon, State: folder.Failed, Kind: folder.KindOf(kind), Reason: reason}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failed(r)
	t.forward(r)
}

// resume adds an image that an earlier attempt has finished.
func (t *tally) resume(r *folder.Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r.State == folder.Failed {
		t.failed(r)
	} else {
		t.resumed++
	}
	line := *r
	if line.State == folder.Done {
		line.State = "resumed"
	}
	t.forward(&line)
}

// forward hands an image's record to the job, the notices and the log. The caller holds the lock.
func (t *tally) forward(r *folder.Record) {
	t.inputs.add(r.In)
	t.folders.add(storage.Dir(r.In))
	output := t.job.collect(r)
	if r.State != folder.Failed {
		t.blocks, t.seams = t.blocks.Plus(r.Blocks), t.seams.Plus(r.Seams)
	}
	if r.State == folder.Done || !t.Many.Update { // an earlier update has shown the others
		shown := *r
		shown.Notices = t.Groups.ForAll(r.Notices)
		t.notices.add(&shown)
	}
	t.imagesLog.write(r, output, t.Wording)
}

// ended returns how many images are done, and how many are done or have failed.
func (t *tally) ended() (done, all int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	done = t.done + t.resumed
	return done, done + len(t.failures)
}

// count returns how many images have been listed so far.
func (t *tally) count() int { return int(t.listed.Load()) }

// counted returns the counts for those who watch the job.
func (t *tally) counted() observe.Images {
	sum := t.sum()
	return observe.Images{Done: sum.Done, Failed: sum.Failed, Resumed: sum.Resumed, All: t.count(), Listed: t.complete.Load()}
}

// summarize logs the notices about images, and adds the sums of bytes, seams and blocks to a report.
func (t *tally) summarize(r *Report) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.notices.log(noticeLog{t.Request, r})
	r.BytesBefore, r.BytesAfter = t.before, t.after
	r.Pixels = t.pixels
	r.Seams = t.seams
	if r.Mask != nil {
		r.Mask.Blocks = t.blocks
	}
}

func (t *tally) sum() *ImagesReport {
	t.mu.Lock()
	defer t.mu.Unlock()
	return &ImagesReport{t.done, len(t.failures), t.resumed}
}
