package worker

import (
	"encoding/binary"
	"strings"

	"halorun/internal/table"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// encodeVector returns Result.Rows for the vector that a program has answered with, as rows.py would.
func encodeVector(code kernels.UserCode, t dtype.Type, samples []byte) []byte {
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
	place := PlaceColumns(code)
	lines := append(table.AppendHeader(nil, append(place, v)), strings.Repeat("0,", len(place))...)
	return append(table.AppendVector(lines, samples), '\n')
}

// PlaceColumns returns the coordinate columns with which the rows of some code begin.
func PlaceColumns(code kernels.UserCode) (all []table.Column) {
	for _, name := range Axes(code) {
		all = append(all, table.Column{Name: name, Type: table.Int64})
	}
	return all
}
