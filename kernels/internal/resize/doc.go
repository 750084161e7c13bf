// Package resize changes the size of images. An Axis has the weights of a filter for one side.
// Along that side, each band is
//
//	first, weights := axis.Of(i)
//	for j, w := range weights {
//		dst[i] += w * src[axis.Inside(first+j)]
//	}
//
// A Horizontal applies an Axis to each row, and a Vertical then combines the resized rows. So each
// row is resized only once, and only narrow rows are kept. The constructors differ in their types
// of numbers and their rounding, which are those of OpenCV 4.6 or Pillow. The field Plain of each
// pass computes one sample by the plain loop.
//
// Halving, CellMeans and Picker resize both sides in one pass.
//
// A tap is one weight, and a window is the input samples of one result. A cell is the rectangle of
// the input that one pixel of the result covers. The assembly computes a block of adjacent results
// at a time, in rounds: each round adds the next few taps to all sums of the block.
package resize

//go:generate sh ../../_asm/generate kernels/internal/resize
