package ledger

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/s2"

	"halorun/internal/files"
	"halorun/internal/platform"
)

// Options are the options of a Writer.
type Options struct {
	// SegmentBytes is the size at which a new segment begins; 0 means 64 MiB. Only a record that is
	// larger by itself exceeds it.
	SegmentBytes int64

	// For tests; both may be nil. If WriteFault returns an error, it replaces the next
	// write. Damage reports whether to damage the record of a tile of that stage.
	WriteFault func() error
	Damage     func(stage int) bool
}

const (
	defaultSegment = 64 << 20
	// maxFull limits the files that stay open until the next Sync.
	maxFull = 16
)

// Writer appends the finished tiles of one process to the ledger. It is safe for concurrent use.
// After an error of the file, every later call returns the same error; records added earlier stay
// valid.
type Writer struct {
	dir, name string
	id        JobID
	sealed    sealer
	options   Options
	buffers   buffers

	mu      sync.Mutex
	err     error      // the first error; nothing is written after it
	file    *os.File   // the current segment; nil before the first record
	at      int64      // size of the current segment
	number  int        // number of the current segment, from 1
	bytes   int64      // size of all segments
	full    []*os.File // earlier segments, not yet synced
	folders []string   // folders with new entries, not yet synced

	synced   int64      // the first bytes of all segments that are durable
	syncing  bool       // a goroutine is syncing, without holding mu
	syncDone *sync.Cond // signals that syncing has become false
}

// Create returns a Writer of the segments NAME.0001.seg, NAME.0002.seg and so on in dir. It creates
// dir if necessary, and the first file with the first record. Each Writer needs a new name.
func Create(dir, name string, id JobID, options Options) (*Writer, error) {
	if name != filepath.Base(name) {
		return nil, fmt.Errorf("invalid segment name %q", name)
	}
	w := &Writer{dir: dir, name: name, id: id, sealed: newSealer(id), options: options}
	w.syncDone = sync.NewCond(&w.mu)
	if w.options.SegmentBytes == 0 {
		w.options.SegmentBytes = defaultSegment
	}
	w.folders = []string{filepath.Dir(filepath.Clean(dir))} // dir itself may be new
	for at := filepath.Clean(dir); missing(at) && at != filepath.Dir(at); at = filepath.Dir(at) {
		w.folders = append(w.folders, filepath.Dir(at))
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	return w, nil
}

func missing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// Add records a finished tile. If rows is nil, the rows are in the temporary output and e.Sum is
// their checksum. Otherwise the ledger stores the rows and computes their checksum. After Add
// returns nil, the record survives the end of the process.
func (w *Writer) Add(e Entry, rows [][]byte) error {
	_, err := w.Store(e, rows)
	return err
}

// Store records a finished tile with its rows, and returns where they lie in the ledger.
func (w *Writer) Store(e Entry, rows [][]byte) (Place, error) {
	place, err := w.add(e, rows)
	if err != nil {
		return Place{}, fmt.Errorf("record %s: %w", e.name(), err)
	}
	return place, nil
}

// Place says where the payload of a record lies on the disk.
type Place struct {
	path     string
	at, size int64
}

// Discard gives the disk's space of the payload back, where the file system can do that. The record then counts as
// damaged. The zero Place has no payload.
func (p Place) Discard() {
	if f, err := os.OpenFile(p.path, os.O_WRONLY, 0); err == nil {
		platform.Discard(f, p.at, p.size)
		f.Close()
	}
}

func (w *Writer) add(e Entry, rows [][]byte) (Place, error) {
	if err := e.check(); err != nil {
		return Place{}, err
	}
	if rows == nil {
		b := make([]byte, recordSize)
		recordOf(e, kindInPlace).put(b)
		return w.append(b, w.damaged(e))
	}
	if err := e.checkRows(rows); err != nil {
		return Place{}, err
	}
	if err := w.failed(); err != nil {
		return Place{}, err // before compressing for nothing
	}
	size := e.size()
	plain := w.buffers.get(recordSize + size)
	defer w.buffers.put(plain)
	at := recordSize
	for _, r := range rows {
		at += copy((*plain)[at:], r)
	}
	e.Sum = xxhash.Sum64((*plain)[recordSize:])
	b, k := *plain, kindPlain
	if isWorthPacking(b[recordSize:]) {
		packed := w.buffers.get(recordSize + s2.MaxEncodedLen(size))
		defer w.buffers.put(packed)
		//lint:ignore SA1019 stored ledgers have S2
		if n := len(s2.Encode((*packed)[recordSize:], b[recordSize:])); n < size {
			b, k = (*packed)[:recordSize+n], kindPacked
		}
	}
	recordOf(e, k).put(b)
	return w.append(b, w.damaged(e))
}

// isWorthPacking reports whether a sample shrinks to a third. Packing noisy rows takes several
// times as long as writing them.
func isWorthPacking(b []byte) bool {
	const sample = 8 << 10
	if len(b) < 4*sample {
		return true
	}
	packed := s2.EstimateBlockSize(b[len(b)/2:][:sample])
	return packed >= 0 && packed < sample/3
}

func (w *Writer) damaged(e Entry) bool { return w.options.Damage != nil && w.options.Damage(e.Stage) }

// AddInput records the checksums of consecutive row groups of INPUT as they were read. The first of
// them has the number group.
func (w *Writer) AddInput(group int64, sums []uint64) error {
	if group < 0 || group > math.MaxInt64-int64(len(sums)) {
		return fmt.Errorf("record INPUT: invalid group %d", group)
	}
	for len(sums) > 0 {
		n := min(len(sums), maxSums)
		b := make([]byte, recordSize, recordSize+8*n)
		for _, s := range sums[:n] {
			b = binary.LittleEndian.AppendUint64(b, s)
		}
		record{kind: kindInput, lo: uint64(group), hi: uint64(group) + uint64(n)}.put(b)
		if _, err := w.append(b, false); err != nil {
			return fmt.Errorf("record INPUT: %w", err)
		}
		group, sums = group+int64(n), sums[n:]
	}
	return nil
}

// append seals a record with its payload and writes it.
func (w *Writer) append(b []byte, damaged bool) (place Place, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == nil {
		w.err = w.rotate(int64(len(b)))
	}
	if w.err == nil {
		binary.LittleEndian.PutUint64(b[recordSealAt:], w.sealed.seal(b, w.at))
		if damaged {
			b[len(b)-1] ^= 1
		}
		place = Place{w.file.Name(), w.at + recordSize, int64(len(b) - recordSize)}
		w.err = w.write(b)
	}
	return place, w.err
}

// rotate begins a new segment if there is none yet, or if n more bytes would exceed its limit.
func (w *Writer) rotate(n int64) error {
	for w.file == nil || w.at > headerSize && n > w.options.SegmentBytes-w.at {
		if len(w.full) < maxFull {
			return w.begin()
		}
		// sync releases mu. Meanwhile another goroutine may begin the segment or fail.
		if err := w.sync(w.bytes); err != nil {
			return err
		}
		if w.err != nil {
			return w.err
		}
	}
	return nil
}

func (w *Writer) begin() error {
	path := filepath.Join(w.dir, fmt.Sprintf("%s.%04d%s", w.name, w.number+1, suffix))
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if w.file != nil {
		w.full = append(w.full, w.file)
	}
	w.folders = append(w.folders, w.dir)
	w.file, w.at = f, 0
	w.number++
	return w.write(header(w.id))
}

// write appends all of b, or nothing.
func (w *Writer) write(b []byte) error {
	var err error
	if w.options.WriteFault != nil {
		err = w.options.WriteFault()
	}
	if err == nil {
		_, err = w.file.WriteAt(b, w.at)
	}
	if err != nil {
		_ = w.file.Truncate(w.at) // best effort: readers skip an incomplete record
		return err
	}
	w.at += int64(len(b))
	w.bytes += int64(len(b))
	return nil
}

func (w *Writer) failed() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// Sync writes all records added so far to the disk, so that they survive a crash of the host. Calls
// that wait for a running sync share the next one.
func (w *Writer) Sync() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil {
		return fmt.Errorf("sync the ledger: %w", w.err)
	}
	if err := w.sync(w.bytes); err != nil {
		return fmt.Errorf("sync the ledger: %w", err)
	}
	return nil
}

