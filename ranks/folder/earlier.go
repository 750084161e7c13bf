package folder

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"

	"halorun/internal/notice"
	"halorun/internal/pathmap"
	"halorun/internal/platform"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/ranks/checkpoint/journal"
)

// Earlier finds the latest record of each image from earlier attempts at a job. It holds only their
// places, so the journal must stay open. It is safe for concurrent use, and nil has no records.
type Earlier struct {
	// Defaults is given to the records that have none.
	Defaults string

	places  pathmap.Map[recordPlace] // by Source.key
	pieces  map[int64][]int64        // of the records with tables, by their offsets
	headers map[string]int64         // the offsets of their records, by headersKey
	builds  pathmap.Map[struct{}]
	paged   bool

	mu      sync.Mutex
	journal *journal.Reader
	last    *Record // the steps for an image ask for its record one after the other
	lastID  pathmap.ID
	err     error
}

// recordPlace is the offset of a record in the journal, and what later records say about it.
type recordPlace struct {
	at       int64
	build    pathmap.ID
	unproven bool
}

// Source identifies an image: the path of its input, the page, and the name of the polygon.
type Source struct {
	In      string
	Page    int
	Polygon string
}

// Source returns the image of an entry.
func (e *Entry) Source() Source { return Source{e.In, e.Page, e.Polygon.Name} }

// Source returns the image of a record.
func (r *Record) Source() Source { return Source{r.In, r.Page, r.Polygon.Name} }

// IsPart reports whether other images may have the same input.
func (s Source) IsPart() bool { return s.Page > 0 || s.Polygon != "" }

func (s Source) key() string {
	if s.Polygon != "" {
		return s.In + "#" + strconv.Itoa(s.Page) + "\x00" + s.Polygon
	}
	return s.In + "#" + strconv.Itoa(s.Page)
}

// Of returns the record of an image, or nil.
func (all *Earlier) Of(e *Entry) *Record { return all.OfSource(e.Source()) }

// OfSource is Of without an entry.
func (all *Earlier) OfSource(s Source) *Record {
	if all.Len() == 0 {
		return nil
	}
	return all.record(all.places.Find(s.key()))
}

// Len returns the number of images with a record.
func (all *Earlier) Len() int {
	if all == nil {
		return 0
	}
	return all.places.Len()
}

// HasPages reports whether any record is that of a page.
func (all *Earlier) HasPages() bool { return all != nil && all.paged }

// All yields the records, the latest one last.
func (all *Earlier) All(yield func(*Record) bool) {
	images := make([]pathmap.ID, all.Len())
	for i := range images {
		images[i] = pathmap.ID(i + 1)
	}
	slices.SortFunc(images, func(a, b pathmap.ID) int { return cmp.Compare(all.places.At(a).at, all.places.At(b).at) })

	for _, image := range images {
		if r := all.record(image); r != nil && !yield(r) {
			return
		}
	}
}

