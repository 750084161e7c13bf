package netpbm

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/raster/source"
)

// pamHeader is the most bytes of a header that are read. Only headers with very long comments are
// longer.
const pamHeader = 64 << 10

// ParsePAM reads the header of a P7 file: lines of a word and its value, up to ENDHDR.
func ParsePAM(src *io.SectionReader, o source.Request) (*source.Header, error) {
	text := make([]byte, min(src.Size(), pamHeader))
	if _, err := src.ReadAt(text, 0); err != nil && err != io.EOF {
		return nil, err
	}
	h := new(source.Header)
	depth, maxval := 0, 0
	numbers := map[string]*int{"WIDTH": &h.Width, "HEIGHT": &h.Height, "DEPTH": &depth, "MAXVAL": &maxval}
	limits := map[string]int{"WIDTH": source.MaxSide, "HEIGHT": source.MaxSide, "DEPTH": source.MaxSamples, "MAXVAL": 65535}
	var tuples []string
	rest := text
	for line := []byte(nil); string(line) != "ENDHDR"; {
		var ok bool
		if line, rest, ok = bytes.Cut(rest, []byte("\n")); !ok {
			return nil, source.Damaged("pam", errors.New("its header has no ENDHDR"))
		}
		line = bytes.TrimSpace(line)
		word, value := string(line), ""
		if i := strings.IndexAny(word, " \t"); i >= 0 {
			word, value = word[:i], strings.TrimSpace(word[i:])
		}
		switch {
		case word == "TUPLTYPE":
			tuples = append(tuples, value)
		case numbers[word] != nil:
			n, err := strconv.Atoi(value)
			if err != nil || n < 1 || n > limits[word] {
				return nil, source.Damaged("pam", fmt.Errorf("its %s is %.20q; it must be from 1 to %d", word, value, limits[word]))
			}
			*numbers[word] = n
		case word != "" && word[0] != '#' && word != "P7" && word != "ENDHDR":
			return nil, source.Damaged("pam", fmt.Errorf("its header has the unknown word %.20q", word))
		}
	}
	for word, n := range numbers {
		if *n == 0 {
			return nil, source.Damaged("pam", fmt.Errorf("its header has no %s", word))
		}
	}
	return setTuples(h, src, o, int64(len(text)-len(rest)), depth, maxval, strings.Join(tuples, " "))
}

// pamSamples is the number of samples per pixel for each TUPLTYPE, without alpha.
var pamSamples = map[string]int{"BLACKANDWHITE": 1, "GRAYSCALE": 1, "RGB": 3}

// setTuples completes the header of a PAM that has depth samples per pixel and whose pixels begin at
// byte body.
func setTuples(h *source.Header, src *io.SectionReader, o source.Request, body int64, depth, maxval int, tupleType string) (*source.Header, error) {
	h.Stored = layoutOf(depth, maxval)
	l := &h.Stored
	h.Samples = (source.Samples{Type: l.Type.String(), Bands: depth})
	if maxval == 1 {
		h.Depth, l.Stretched = 1, true
	}
	name, alpha := strings.CutSuffix(tupleType, "_ALPHA")
	colours, known := pamSamples[name]
	if alpha && depth > 1 {
		l.Alpha = depth
	}
	switch {
	case tupleType == "":
	case known && (!alpha && depth == colours || alpha && depth == colours+1):
		l.Colours, l.NoColours = colours, nil
	case known && len(o.Bands) == 0:
		return nil, source.Damaged("pam", fmt.Errorf("its TUPLTYPE %s does not match its DEPTH %d", tupleType, depth))
	default:
		l.Colours, l.Unknown = 0, name == "CMYK" // other types are taken for data
		l.NoColours = notice.Errorf("unsupported PAM TUPLTYPE %.40q; supported: GRAYSCALE, RGB and BLACKANDWHITE, also with _ALPHA; for other types choose one or three bands with option bands", tupleType)
	}
	if err := h.SetRows(body, src.Size()); err != nil {
		return nil, source.Damaged("pam", err)
	}
	return h, nil
}
