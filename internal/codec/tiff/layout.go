package tiff

import "bytes"

// layout is what a directory says about the storage of pixels.
type layout struct {
	compression uint64
	photometric uint64
	samples     int // per pixel
	bits        int // per sample
	format      uint64
	predictor   uint64
	planar      bool // each sample is stored in its own plane
	extra       []uint64
	sameBits    bool
	cmyk        bool       // the first inks are cyan, magenta, yellow and black
	chroma      subsampled // of YCbCr without JPEG
	fax         faxKind
	lossless    bool   // of old JPEG
	logLuv      bool   // SGI LogL or LogLuv; the other fields describe the decoded samples
	around      uint64 // the compression around LERC
	reversed    bool

	// Only for JPEG 2000.
	components components
	padding    int // the upper bits of a decoded sample, which are not stored
}

func (d *directory) layout() layout {
	l := layout{
		compression: d.number(tagCompression, compressNone),
		photometric: d.number(tagPhotometric, blackIsZero),
		samples:     int(min(d.number(tagSamples, 1), 1<<16)),
		bits:        int(min(d.number(tagBits, 1), 1<<16)),
		format:      d.number(tagSampleFormat, sampleUnsigned),
		predictor:   d.number(tagPredictor, 1),
		planar:      d.number(tagPlanar, 1) == 2,
		extra:       d.list(tagExtraSamples, 1<<16),
		reversed:    d.number(tagFillOrder, 1) == 2,
		sameBits:    true,
	}
	if d.untaggedFax() {
		l.photometric = whiteIsZero
	}
	l.fax = faxKind{compression: l.compression, mixed: d.number(tagFaxOptions, 0)&1 != 0}
	l.cmyk = d.number(tagInkSet, 1) == 1 || d.namesCMYK()
	if vs := d.list(tagLERC, 16); l.compression == compressLERC && len(vs) > 1 {
		l.around = map[uint64]uint64{0: compressNone, 1: compressDeflate, 2: compressZstd}[vs[1]]
	} else {
		l.around = compressNone
	}
	l.chroma = subsampled{1, 1}
	if l.compression == compressOldJPEG {
		d.completeOld(&l)
	}
	storedBits := uint64(l.bits)
	if isJPEG2000(l.compression) {
		d.completeJPEG2000(&l)
	}
	if l.photometric == colourYCbCr && !isJPEG(l.compression) {
		l.chroma = subsampled{2, 2}
		if vs := d.list(tagYCbCrSubsampling, 1<<16); len(vs) >= 2 {
			l.chroma = subsampled{int(min(vs[0], 5)), int(min(vs[1], 5))}
		}
	}
	first := func(vs []uint64) []uint64 { return vs[:min(len(vs), l.samples)] } // some files have one too many
	for _, b := range first(d.list(tagBits, 1<<16)) {
		l.sameBits = l.sameBits && b == storedBits
	}
	for _, f := range first(d.list(tagSampleFormat, 1<<16)) {
		l.sameBits = l.sameBits && (f == l.format || l.lab()) // some files call only a and b signed
	}
	if l.format == sampleUndefined || l.lab() && l.format == sampleSigned {
		l.format = sampleUnsigned
	}
	l.planar = l.planar && l.samples > 1
	if l.compression == compressLogLuv {
		l.completeLogLuv()
	}
	if !schemes[l.compression].predicted {
		l.predictor = 1
	}
	return l
}

// untaggedFax reports whether a fax does not say which value is white. Its codes call 0 white.
func (d *directory) untaggedFax() bool {
	return !d.has(tagPhotometric) && isFax(d.peek(tagCompression, compressNone))
}

// planes returns the number of planes, and of a pixel's samples in each.
func (l layout) planes() (planes, samples int) {
	if l.planar {
		return l.samples, 1
	}
	return 1, l.samples
}

// namesCMYK reports whether the names of an image's inks begin with those of CMYK.
func (d *directory) namesCMYK() bool {
	t, ok, err := d.tag(tagInkNames)
	return ok && err == nil && bytes.HasPrefix(bytes.ToLower(t.Data), []byte("cyan\x00magenta\x00yellow\x00black\x00"))
}

// lab reports whether the colours are CIE L*a*b*.
func (l layout) lab() bool { return l.photometric == colourCIELab || l.photometric == colourICCLab }

// alpha reports whether the first sample after the colours is marked as alpha.
func (l layout) alpha() bool { return len(l.extra) > 0 && (l.extra[0] == 1 || l.extra[0] == 2) }
