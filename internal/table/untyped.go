package table

import (
	"bytes"
	"slices"
	"strings"
)

// Journals and checkpoints of earlier versions have tables of objects as plain CSV. Their rows are valid lines.

func isUntypedHeader(line []byte) bool {
	return bytes.HasPrefix(line, []byte("label,")) || bytes.HasPrefix(line, []byte("page,label,"))
}

// parseUntypedHeader takes minima and maxima for floats, because the type of the samples is unknown.
func parseUntypedHeader(line []byte) (columns []Column) {
	added := append(Axes[:], Page)
	for name := range strings.SplitSeq(string(line), ",") {
		c := Column{Name: name, Type: Float64}
		kind, _, _ := strings.Cut(name, "_")
		switch i := slices.IndexFunc(added, func(c Column) bool { return c.Name == name }); {
		case i >= 0:
			c = added[i]
		case kind == name:
			c.Type = Int64
		case kind == "mean" || kind == "min" || kind == "max":
			c.Group = 1
		case name != "centroid_x" && name != "centroid_y":
			c.Group = 2
		}
		columns = append(columns, c)
	}
	return columns
}
