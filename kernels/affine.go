package kernels

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

var _ = register(Definition{
	Name: "affine", Order: 68, Label: "Move and distort", Group: groupSize, Border: BorderNone, keeps: keepsUnits,
	Summary: "move, scale or shear by a matrix",
	Doc:     "moves each pixel (x, y) to (ax+by+c, dx+ey+f) (warpAffine)",
	Example: "affine:matrix=1 0.2 0;0 1 0",
	Params: []Param{
		{Name: "matrix", Label: "Matrix", Kind: KindText, Normalise: normaliseMatrix, Doc: "a b c;d e f, such as 1 0 20;0 1 -5 to move the image 20 pixels right and 5 up"},
		pixelsParam("width", "Width", 0, 0, 4000, "width of the result; 0: as before"),
		pixelsParam("height", "Height", 0, 0, 4000, "height of the result; 0: as before"),
		valueParam,
	},
	Check: func(a Args) error {
		if a.Text("matrix") == "" {
			return errors.New("the matrix is missing; use matrix=a b c;d e f")
		}
		return nil
	},
	reduce: reduceMatrix,
	fills:  func(Args) bool { return true },
	Build: func(a Args, _ int) ([]Op, error) {
		m := parseMatrix(a.Text("matrix"))
		return warped(a, isWhole(m), func(in Shape) (Placement, Shape) {
			out := in
			if w := a.Int("width"); w > 0 {
				out.Width = w
			}
			if h := a.Int("height"); h > 0 {
				out.Height = h
			}
			return m, out
		}), nil
	},
})

// normaliseMatrix accepts six numbers in two rows, or nothing.
func normaliseMatrix(text string) (string, error) {
	rows := strings.Split(text, ";")
	if strings.TrimSpace(text) == "" {
		return "", nil
	}
	for i, row := range rows {
		fields := strings.FieldsFunc(row, func(r rune) bool { return r == ' ' || r == ',' || r == '\t' })
		for j, field := range fields {
			v, err := parseNumber(field)
			if err != nil || !(math.Abs(v) <= 1e9) {
				return "", fmt.Errorf("%q is not a number up to 1e9; use two rows of three numbers, such as 1 0 20;0 1 -5", Brief(field))
			}
			fields[j] = formatNumber(v)
		}
		if len(fields) != 3 || len(rows) != 2 {
			return "", errors.New("use two rows of three numbers, such as 1 0 20;0 1 -5")
		}
		rows[i] = strings.Join(fields, " ")
	}
	return strings.Join(rows, ";"), nil
}

// parseMatrix returns the numbers of a normalised matrix.
func parseMatrix(text string) (m Placement) {
	for i, field := range strings.Fields(strings.ReplaceAll(text, ";", " ")) {
		m[i], _ = strconv.ParseFloat(field, 64)
	}
	return m
}
