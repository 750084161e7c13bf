package folder

import (
	"encoding/json"

	"halorun/ranks/journal"
)

// AppendTo writes the records to a journal that replaces the one from which they were read. Their outputs must be
// in a store, where no crash loses them.
func (all Earlier) AppendTo(log *journal.Log) error {
	const perWrite = 256
	var batch [][]byte
	for _, r := range all {
		b, err := json.Marshal(r)
		if batch = append(batch, b); err == nil && len(batch) == perWrite {
			batch, err = nil, log.Append(batch...)
		}
		if err != nil {
			return err
		}
	}
	return log.Append(batch...)
}
