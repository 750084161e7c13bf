package folder

import (
	"context"
	"encoding/json"

	"halorun/internal/raster/links"
	"halorun/ranks/checkpoint/journal"
)

// A reader such as dicom needs the headers of all files to tell which images there are. Members read
// them before the first image is added, and the journal keeps them for later attempts.

// mostHeaderBytes fit into a message.
const mostHeaderBytes = 12 << 20

// Headers has a member call worker.Reader.Headers for Set.Behind. It returns nil if that fails.
func (d *Dispatcher) Headers(ctx context.Context, files *links.Set) []byte {
	r, err := d.Do(ctx, Entry{In: files.Root, Store: d.job.Store, Links: files, OnlyHeaders: true})
	if err != nil || r.Headers == nil {
		return nil
	}
	b, _ := json.Marshal(Record{In: headersKey(files), Headers: r.Headers}) // it has come from JSON
	// The journal of an update lies in OUTPUT, and headers have the dates of examinations.
	if d.record.log != nil && !d.job.Update && len(b) <= journal.MaxRecord {
		d.record.check(d.record.log.Append(b))
	}
	return r.Headers
}

// AwaitEnd deals out nothing until End is called, as if the members had not started yet.
func (d *Dispatcher) AwaitEnd() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.awaitsEnd, d.turns = true, 0
}

func headersKey(files *links.Set) string { return files.Sum + files.Exact + Build() }

// Headers returns what Dispatcher.Headers has returned for the same files, or nil.
func (all *Earlier) Headers(files *links.Set) []byte {
	if all == nil || all.headers[headersKey(files)] == 0 {
		return nil
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	b, _ := all.journal.RecordAt(all.headers[headersKey(files)])
	r, _ := parseRecord(b) // after an error, they are read again
	return r.Headers
}

// readHeaders does all that an entry with OnlyHeaders needs. After an error, the launcher reads them itself.
func (th *thread) readHeaders(ctx context.Context, w *work) error {
	defer th.forget(w)
	r := &Record{N: w.N}
	if w.origin().open(ctx, th, w) == nil {
		r.Headers, _ = th.job.Read.Reader.Headers(w.file, w.Links.Behind)
	}
	w.close()
	if len(r.Headers) > mostHeaderBytes {
		r.Headers = nil
	}
	return sendEnds(ctx, th.link, th.number, []*Record{r})
}