// Err returns the first error in reading a record again. Such a record seems to be missing.
func (all *Earlier) Err() error {
	if all == nil {
		return nil
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.err
}

// record returns nil for 0.
func (all *Earlier) record(id pathmap.ID) *Record {
	if id == 0 {
		return nil
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if id == all.lastID {
		return all.last
	}

	place := all.places.At(id)
	b, unread := all.journal.RecordAt(place.at)
	r, err := parseRecord(b)
	if err != nil {
		all.err = cmp.Or(all.err, fmt.Errorf("cannot read its list of finished images again: %w", cmp.Or(unread, err)))
		return nil
	}
	r.Build, r.unproven = all.builds.Path(place.build), place.unproven
	r.Defaults = cmp.Or(r.Defaults, all.Defaults)
	if pieces := all.pieces[place.at]; pieces != nil && r.Table != nil {
		r.Table.at = pieces
	} else {
		r.Table = nil
	}
	all.last, all.lastID = r, id
	return r
}

func parseRecord(b []byte) (*Record, error) {
	r := new(Record)
	err := json.Unmarshal(b, r)
	r.Notices.Add(notice.Plain(r.OldNotices...)...)
	r.OldNotices = nil
	return r, err
}

// Next returns the next record of a journal, or nil if there is none yet.
func Next(r *journal.Reader) (*Record, error) {
	record, _, err := make(unclaimedPieces).next(r)
	return record, err
}

// next returns the next record of a journal and its offset, or nil if there is none yet. It
// collects the pieces of tables on its way.
func (l unclaimedPieces) next(r *journal.Reader) (*Record, int64, error) {
	for {
		b, err := r.Next()
		if b == nil || err != nil {
			return nil, 0, err
		}
		if isRows(b) {
			l.add(b, r.Last())
			continue
		}
		record, err := parseRecord(b)
		l.claim(record)
		return record, r.Last(), err
	}
}

// ReadEarlier reads a journal. It marks outputs as unproven if they may have been lost when the
// machine went down. It ignores failures under another version of the program, because this version
// may be able to read the image.
func ReadEarlier(f io.ReaderAt, id journal.ID, boot, version string) (*Earlier, error) {
	all := &Earlier{journal: journal.NewReader(f, id), pieces: make(map[int64][]int64), headers: make(map[string]int64)}
	var attempt *Record
	var unproven []pathmap.ID // of this attempt
	r, loose := journal.NewReader(f, id), make(unclaimedPieces)
	for {
		one, at, err := loose.next(r)
		if err != nil {
			return nil, err
		}
		switch {
		case one == nil:
			return all, nil
		case one.Attempt != "":
			attempt, unproven = one, nil
		case one.Headers != nil:
			all.headers[one.In] = at
		case one.Synced:
			unproven = slices.DeleteFunc(unproven, func(image pathmap.ID) bool {
				place := all.places.At(image)
				place.unproven = place.unproven && place.at >= one.Bytes
				return !place.unproven
			})
		case one.State == "" && one.Build != "": // from Dispatcher.Confirm
			if image := all.places.Find(one.Source().key()); image != 0 {
				all.places.At(image).build = all.builds.Add(one.Build)
			}
		case !one.ends(), one.State == Failed && (attempt == nil || attempt.Version != version):
		default:
			image := all.add(one, at)
			if one.State == Done && !one.Durable && (attempt == nil || attempt.Boot != boot || boot == "") {
				all.places.At(image).unproven = true
				unproven = append(unproven, image)
			}
		}
	}
}

// add makes a record the latest of its image.
func (all *Earlier) add(r *Record, at int64) pathmap.ID {
	image := all.places.Add(r.Source().key())
	place := all.places.At(image)
	if place.build != 0 {
		delete(all.pieces, place.at)
	}
	*place = recordPlace{at: at, build: all.builds.Add(r.Build)}
	if r.Table != nil {
		all.pieces[at] = r.Table.at
	}
	all.paged = all.paged || r.Page > 0
	return image
}

// Counts reports whether the record makes it unnecessary to compute the image again. The input and
// its partners must be unchanged, and either the output exists or the image itself is bad.
func (r *Record) Counts(ctx context.Context, e *Entry, outputs *Outputs) bool {
	if r == nil {
		return false
	}
	sameInput := r.Source() == e.Source() && r.Size == e.Size && r.Tag == e.Tag
	if !sameInput || r.Out != e.Out || r.State == Failed && r.Kind != BadData {
		return false
	}
	if r.With != e.partnersSum() || !r.hasTime(e.ModTime) || r.State == Done && !r.IsAmong(ctx, outputs) {
		return false
	}
	if e.Tag != "" {
		return true
	}
	// The root of a group differs between builds. Its pattern, its files and the job's settings decide it.
	if e.Links != nil && e.Links.List != nil {
		return bytes.HasSuffix(r.Sample, e.withLinks(nil))
	}
	f, err := e.Open(ctx)
	if err != nil {
		return false
	}
	defer f.Close()
	sample, err := e.Sample(f)
	return err == nil && bytes.Equal(sample, r.Sample)
}

// IsAmong reports whether the recorded output is there, unchanged.
func (r *Record) IsAmong(ctx context.Context, outputs *Outputs) bool {
	return r.State == Done && outputs.has(ctx, r)
}

// isAt reports whether the recorded output is at path. f is nil unless it has many files.
func (r *Record) isAt(ctx context.Context, path string, f *storage.Folder) bool {
	if f != nil {
		size, written, err := measureFolder(ctx, path, f, false, r.Written != nil)
		return err == nil && size == r.Bytes && bytes.Equal(written, r.Written) && (!r.unproven || allOnDisk(path, f))
	}
	var st unix.Stat_t
	err := platform.FreshStat(path, &st)
	if err != nil || st.Mode&unix.S_IFMT != unix.S_IFREG || st.Size != r.Bytes || r.unproven && !onDisk(path, r.Bytes) {
		return false
	}
	return r.Written == nil || hasSample(ctx, path, r.Written)
}

func hasSample(ctx context.Context, path string, want []byte) bool {
	sample, err := sampleOf(ctx, path)
	return err == nil && bytes.Equal(sample, want)
}

// onDisk reports whether a file that was written before the machine went down certainly has all its
// bytes.
func onDisk(path string, size int64) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	if disk, _ := platform.DiskOf(f); !disk.Ordered {
		return false
	}
	hole, err := unix.Seek(int(f.Fd()), 0, unix.SEEK_HOLE)
	if err != nil || hole < size {
		return false
	}
	// Reserved space stops being a hole as soon as a program reads it. Data that is still on its way
	// to the disk, as in a file that was copied here, does not count as lost.
	return !platform.HasUnwritten(f, size) || (f.Sync() == nil && !platform.HasUnwritten(f, size))
}

// allOnDisk reports whether each file of an output certainly has all its bytes.
func allOnDisk(path string, f *storage.Folder) bool {
	all, err := local.Files(path, f, false)
	return err == nil && !slices.ContainsFunc(all, func(file storage.Info) bool { return !onDisk(file.Name, file.Size) })
}

// Begin appends the start of an attempt to a journal.
func Begin(log *journal.Log, attempt, boot, version string) error {
	b, err := json.Marshal(Record{Attempt: attempt, Boot: boot, Version: version})
	if err != nil {
		return err
	}
	return log.Append(b)
}
