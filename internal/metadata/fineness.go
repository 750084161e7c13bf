package metadata

// Fineness is what determines how much of an image a JPEG keeps: its quantisation tables, row by row,
// and the resolution of its colours.
type Fineness struct {
	Luma     [64]uint8 `json:"luma"`
	Chroma   [64]uint8 `json:"chroma"`
	Sampling Sampling  `json:"sampling"`
}

// Sampling is the resolution of the colours.
type Sampling int

// The colours have half of the rows and columns of luma (the default), half of its columns, or all
// of them.
const (
	Sampling420 Sampling = iota
	Sampling422
	Sampling444
)

// Transposed returns the Fineness for an image whose rows were columns.
func (f Fineness) Transposed() Fineness {
	turned := f
	for i := range f.Luma {
		turned.Luma[i], turned.Chroma[i] = f.Luma[i%8*8+i/8], f.Chroma[i%8*8+i/8]
	}
	if f.Sampling == Sampling422 { // our encoder cannot halve only the rows
		turned.Sampling = Sampling444
	}
	return turned
}
