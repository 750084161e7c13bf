package samples

import "halorun/internal/option"

// ErrNotBilevel refuses an image that Group 4 would spoil.
var ErrNotBilevel = option.Errorf("compression", " group4 holds only black and white of one band, without alpha or nodata; "+
	"end the chain with threshold or otsu, or use deflate")
