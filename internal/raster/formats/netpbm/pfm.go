package netpbm

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"halorun/internal/portable"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// ParsePFM reads the header of a PFM: PF or Pf, width, height, and a factor. The factor is white, and
// negative if the numbers are little-endian. Rows go from bottom to top.
func ParsePFM(src *io.SectionReader) (*source.Header, error) {
	in := &countingReader{r: bufio.NewReader(io.NewSectionReader(src, 0, src.Size()))}
	kind, err := in.kind()
	if err != nil {
		return nil, source.Damaged("pfm", err)
	}
	h := new(source.Header)
	if h.Width, err = in.number(); err == nil {
		h.Height, err = in.number()
	}
	var text []byte
	for err == nil && (len(text) == 0 || !IsSpace(text[len(text)-1])) && len(text) < 100 {
		var b byte
		if b, err = in.byte(); err == nil {
			text = append(text, b)
		}
	}
	if err != nil {
		return nil, source.Damaged("pfm", err)
	}
	factor, err := strconv.ParseFloat(strings.TrimSpace(string(text)), 64)
	if err != nil || factor == 0 || !portable.IsFinite(factor) {
		return nil, source.Damaged("pfm", fmt.Errorf("its factor is %.20q", text))
	}
	h.Stored = samples.Plain(1, 32)
	if kind == 'F' {
		h.Stored = samples.Plain(3, 32)
	}
	h.Stored.Type, h.Stored.Big, h.Stored.White = dtype.Float32, factor > 0, math.Abs(factor)
	h.Samples = source.Samples{Type: h.Stored.Type.String(), Bands: h.Stored.Bands}
	if err := h.SetRows(in.n, src.Size()); err != nil {
		return nil, source.Damaged("pfm", err)
	}
	if h.Deliver == nil {
		return nil, source.Damaged("pfm", errors.New("it has no pixels"))
	}
	rowBytes := 4 * h.Width * h.Stored.Bands
	h.SetPlace(rowBytes, func(y int) int64 { return in.n + int64(h.Height-1-y)*int64(rowBytes) })
	return h, nil
}
