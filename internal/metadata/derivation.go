package metadata

import (
	"slices"

	"halorun/kernels/dtype"
)

// Derivation records how an image derives from what its file stores. Readers and operations update
// it, and Metadata.Described writes descriptions from it.
type Derivation struct {
	Width, Height int
	Type          dtype.Type // of the samples that are written
	Bands         []Band     // with alpha
	StoredBands   int
	StoredType    dtype.Type
	Channels      []Channel // of the stored bands, if the file has them apart from its description
	Paged         bool      `json:",omitempty"` // the stored bands are those of several pages

	Moved     bool // pixels are not where they were stored
	Shifted   bool // the top left corner or the direction of an axis has changed, too
	Resampled bool // statistics of the stored samples do not hold
	Revalued  bool // there are samples that were not stored
	NotRGB    bool // three bands are not written as red, green and blue
	Copied    bool // stored pixels were at most skipped or repeated, or got a border
	ToScale   bool `json:",omitempty"` // the job chooses the size of its pixels

	// Corrected says that reading has changed the description in EXIF; see Metadata.Described.
	Corrected bool

	bandPages bool // each band may be written to a directory of its own
}

// Band is a band of a Derivation. Its sample v stands for the stored value Gain·v + Offset. Gain is 0 if
// the stored value cannot be computed from v.
type Band struct {
	From         int // the stored band, from 0, or mixed
	Gain, Offset float64
	Name         string `json:",omitempty"` // of a mixed band
}

// mixed is Band.From of a band that does not come from one single stored band.
const mixed = -1

func (b Band) sameUnit() bool { return b.Gain == 1 && b.Offset == 0 }

// Effect says what an operation does to samples. Each effect includes those before it.
type Effect int

// The effects.
const (
	KeepsUnits Effect = iota // moves or averages samples
	Maps                     // gives samples in another unit, band by band
	Mixes                    // computes bands from other bands
)

// Stored returns an image whose bands are as the file stores them.
func Stored(bands int) Derivation {
	k := Derivation{StoredBands: bands, Bands: make([]Band, bands)}
	for i := range k.Bands {
		k.Bands[i] = Band{From: i, Gain: 1}
	}
	return k
}

// Picked returns the image with n bands: those with the numbers, from 1, or else the first ones.
func (k Derivation) Picked(n int, numbers []int) Derivation {
	bands := slices.Repeat([]Band{{From: mixed}}, n)
	for i := range bands {
		from := i
		if i < len(numbers) {
			from = numbers[i] - 1
		} else if len(numbers) > 0 || n > len(k.Bands) {
			break
		}
		if from < len(k.Bands) {
			bands[i] = k.Bands[from]
		}
	}
	k.Bands, k.Resampled = bands, k.Resampled || len(numbers) > 0
	return k
}

// Scaled returns the image whose sample v stands for the sample gain·v + offset of k.
func (k Derivation) Scaled(gain, offset float64) Derivation {
	k.Bands = slices.Clone(k.Bands)
	for i, b := range k.Bands {
		if b.Gain, b.Offset = b.Gain*gain, float64(b.Gain*offset)+b.Offset; !finite(b.Gain, b.Offset) {
			b.Gain, b.Offset = 0, 0
		}
		k.Bands[i] = b
	}
	return k
}

// Computed returns the image after operations that give n bands.
func (k Derivation) Computed(e Effect, n int) Derivation {
	switch {
	case e == Mixes && n > 1 || n != len(k.Bands):
		k.Bands = slices.Repeat([]Band{{From: mixed}}, n)
	case e >= Maps:
		k = k.Scaled(0, 0)
	}
	return k
}

// Named returns the image whose first bands are new ones with these names.
func (k Derivation) Named(names []string) Derivation {
	if names != nil && k.Channels == nil {
		k.Channels = make([]Channel, k.StoredBands)
	}
	k.Bands = slices.Clone(k.Bands)
	for i, name := range names {
		k.Bands[i] = Band{From: mixed, Name: name}
	}
	return k
}

// placed returns an image of width × height pixels that lies on k as p says.
func (k Derivation) placed(p Placement, width, height int) Derivation {
	k.Resampled = k.Resampled || width*height != k.Width*k.Height
	k.Shifted = k.Shifted || p != Placement{p[0], 0, 0, 0, p[4], 0}
	k.Width, k.Height, k.Moved = width, height, true
	return k
}

// inOrder reports whether each band is the stored one of its number. The last ones may be missing.
func (k Derivation) inOrder() bool {
	for i, b := range k.Bands {
		if b.From != i {
			return false
		}
	}
	return true
}

func (k Derivation) sameBands() bool { return k.inOrder() && len(k.Bands) == k.StoredBands }

func (k Derivation) sameUnits() bool {
	return !slices.ContainsFunc(k.Bands, func(b Band) bool { return !b.sameUnit() })
}
