package folder

import (
	"encoding/json"

	"halorun/ranks/checkpoint/journal"
)

// AppendTo writes the records and their rows to an empty journal, which replaces the one from which they were read.
// begin must call Begin.
//
// A record is unproven if its output may have been lost when the machine went down.
func (all *Earlier) AppendTo(log *journal.Log, from *journal.Reader, begin func() error) error {
	// Records that precede every attempt stay unproven.
	err := all.appendSome(log, from, true)
	if err == nil {
		err = begin()
	}
	if err != nil {
		return err
	}
	return all.appendSome(log, from, false)
}

func (all *Earlier) appendSome(log *journal.Log, from *journal.Reader, unproven bool) error {
	for r := range all.All {
		if r.unproven != unproven {
			continue
		}
		for _, at := range r.pieces() {
			piece, err := readPiece(from, at)
			if err == nil {
				err = log.Append(piece)
			}
			if err != nil {
				return err
			}
		}
		b, err := json.Marshal(r)
		if err == nil {
			err = log.Append(b)
		}
		if err != nil {
			return err
		}
	}
	return all.Err()
}

// pieces returns the offsets in the journal at which the text of the image's table is stored.
func (r *Record) pieces() []int64 {
	if r.Table == nil {
		return nil
	}
	return r.Table.at
}

// Bytes estimates the size of the journal that AppendTo writes.
func (all *Earlier) Bytes() (sum int64) {
	const record = 1 << 10
	for r := range all.All {
		sum += record
		if r.Table != nil {
			sum += r.Table.Size()
		}
	}
	return sum
}
