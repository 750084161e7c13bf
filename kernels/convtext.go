package kernels

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"gonum.org/v1/gonum/mat"

	"halorun/internal/readable"
)

const (
	maxKernelSide = 255
	// maxKernelFile is a limit in bytes. The normalised text of the largest kernel is less than
	// half as long.
	maxKernelFile = 4 << 20
)

// namedKernels are well-known 3×3 kernels that users can give by name.
var namedKernels = map[string]*mat.Dense{
	"identity":  mat.NewDense(3, 3, []float64{0, 0, 0, 0, 1, 0, 0, 0, 0}),
	"emboss":    mat.NewDense(3, 3, []float64{-2, -1, 0, -1, 1, 1, 0, 1, 2}),
	"sharpen":   mat.NewDense(3, 3, []float64{-1, -1, -1, -1, 9, -1, -1, -1, -1}),
	"outline":   mat.NewDense(3, 3, []float64{-1, -1, -1, -1, 8, -1, -1, -1, -1}),
	"edge":      mat.NewDense(3, 3, []float64{0, -1, 0, -1, 4, -1, 0, -1, 0}),
	"laplacian": mat.NewDense(3, 3, []float64{0, 1, 0, 1, -4, 1, 0, 1, 0}),
	"sobel-x":   mat.NewDense(3, 3, []float64{-1, 0, 1, -2, 0, 2, -1, 0, 1}),
	"sobel-y":   mat.NewDense(3, 3, []float64{-1, -2, -1, 0, 0, 0, 1, 2, 1}),
	"scharr-x":  mat.NewDense(3, 3, []float64{-3, 0, 3, -10, 0, 10, -3, 0, 3}),
	"scharr-y":  mat.NewDense(3, 3, []float64{-3, -10, -3, 0, 0, 0, 3, 10, 3}),
	"prewitt-x": mat.NewDense(3, 3, []float64{-1, 0, 1, -1, 0, 1, -1, 0, 1}),
	"prewitt-y": mat.NewDense(3, 3, []float64{-1, -1, -1, 0, 0, 0, 1, 1, 1}),
}

var kernelNames = strings.Join(slices.Sorted(maps.Keys(namedKernels)), ", ")

// normaliseKernel returns the entries of the kernel, separated by commas, with semicolons between
// rows.
func normaliseKernel(text string) (string, error) {
	kernel, err := parseKernel(text)
	if err != nil {
		return "", err
	}
	return formatKernel(kernel), nil
}

// normaliseKernelFile is normaliseKernel for the content of a file.
func normaliseKernelFile(b []byte) (string, error) {
	kernel, err := parseKernelFile(b)
	if err != nil {
		return "", err
	}
	return formatKernel(kernel), nil
}

func formatKernel(kernel *mat.Dense) string {
	r, c := kernel.Dims()
	var b []byte
	for i := range r {
		for j := range c {
			if j > 0 {
				b = append(b, ',')
			} else if i > 0 {
				b = append(b, ';')
			}
			b = strconv.AppendFloat(b, kernel.At(i, j), 'g', -1, 64)
		}
	}
	return string(b)
}

// parseKernel reads a kernel from text: rows separated by semicolons, or a kernel's name.
func parseKernel(text string) (*mat.Dense, error) {
	if k := namedKernels[strings.ToLower(text)]; k != nil {
		return k, nil
	}
	if text == "" {
		return nil, fmt.Errorf("must not be empty; use @FILE.csv, rows like 1 2 1;2 4 2;1 2 1, or one of %s", kernelNames)
	}
	if !strings.ContainsAny(text, "0123456789") {
		return nil, fmt.Errorf("unknown kernel; use @FILE.csv, rows like 1 2 1;2 4 2;1 2 1, or one of %s", kernelNames)
	}
	if strings.ContainsAny(text, "\r\n") {
		return nil, errors.New("must be a single line; separate rows with semicolons")
	}
	var k kernelRows
	for i, row := range strings.Split(text, ";") {
		entries := strings.Fields(row)
		if strings.Contains(row, ",") {
			entries = strings.Split(row, ",")
		}
		if err := k.add(fmt.Sprintf("row %d", i+1), entries); err != nil {
			return nil, err
		}
	}
	return k.kernel()
}

