package ledger

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/cespare/xxhash/v2"
)

// Version is the version of the segment format. Readers ignore segments of other versions.
const Version = 1

const (
	headerSize   = 56 // of a segment
	headerSumAt  = 48
	recordSize   = 72 // without the payload
	recordSealAt = 64

	headerMagic = "halorunL"
	recordMagic = "\xd7rec"

	// MostBytes is the largest size of a tile's rows in bytes.
	MostBytes = 1 << 30
	// maxSums limits the checksums in one record, because Open holds them all in memory.
	maxSums = 1 << 17
)

// JobID is the identity of a job. Every segment contains it; readers ignore segments of other jobs.
type JobID [32]byte

// Entry is a finished tile: rows Lo to Hi-1 of the result of a stage.
type Entry struct {
	Stage, Lo, Hi int
	RowBytes      int    // at least 1
	Sum           uint64 // the XXH64 of the rows
	Stored        bool   // whether the ledger holds the rows, not the temporary output
}

// name returns the tile's name for messages.
func (e Entry) name() string {
	return fmt.Sprintf("rows %d to %d of stage %d", e.Lo, e.Hi, e.Stage)
}

// size returns the size of all rows in bytes.
func (e Entry) size() int { return (e.Hi - e.Lo) * e.RowBytes }

// check returns an error unless the entry is within its limits, so that size cannot overflow.
func (e Entry) check() error {
	if e.Stage < 0 || e.Lo < 0 || e.Lo >= e.Hi || e.RowBytes < 1 || e.Hi-e.Lo > MostBytes/e.RowBytes {
		return fmt.Errorf("invalid tile: %s, %d bytes per row; a tile has 1 byte to 1 GiB", e.name(), e.RowBytes)
	}
	return nil
}

// checkRows returns an error unless rows have the entry's shape.
func (e Entry) checkRows(rows [][]byte) error {
	if len(rows) != e.Hi-e.Lo {
		return fmt.Errorf("%s: got %d rows, want %d", e.name(), len(rows), e.Hi-e.Lo)
	}
	for i, r := range rows {
		if len(r) != e.RowBytes {
			return fmt.Errorf("row %d of stage %d has %d bytes, want %d", e.Lo+i, e.Stage, len(r), e.RowBytes)
		}
	}
	return nil
}

// Sum returns the XXH64 of the concatenated rows. XXH3 would be as fast by itself, but it uses
// AVX-512, after which all other work on the processor runs some percent slower.
func Sum(rows [][]byte) uint64 {
	if len(rows) == 1 {
		return xxhash.Sum64(rows[0])
	}
	h := xxhash.New()
	for _, r := range rows {
		_, _ = h.Write(r) // never fails
	}
	return h.Sum64()
}

// header returns the header of the job's segments.
func header(id JobID) []byte {
	b := make([]byte, 0, headerSize)
	b = append(b, headerMagic...)
	b = binary.LittleEndian.AppendUint64(b, Version)
	b = append(b, id[:]...)
	return binary.LittleEndian.AppendUint64(b, xxhash.Sum64(b))
}

// isForeign reports whether b is an undamaged header of another job or version. After a damaged
// header, the seals still show which records belong to this job.
func isForeign(b []byte, id JobID) bool {
	if len(b) < headerSize {
		return false
	}
	b = b[:headerSize]
	intact := string(b[:len(headerMagic)]) == headerMagic && binary.LittleEndian.Uint64(b[headerSumAt:]) == xxhash.Sum64(b[:headerSumAt])
	return intact && !bytes.Equal(b, header(id))
}

// sealer seals the records of a job.
type sealer struct{ seed uint64 }

func newSealer(id JobID) sealer { return sealer{xxhash.Sum64(header(id))} }

// seal returns the checksum of the record b at the given offset of its segment.
func (s sealer) seal(b []byte, at int64) uint64 {
	d := xxhash.NewWithSeed(s.seed + uint64(at))
	_, _ = d.Write(b[:recordSealAt]) // never fails
	return d.Sum64()
}

type kind uint32

const (
	kindInPlace kind = iota + 1
	kindPlain
	kindPacked
	kindInput // lo and hi are numbers of row groups of INPUT; stage, rowBytes and sum are 0
)

type record struct {
	kind       kind
	stage      uint64
	lo, hi     uint64
	rowBytes   uint64
	sum        uint64
	length     uint64
	payloadSum uint64
}

func recordOf(e Entry, k kind) record {
	return record{kind: k, stage: uint64(e.Stage), lo: uint64(e.Lo), hi: uint64(e.Hi), rowBytes: uint64(e.RowBytes), sum: e.Sum}
}

func (r record) entry() Entry {
	return Entry{int(r.stage), int(r.lo), int(r.hi), int(r.rowBytes), r.sum, r.kind != kindInPlace}
}

// put writes the record without its seal to the start of b. The rest of b is the payload.
func (r record) put(b []byte) {
	payload := b[recordSize:]
	le := binary.LittleEndian
	copy(b, recordMagic)
	le.PutUint32(b[4:], uint32(r.kind))
	le.PutUint64(b[8:], r.stage)
	le.PutUint64(b[16:], r.lo)
	le.PutUint64(b[24:], r.hi)
	le.PutUint64(b[32:], r.rowBytes)
	le.PutUint64(b[40:], r.sum)
	le.PutUint64(b[48:], uint64(len(payload)))
	le.PutUint64(b[56:], xxhash.Sum64(payload))
}

// parse reads the record at the start of b and checks the limits of every number in it. The record
// is at the given offset of the segment, which has room more bytes after it. parse reports whether
// the record is valid.
func (s sealer) parse(b []byte, at, budget int64) (record, bool) {
	le := binary.LittleEndian
	if len(b) < recordSize || string(b[:4]) != recordMagic || le.Uint64(b[recordSealAt:]) != s.seal(b, at) {
		return record{}, false
	}
	r := record{
		kind:       kind(le.Uint32(b[4:])),
		stage:      le.Uint64(b[8:]),
		lo:         le.Uint64(b[16:]),
		hi:         le.Uint64(b[24:]),
		rowBytes:   le.Uint64(b[32:]),
		sum:        le.Uint64(b[40:]),
		length:     le.Uint64(b[48:]),
		payloadSum: le.Uint64(b[56:]),
	}
	if max(r.stage, r.lo, r.hi, r.rowBytes, r.length) > math.MaxInt || int64(r.length) > budget {
		return record{}, false
	}
	if r.kind == kindInput {
		n := r.hi - r.lo
		return r, r.lo < r.hi && n <= maxSums && r.length == 8*n
	}
	e := r.entry()
	if e.check() != nil {
		return record{}, false
	}
	size := uint64(e.size())
	switch r.kind {
	case kindInPlace:
		return r, r.length == 0
	case kindPlain:
		return r, r.length == size
	case kindPacked:
		return r, r.length < size
	}
	return record{}, false
}
