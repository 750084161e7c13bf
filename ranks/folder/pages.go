package folder

import (
	"context"

	"halorun/internal/lru"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/head"
)

// A reader may have to decode the frames before the one that it is asked for. So the queue reserves
// a run of successive pages for a thread, which takes its batches from there. When nothing else is
// left, an idle thread takes over the second half of the longest run, whose thread may be slow or lost.
const (
	runPages   = 2000 // eight times the distance between the key frames of x264
	batchPages = 128
)

// threadID identifies a thread among those of all members.
type threadID struct {
	member uint32
	number int
}

// takeFor removes the images for a request. The queue must not be empty.
func (q *queue) takeFor(r *request, threads int) []*ticket {
	id := threadID{r.by.member, r.thread}
	run := q.runs[id]
	batchSize := min(max(1, r.batchSize), batchPages)
	switch next := q.first(); {
	case len(run) > 0:
	case next == nil:
		run = q.splitLongestRun(batchSize)
	case next.Page > 0 && q.runs != nil:
		run = q.reserveRun()
	default:
		return q.takeBatch(r.batchSize, threads)
	}

	n := min(len(run), batchSize)
	for n < len(run) && q.together(run[0].Entry, run[n].Entry) {
		n++
	}
	q.runs[id] = run[n:]
	q.count -= n
	q.reserved -= n
	return run[:n]
}

func (q *queue) reserveRun() []*ticket {
	run := []*ticket{q.take()}
	for len(run) < runPages && q.first() != nil && q.first().In == run[0].In {
		run = append(run, q.take())
	}
	run = q.completeWindow(run)
	q.count += len(run)
	q.reserved += len(run)
	return run
}

// splitLongestRun removes the second half of the longest run, or all of it if it fits into a batch.
func (q *queue) splitLongestRun(batchSize int) (longest []*ticket) {
	var owner threadID
	for id, run := range q.runs {
		if len(run) > len(longest) {
			owner, longest = id, run
		}
	}
	left := len(longest) / 2
	if len(longest) <= batchSize {
		left = 0
	}
	for left > 0 && q.together(longest[left-1].Entry, longest[left].Entry) {
		left--
	}
	q.runs[owner] = longest[:left]
	return longest[left:]
}

// openInParts opens a file of the Dispatcher, which sends only the bytes that are read.
func (m *Member) openInParts(w *work) error {
	from := w.toHead()
	if w.Source().IsPart() {
		from.Root = w.head.OpenKnown(w.info())
	}
	f, err := (&links.Set{Root: w.In, Single: true}).Fetch(w.ctx, head.Inputs(noFile), *from)
	if err == nil && w.Source().IsPart() {
		f.Object = keptReads{f.Object, w.info(), &m.reads}
	}
	return w.opened(f, err)
}

// keptReads caches the small reads of a file, since each page reads the headers and the Sample again.
type keptReads struct {
	storage.Object
	info storage.Info
	kept *lru.Cache[smallRead, []byte]
}

type smallRead struct {
	file     storage.Info
	at, size int64
}

func (k keptReads) Unwrap() storage.Object { return k.Object }

func (k keptReads) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	if len(bufs) != 1 || len(bufs[0]) > pageBytes || at+int64(len(bufs[0])) > k.info.Size {
		return k.Object.ReadAt(ctx, at, bufs...)
	}
	const entryBytes = 256
	read := smallRead{k.info, at, int64(len(bufs[0]))}
	b, err := k.kept.Get(ctx, read, storage.KeptBytes, func() ([]byte, int64, error) {
		b := make([]byte, read.size)
		n, err := k.Object.ReadAt(ctx, at, b)
		return b[:n], read.size + entryBytes, err
	})
	return copy(bufs[0], b), err
}
