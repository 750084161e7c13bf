package kernels

import (
	"errors"
	"fmt"
	"strings"
)

var _ = register(Definition{
	Name: "trim", Order: 62, Label: "Cut off even border", Group: groupSize, Aliases: []string{"autocrop"}, Border: BorderNone, Content: true,
	Doc: "cuts off an even border: all edges like the top left pixel",
	Params: []Param{
		{Name: "tolerance", Label: "Tolerance", Kind: KindInt, level: spanLevel, Default: 10, Max: 255, Usual: Range{0, 100}, Step: 1, Doc: "greatest difference between a sample of the border and the top left pixel"},
	},
	Build: func(Args, int) ([]Op, error) {
		return nil, errors.New("the picture must be measured first")
	},
})

// Remains finds what operation trim leaves of a picture.
type Remains struct {
	tolerance  int
	background []byte // the top left pixel
	alpha      bool   // its last sample is alpha
	area       Area   // of all pixels that differ from it so far
}

// NewRemains returns the Remains for an operation if it is a valid call of trim, or nil.
func NewRemains(op string) *Remains {
	name, _, _ := strings.Cut(op, ":")
	if d := registry[strings.ToLower(strings.TrimSpace(name))]; d == nil || d.Name != "trim" {
		return nil
	}
	chain, err := Parse([]string{op})
	if err != nil {
		return nil
	}
	return &Remains{tolerance: chain[0].Args.Int("tolerance")}
}

// Add looks at the next rows of a picture, from top to bottom. y is the first one. alpha reports
// whether the last channel is alpha.
func (r *Remains) Add(y int, rows [][]byte, channels int, alpha bool) {
	if r.background == nil {
		r.alpha = alpha
		r.background = append(r.background, rows[0][:channels]...)
	}
	for i, row := range rows {
		width := len(row) / channels
		left := 0
		for left < width && r.isBorder(row[left*channels:]) {
			left++
		}
		if left == width {
			continue
		}
		right := width
		for right > r.area.Columns.Hi && r.isBorder(row[(right-1)*channels:]) {
			right--
		}
		if r.area.Empty() {
			r.area = Area{Rows{y + i, y + i}, Rows{left, right}}
		}
		r.area.Rows.Hi = y + i + 1
		r.area.Columns = Rows{min(r.area.Columns.Lo, left), max(r.area.Columns.Hi, right)}
	}
}

// isBorder reports whether the first pixel of row is like the top left pixel of the picture.
func (r *Remains) isBorder(row []byte) bool {
	if last := len(r.background) - 1; r.alpha && r.background[last] == 0 && row[last] == 0 {
		return true // both are transparent, and their colours invisible
	}
	for c, b := range r.background {
		if d := int(row[c]) - int(b); d > r.tolerance || -d > r.tolerance {
			return false
		}
	}
	return true
}

// Crop returns the operation that cuts out what remains. ok is false if nothing would remain.
func (r *Remains) Crop() (op string, ok bool) {
	return fmt.Sprintf("crop:x=%d,y=%d,width=%d,height=%d", r.area.Columns.Lo, r.area.Rows.Lo, r.area.Columns.Len(), r.area.Rows.Len()), !r.area.Empty()
}
