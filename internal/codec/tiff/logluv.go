package tiff

import (
	"io"
	"math"
)

// logLuvReader decodes SGI's LogL of 16 bits and LogLuv of 32 bits (Larson, The LogLuv Encoding for
// Full Gamut, High Dynamic Range Images, 1998) to grey or RGB of 8 bits. As in libtiff, a luminance
// of 1 is white and the gamma is 2. Each call of Read must ask for exactly one row.
type logLuvReader struct {
	src    io.ByteReader
	width  int
	planes []byte // the bytes of a row: high and low ones of luminance, then u and v
}

// completeLogLuv makes l describe the samples that logLuvReader delivers.
func (l *layout) completeLogLuv() {
	switch {
	case l.photometric == colourLogL && l.samples == 1:
		l.photometric = blackIsZero
	case l.photometric == colourLogLuv && !l.planar:
		l.photometric, l.samples = colourRGB, 3
	default:
		return
	}
	l.logLuv, l.bits, l.format = true, 8, sampleUnsigned
}

func newLogLuvReader(src io.ByteReader, width, channels int) *logLuvReader {
	return &logLuvReader{src: src, width: width, planes: make([]byte, width*(channels+1))}
}

func (r *logLuvReader) Read(row []byte) (int, error) {
	w := r.width
	for at := 0; at < len(r.planes); at += w {
		if err := r.readRuns(r.planes[at : at+w]); err != nil {
			return 0, err
		}
	}
	for x := range w {
		luminance := 0.
		if code := int16(r.planes[x])<<8 | int16(r.planes[w+x]); code > 0 { // the highest bit is the sign
			luminance = math.Exp2((float64(code)+0.5)/256 - 64)
		}
		if len(row) == w {
			row[x] = gamma2(luminance)
		} else {
			luvToRGB(row[3*x:], luminance, r.planes[2*w+x], r.planes[3*w+x])
		}
	}
	return len(row), nil
}

// readRuns fills dst. A count below 128 announces that many bytes; any other count repeats the next
// byte count-126 times.
func (r *logLuvReader) readRuns(dst []byte) error {
	for len(dst) > 0 {
		count, err := r.src.ReadByte()
		if err != nil {
			return err
		}
		repeats := count >= 128
		if repeats {
			count -= 126
		}
		run := dst[:min(int(count), len(dst))]
		for i := range run {
			if repeats && i > 0 {
				run[i] = run[0]
			} else if run[i], err = r.src.ReadByte(); err != nil {
				return err
			}
		}
		dst = dst[len(run):]
	}
	return nil
}

// luvPrimaries converts XYZ to the primaries of ITU-R BT.709, for a white of equal energy.
var luvPrimaries = [3][3]float64{{2.690, -1.276, -0.414}, {-1.022, 1.978, 0.044}, {0.061, -0.224, 1.163}}

// luvToRGB converts a pixel. Products are rounded, so that every processor returns the same result.
func luvToRGB(dst []byte, luminance float64, uCode, vCode byte) {
	u, v := (float64(uCode)+0.5)/410, (float64(vCode)+0.5)/410
	single := func(share float64) float64 { return float64(float32(share * luminance)) } // as libtiff keeps XYZ
	x, y, z := single(9*u/(4*v)), single(1), single((12-float64(3*u)-float64(20*v))/(4*v))
	for i, p := range luvPrimaries {
		dst[i] = gamma2(float64(p[0]*x) + float64(p[1]*y) + float64(p[2]*z))
	}
}

func gamma2(light float64) byte { return byte(min(256*math.Sqrt(max(light, 0)), 255)) }
