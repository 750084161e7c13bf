// Package features describes what an image shows, so that images can be compared.
//
//	image ─► grey ─► pyramid ─► keypoints     this image, also turned, cropped or compressed
//	   │         └───► miniature                to check where matched keypoints put it
//	   └─► square ─► gradients on a grid        such images
//	          └────► colours                    both
//
// All features are bytes. All processors and instruction sets agree on them.
package features

import (
	"encoding/binary"
	"errors"
)

// Name identifies the features. It must change whenever their values do.
const Name = "keypoints-gradients-colours-1"

// Side is the length of an image's longer side when it is described. Larger images cost time and
// add nothing.
const Side = 256

// Features describe an image.
type Features struct {
	Detail
	// Gradients has 16 × the square root of the mean gradient, by cell and direction. The cells cover
	// the whole image, whatever its shape.
	Gradients [Grid][Grid][Directions]byte
	// Colours has 255 × the square root of each colour's share. The middle of the image counts most.
	Colours [ColourBins]byte
}

// Detail is the part of Features that proves two images to be copies.
type Detail struct {
	Width, Height int // of the image when its longer side is Side
	Miniature     [MiniatureSide * MiniatureSide]byte
	Keypoints     []Keypoint // the most reliable first
}

// MiniatureSide is the side of a square grey copy of the image.
const MiniatureSide = 24

// Extract describes an image of at least one pixel, with 1 or 3 interleaved channels.
func Extract(width, height, channels int, samples []byte) *Features {
	f := new(Features)
	f.Width, f.Height = Fit(width, height, Side)
	rgb, grey := split(width, height, channels, samples)
	for i := range channels {
		rgb[i] = rgb[i].resized(squareSide, squareSide)
	}
	if channels == 1 {
		rgb[1], rgb[2] = rgb[0], rgb[0]
	}
	f.countGradients(rgb[:channels])
	f.countColours(rgb)
	copy(f.Miniature[:], grey.resized(MiniatureSide, MiniatureSide).Samples)
	f.Keypoints = Keypoints(grey)
	return f
}

// Fit returns the size of an image whose longer side is changed to side.
func Fit(width, height, side int) (w, h int) {
	long := max(width, height)
	return max(1, (width*side+long/2)/long), max(1, (height*side+long/2)/long)
}

const (
	keypointBytes = 20
	detailHead    = 3 + MiniatureSide*MiniatureSide
	gridBytes     = Grid * Grid * Directions

	// DetailBytes is the size of an encoded Detail.
	DetailBytes     = detailHead + detailKeypoints*keypointBytes
	detailKeypoints = 70
)

// ErrDamaged means that bytes are not encoded features.
var ErrDamaged = errors.New("damaged features")

// EncodeDetail returns DetailBytes bytes, with the first keypoints only.
func (d *Detail) EncodeDetail() []byte {
	return d.appendTo(make([]byte, 0, DetailBytes), min(detailKeypoints, len(d.Keypoints)))[:DetailBytes]
}

func (d *Detail) appendTo(b []byte, keypoints int) []byte {
	b = append(append(b, byte(d.Width-1), byte(d.Height-1), byte(keypoints)), d.Miniature[:]...)
	for _, k := range d.Keypoints[:keypoints] {
		b = append(b, k.X, k.Y, k.Level, k.Angle)
		b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, k.Bits[0]), k.Bits[1])
	}
	return b
}

// DecodeDetail reverses EncodeDetail.
func DecodeDetail(b []byte) (d Detail, err error) {
	if len(b) < detailHead || len(b) < detailHead+int(b[2])*keypointBytes {
		return d, ErrDamaged
	}
	d.Width, d.Height, d.Keypoints = int(b[0])+1, int(b[1])+1, make([]Keypoint, b[2])
	copy(d.Miniature[:], b[3:])
	for i := range d.Keypoints {
		k := b[detailHead+i*keypointBytes:]
		if int(k[2]) >= len(levelSides) {
			return d, ErrDamaged
		}
		d.Keypoints[i] = Keypoint{k[0], k[1], k[2], k[3], Bits{binary.LittleEndian.Uint64(k[4:]), binary.LittleEndian.Uint64(k[12:])}}
	}
	return d, nil
}

// Encode returns all features, in about 10 kB.
func (f *Features) Encode() (b []byte) {
	for i := range Grid * Grid {
		b = append(b, f.Gradients[i/Grid][i%Grid][:]...)
	}
	return f.appendTo(append(b, f.Colours[:]...), len(f.Keypoints))
}

// Decode reverses Encode.
func Decode(b []byte) (f *Features, err error) {
	if len(b) < gridBytes+ColourBins {
		return nil, ErrDamaged
	}
	f = new(Features)
	for i := range Grid * Grid {
		copy(f.Gradients[i/Grid][i%Grid][:], b[i*Directions:])
	}
	copy(f.Colours[:], b[gridBytes:])
	f.Detail, err = DecodeDetail(b[gridBytes+ColourBins:])
	return f, err
}
