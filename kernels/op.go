package kernels

import (
	"fmt"

	"gonum.org/v1/gonum/mat"
)

// Shape is the size of an image: Width × Height pixels of Channels bytes. For 8-bit samples, these
// are the interleaved bands; for others, see Pixel. Three bands are red, green and blue, in that order.
type Shape struct {
	Width, Height, Channels int
}

// RowBytes returns the number of bytes in a row.
func (s Shape) RowBytes() int { return s.Width * s.Channels }

func (s Shape) String() string { return fmt.Sprintf("%d×%d×%d", s.Width, s.Height, s.Channels) }

// Rows is the half-open interval of rows [Lo, Hi).
type Rows struct{ Lo, Hi int }

// Len returns the number of rows. It is 0 if Hi is less than Lo.
func (r Rows) Len() int { return max(0, r.Hi-r.Lo) }

// Clamp returns the part of r that lies within an image of height h.
func (r Rows) Clamp(h int) Rows { return r.Intersect(Rows{0, h}) }

// Intersect returns the rows that are in both r and o.
func (r Rows) Intersect(o Rows) Rows {
	lo := max(r.Lo, o.Lo)
	return Rows{lo, max(lo, min(r.Hi, o.Hi))}
}

// Grow returns r with n more rows at each end. They may lie outside the image.
func (r Rows) Grow(n int) Rows { return Rows{r.Lo - n, r.Hi + n} }

// shifted returns r n rows further down.
func (r Rows) shifted(n int) Rows { return Rows{r.Lo + n, r.Hi + n} }

func (r Rows) String() string { return fmt.Sprintf("[%d,%d)", r.Lo, r.Hi) }

// Op is one step of a stage: an operation bound to its parameters. An Op is immutable and safe for
// concurrent use.
type Op interface {
	// OutShape returns the shape of the result for an image of shape in.
	OutShape(in Shape) Shape
	// InRows returns the input rows that are needed to compute the rows out. They may lie outside
	// the image, where Border defines their content.
	InRows(out Rows) Rows
	// Border returns the rule for samples outside the image, in both directions.
	Border() Border
	// Bind returns the fast path for images of shape in. It has its own scratch memory.
	Bind(in Shape) Applier
	// Reference computes the whole result in float64, as simply as possible. Tests compare the fast
	// path with it.
	Reference(in Planes) Planes
}

// Applier computes rows of a result. Only one goroutine may use it at a time.
type Applier interface {
	// Apply computes the rows out of the result into dst, which has one slice for each row. src
	// holds the rows InRows(out). Border has already replaced rows outside the image by rows of
	// the image, so src may contain the same slice several times. dst and src do not overlap, and
	// Apply does not write to src.
	Apply(dst, src [][]byte, out Rows)
}

// Global is an Op whose result at a pixel may depend on the whole image. Its Apply computes only
// what the neighbourhood determines. A Decision then turns these rows into the result, together
// with all other ranks.
type Global interface {
	Op
	// Decide returns an empty decision over the given runs of local rows. in is the shape of
	// Apply's result.
	Decide(in Shape, runs []Rows, room Room) (Decision, error)
	// DecisionBytes returns the memory that a decision over all rows of an image of shape in
	// needs.
	DecisionBytes(in Shape) int64
}

// Decision collects the local rows of a Global on one rank and determines the result together with
// all ranks. Call Put first, from any number of goroutines with different rows; then Resolve once;
// then Row, again from any number of goroutines.
type Decision interface {
	// Put stores the local row y.
	Put(y int, row []byte) error
	// Local writes row y into dst in the form that Put of another decision accepts. The row may
	// include progress from an earlier Resolve, even a failed one. It stays valid if the set of
	// ranks changes.
	Local(y int, dst []byte) error
	// Resolve determines the final rows. All ranks must call it at the same time.
	Resolve(Peers) error
	// Row writes the final row y into dst.
	Row(y int, dst []byte) error
	// Bytes returns the memory that the rows occupy.
	Bytes() int64
	// Close releases the scratch file, if there is one.
	Close()
}

// Peers is how a Decision communicates with the other ranks.
type Peers interface {
	// SwapBorders exchanges local rows with the ranks that hold a neighbouring row. border(y)
	// returns local row y in the decision's own format, which has a fixed length. absorb(y, b)
	// receives row y of a neighbour.
	SwapBorders(border func(y int) ([]byte, error), absorb func(y int, b []byte) error) error
	// Any reports whether the condition is true on any rank.
	Any(bool) (bool, error)
	// Sum replaces each element of v by its sum over all ranks. v must have the same length on
	// every rank.
	Sum(v []int64) error
}

// Approximate is an Op whose fast path may round a sample differently than Reference does. This is
// allowed only if the exact value lies within the tolerance of the midpoint between two integers.
// The fast path still returns the same bytes on every machine.
type Approximate interface {
	Op
	// Exact returns the values before Reference rounds them.
	Exact(in Planes) Planes
	// Tolerance returns the largest error of the fast path before rounding, in units of a sample.
	// For floating point, the unit is the largest finite magnitude of the input. It is 0 if the fast path is exact.
	Tolerance() float64
}

// Planes holds an image for the reference: one matrix of samples for each band, with Height rows and
// Width columns.
type Planes []*mat.Dense

// Border is a rule for samples outside the image. It applies to each op of a chain, and only at
// the edges of the image, not of a tile.
type Border int

const (
	// BorderNone is for operations that read no neighbours.
	BorderNone Border = iota
	// BorderReflect101 mirrors the image without repeating the edge sample: dcb|abcd|cba.
	BorderReflect101
	// BorderReplicate repeats the edge sample: aaa|abcd|ddd.
	BorderReplicate
)

func (b Border) String() string {
	return [...]string{"none", "reflect-101", "replicate"}[b]
}

// At maps index i, which may lie outside [0, n), to the index in [0, n) that replaces it.
func (b Border) At(i, n int) int {
	if b == BorderReflect101 && n > 1 && uint(i) >= uint(n) {
		period := 2 * (n - 1)
		i = ((i % period) + period) % period
		return min(i, period-i)
	}
	return min(max(i, 0), n-1)
}

// hull returns the rows from the first of r and o to their last.
func (r Rows) hull(o Rows) Rows { return Rows{min(r.Lo, o.Lo), max(r.Hi, o.Hi)} }

// Fitted stands for ops that depend on the size of their input, such as those that halve an image.
type Fitted interface {
	Op
	// Fit returns the ops for images of shape in. Its error says what to change.
	Fit(in Shape) ([]Op, error)
}

// fitted implements Fitted. Its Op is nil: until the input's size is known, there is none.
type fitted struct {
	Op
	fit func(in Shape) ([]Op, error)
	// These say what the ops respect themselves. Without ownAlpha, fit gets the shape of the colours.
	ownAlpha, ownNodata bool
}

// Fit implements Fitted.
func (f fitted) Fit(in Shape) ([]Op, error) { return f.fit(in) }

// moved returns the Fitted of an operation that moves whole pixels, whatever their bytes mean.
func moved(fit func(in Shape) ([]Op, error)) fitted {
	return fitted{fit: fit, ownAlpha: true, ownNodata: true}
}