// kernelRows collects the entries of a kernel row by row.
type kernelRows struct {
	entries []float64
	count   int    // number of rows
	length  int    // number of entries in each row
	first   string // label of the first row, for messages
}

// add appends a row. Messages use label for the row.
func (k *kernelRows) add(label string, entries []string) error {
	switch {
	case len(entries) == 0:
		return fmt.Errorf("%s is empty", label)
	case len(entries) > maxKernelSide:
		return fmt.Errorf("%s has %d entries; the limit is %d", label, len(entries), maxKernelSide)
	case k.count == maxKernelSide:
		return fmt.Errorf("too many rows; the limit is %d", maxKernelSide)
	case k.count > 0 && len(entries) != k.length && !slices.ContainsFunc(entries, isMinus):
		return fmt.Errorf("%s has %s, but %s has %d; all rows must have the same length", label, readable.Count(len(entries), "entry", "entries"), k.first, k.length)
	}
	for j, e := range entries {
		v, err := strconv.ParseFloat(plainNumber(e), 64)
		at := fmt.Sprintf("%s, entry %d", label, j+1)
		switch {
		case strings.TrimSpace(e) == "":
			return fmt.Errorf("%s is missing", at)
		case errors.Is(err, strconv.ErrRange):
			return fmt.Errorf("%s is too large: %s", at, Brief(strings.TrimSpace(e)))
		case isMinus(e):
			return fmt.Errorf("%s is only a minus sign; write negative numbers without a blank, such as -0.5", at)
		case err != nil:
			return fmt.Errorf("%s is not a number: %q", at, Brief(strings.TrimSpace(e)))
		case math.IsNaN(v) || math.IsInf(v, 0):
			return fmt.Errorf("%s is %v; entries must be finite", at, v)
		}
		if v == 0 {
			v = 0 // removes the sign of −0
		}
		k.entries = append(k.entries, v)
	}
	if k.count == 0 {
		k.first, k.length = label, len(entries)
	}
	k.count++
	return nil
}

// plainNumber returns a number as Go writes it. Word processors and spreadsheets use other minus signs,
// some keyboards write digits of full width, and accountants write -1 as (1), 1- or - 1.
func plainNumber(text string) string {
	text = strings.TrimSpace(strings.Map(func(c rune) rune {
		switch {
		case c == '\u2212' || c == '\u2013' || c == '\u2010' || c == '\u2011': // minus, en dash, hyphens
			return '-'
		case c == '\u200b': // zero-width space
			return -1
		case '\uff01' <= c && c <= '\uff5e': // full width
			return c - '\uff01' + '!'
		}
		return c
	}, text))
	for _, around := range [][2]string{{"(", ")"}, {"", "-"}, {"-", ""}} {
		inner, begins := strings.CutPrefix(text, around[0])
		inner, ends := strings.CutSuffix(inner, around[1])
		inner = strings.TrimSpace(inner)
		if begins && ends && inner != "" && strings.Contains("0123456789.", inner[:1]) {
			return "-" + inner
		}
	}
	return text
}

func isMinus(entry string) bool { return plainNumber(entry) == "-" }

// kernel returns the kernel. It returns an error if a side is even, because the kernel would have
// no centre.
func (k *kernelRows) kernel() (*mat.Dense, error) {
	if k.count%2 == 0 || k.length%2 == 0 {
		return nil, fmt.Errorf("kernel has %d×%d entries (rows × columns); both numbers must be odd: add zeros", k.count, k.length)
	}
	return mat.NewDense(k.count, k.length, k.entries), nil
}
