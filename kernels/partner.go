package kernels

// Partner describes another input of a job, which lies on the grid of the picture.
//
// Partners travel in the picture's rows, so whatever moves rows moves them, too. In each pixel, their samples follow
// those of the picture without a gap, in the order of the partners:
//
//	bands, alpha │ bands, alpha of the first partner │ bands, alpha of the second │ …
//
// A sample of a partner is missing if it is NaN or Nodata, or if the partner's alpha is 0.
type Partner struct {
	Name   string
	Pixel       // of its own samples
	Bands  int  // without alpha
	Labels bool `json:",omitempty"` // the samples number objects or classes
	Scaled bool `json:",omitempty"` // some band has a scale or an offset that was not applied
}

// Bytes returns the size of the partner's part of a pixel.
func (p Partner) Bytes() int {
	if p.Alpha {
		return (p.Bands + 1) * p.Type.Bytes()
	}
	return p.Bands * p.Type.Bytes()
}

// Partners are in the order of their samples.
type Partners []Partner

// Bytes returns the size of their part of a pixel.
func (all Partners) Bytes() (n int) {
	for _, p := range all {
		n += p.Bytes()
	}
	return n
}

// Without returns the shape of the picture alone, for rows that have the partners. Only that shape suits Pixel.Bands.
func (all Partners) Without(wide Shape) Shape {
	wide.Channels -= all.Bytes()
	return wide
}

// The keys of Args for a call that uses partners. No parameter has such a name.
const (
	partnersKey = " partners"
	passesKey   = " passes partners" // a later call uses them, too
)

// partners returns those in the input of a call that uses any. No operation changes their descriptions.
func (a Args) partners() Partners { return a[partnersKey].partners }
