package worker

import (
	"encoding/binary"

	"halorun/internal/table"
	"halorun/kernels/dtype"
)

// encodeVector returns Result.Rows for the vector that a program has answered with, as rows.py would.
func encodeVector(t dtype.Type, samples []byte) []byte {
	v := table.Column{Name: "v", Type: table.Type(t.String()), Length: len(samples) / t.Bytes()}
	if v.Length == 0 {
		return nil
	}
	if v.Type.Bytes() == 0 {
		wide := make([]byte, 0, 8*v.Length)
		for i := range v.Length {
			wide = binary.LittleEndian.AppendUint64(wide, uint64(int64(t.At(samples, i))))
		}
		v.Type, samples = table.Int64, wide
	}
	lines := table.AppendHeader(nil, []table.Column{{Name: "x", Type: table.Int64}, {Name: "y", Type: table.Int64}, v})
	return append(table.AppendVector(append(lines, "0,0,"...), samples), '\n')
}
