// Package opacity averages images with alpha, so that transparent pixels do not tint their
// neighbours. For a filter or a change of size, each pixel is
//
//	dst.alpha = average(src.alpha)
//	dst.colour = average(src.colour*src.alpha) / dst.alpha
//
// Where the input is opaque or the result is transparent, the colour is average(src.colour)
// instead. The plain colours are called the first layer, and those times alpha the second layer.
//
// A Mixer makes the second layer and joins the averages of both. Blur and Resizer fuse these steps
// with the average, for common cases.
//
// To weigh a row is to compute its second layer. A weighed pixel has its colours times alpha, then
// alpha, then a mark that is 0 if the pixel is opaque. Where the average of the marks is 0, the
// Mixer takes the colours of the first layer.
package opacity

//go:generate sh ../../_asm/generate kernels/internal/opacity
