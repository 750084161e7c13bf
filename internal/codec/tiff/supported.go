package tiff

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"halorun/internal/notice"
)

// supported returns an error for unsupported variants. The error says what is supported and how to
// convert the file. The order matters: each case relies on those before it.
func (l layout) supported() error {
	return cmp.Or(l.checkCompression(), l.checkBands(), l.checkSamples())
}

func (l layout) checkCompression() error {
	switch {
	case l.compression == compressLogLuv24 || l.compression == compressLogLuv && !l.logLuv:
		return errors.New("unsupported TIFF with SGI LogLuv of 24 bits or in an unusual layout; convert the file with tiff2rgba")
	case schemes[l.compression].expansion == 0:
		return notice.Errorf("unsupported TIFF compression %s; supported: none, LZW, deflate, zstd, PackBits, LZMA, LERC, WebP, JPEG, JPEG 2000, LogLuv and fax; option reader=openslide opens a slide; option reader=gdal opens it; convert the file with gdal_translate, vips or tiffcp -c lzw", compressionName(l.compression))
	case l.around == 0 || l.compression == compressLERC && (l.bits%8 != 0 || l.bits == 64 && l.format != sampleFloat):
		return notice.Errorf("unsupported TIFF with LERC of %d bits; supported: 8, 16 and 32 bits and floating point, also with deflate or zstd; option reader=gdal opens it; convert the file with gdal_translate -co COMPRESS=DEFLATE", l.bits)
	case isFax(l.compression) && (l.bits != 1 || l.samples != 1 && !l.planar):
		return fmt.Errorf("unsupported TIFF with fax compression of %d samples of %d bits; supported: one sample of 1 bit", l.samples, l.bits)
	case l.compression == compressWebP && (!l.isUint8() || l.planar || l.samples != 3 && l.samples != 4):
		return fmt.Errorf("unsupported TIFF with WebP of %d samples of %d bits; supported: 3 and 4 samples of 8 bits; convert the file with tiffcp -c lzw", l.samples, l.bits)
	case isJPEG2000(l.compression) && (l.bits > 16 || l.format == sampleFloat):
		return fmt.Errorf("unsupported TIFF with JPEG 2000 of %d bits or floating point; supported: integers of 1 to 16 bits", l.bits)
	}
	return nil
}

// checkBands checks the number and the arrangement of bands, which YCbCr and JPEG restrict.
func (l layout) checkBands() error {
	switch {
	case l.samples < 1 || l.samples > 1<<12:
		return fmt.Errorf("unsupported TIFF with %d samples per pixel; supported: 1 to %d", l.samples, 1<<12)
	case !l.sameBits:
		return errors.New("unsupported TIFF with bands of different types; convert all bands to one type with gdal_translate -ot")
	case !l.chroma.valid():
		return errors.New("unsupported TIFF with YCbCr colours; supported: chroma of 1/1, 1/2 or 1/4 of the width and height; convert the file to RGB with tiff2rgba")
	case l.photometric == colourYCbCr && (!l.isUint8() || l.samples < 3):
		return fmt.Errorf("unsupported TIFF with YCbCr colours in %d samples of %d bits; supported: 3 samples of 8 bits; convert the file to RGB with tiff2rgba", l.samples, l.bits)
	case l.chroma.some() && (l.samples != 3 || l.predictor != 1):
		return errors.New("unsupported TIFF with YCbCr colours that have a predictor or alpha; convert the file to RGB with tiff2rgba")
	case l.photometric == colourYCbCr && l.planar && (isJPEG(l.compression) || l.chroma.some()):
		return errors.New("unsupported TIFF with YCbCr colours in separate planes; convert the file to RGB with tiff2rgba")
	case l.lossless || l.compression == compressOldJPEG && l.planar:
		return errors.New("unsupported TIFF with old JPEG that is lossless or in separate planes; convert the file with tiff2rgba")
	case isJPEG(l.compression) && l.bits != 8:
		return notice.Errorf("unsupported TIFF with JPEG of %d bits per sample; supported: 8; option reader=gdal opens it; convert the file with gdal_translate -co NBITS=16", l.bits)
	case isJPEG(l.compression) && !l.planar && l.samples != 1 && l.samples != 3 && l.samples != 4:
		return fmt.Errorf("unsupported TIFF with JPEG of %d samples per pixel; supported: 1, 3 and 4; convert the file with tiffcp -c lzw", l.samples)
	}
	return nil
}

func (l layout) checkSamples() error {
	predictorFits := l.predictor == 1 || l.predictor == 2 && l.bits%8 == 0 || l.predictor == 3 && l.format == sampleFloat
	switch {
	case l.format == sampleUnsigned && (l.bits < 1 || l.bits > 16 && l.bits != 32 && l.bits != 64):
		return notice.Errorf("unsupported TIFF with %d bits per sample; supported: 1 to 16, 32 and 64; option reader=gdal opens it; convert the file with gdal_translate -co NBITS=32", l.bits)
	case l.format == sampleSigned && !slices.Contains([]int{8, 16, 32, 64}, l.bits):
		return notice.Errorf("unsupported TIFF with signed samples of %d bits; supported: 8, 16, 32 and 64; option reader=gdal opens it; convert the file with gdal_translate -ot Int32", l.bits)
	case l.format == sampleFloat && l.bits != 16 && l.bits != 32 && l.bits != 64:
		return notice.Errorf("unsupported TIFF with floating-point samples of %d bits; supported: 16, 32 and 64; option reader=gdal opens it; convert the file with gdal_translate -ot Float32", l.bits)
	case l.format > sampleFloat:
		return fmt.Errorf("unsupported TIFF sample format %d; supported: integers and floating point; convert the file with gdal_translate -ot Float32", l.format)
	case !predictorFits:
		return fmt.Errorf("unsupported TIFF predictor %d for samples of %d bits; save the image again without a predictor", l.predictor, l.bits)
	case l.photometric == colourMap && l.bits > 8 && l.bits != 16:
		return notice.Errorf("unsupported TIFF palette for %d bits; supported: 1 to 8 and 16 bits; option reader=gdal opens it; convert the file with gdal_translate -expand rgb", l.bits)
	}
	return nil
}

func (l layout) isUint8() bool { return l.bits == 8 && l.format == sampleUnsigned }