// sync returns when the first want bytes are durable. It releases mu while it writes.
func (w *Writer) sync(want int64) error {
	for w.synced < want {
		if w.err != nil {
			return w.err
		}
		if w.syncing {
			w.syncDone.Wait()
			continue
		}
		w.syncing = true
		last, full, folders, upTo := w.file, w.full, w.folders, w.bytes
		w.full, w.folders = nil, nil
		w.mu.Unlock()
		err := syncAll(last, full, folders)
		w.mu.Lock()
		w.syncing = false
		w.syncDone.Broadcast()
		if err != nil {
			// After an error the kernel may drop the unwritten data, and the next fdatasync then
			// reports success.
			w.err = cmp.Or(w.err, err)
			return err
		}
		w.synced = upTo
	}
	return nil
}

// SyncData syncs a file of the ledger. The simulation replaces it, to know what a power cut would leave.
var SyncData = platform.SyncData

// syncAll syncs the current segment, the earlier segments (which it then closes) and the folders.
func syncAll(last *os.File, full []*os.File, folders []string) error {
	var errs []error
	for _, f := range full {
		errs = append(errs, SyncData(f), f.Close())
	}
	errs = append(errs, SyncData(last))
	slices.Sort(folders)
	for _, dir := range slices.Compact(folders) {
		errs = append(errs, files.SyncFolder(dir))
	}
	return errors.Join(errs...)
}

// Close closes the files without syncing them.
func (w *Writer) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err = cmp.Or(w.err, fs.ErrClosed)
	for w.syncing {
		w.syncDone.Wait()
	}
	files := w.full
	if w.file != nil {
		files = append(files, w.file)
	}
	w.full, w.file = nil, nil
	var errs []error
	for _, f := range files {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}

// Bytes returns the number of bytes written so far.
func (w *Writer) Bytes() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.bytes
}
