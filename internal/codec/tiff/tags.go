package tiff

import "halorun/internal/metadata/exif"

// Tags that are read or written, of TIFF 6.0 and later standards.
const (
	tagNewSubfileType      = 254
	tagWidth               = 256
	tagHeight              = 257
	tagBits                = 258
	tagCompression         = 259
	tagPhotometric         = 262
	tagFillOrder           = 266
	tagDocumentName        = 269
	tagDescription         = 270
	tagMake                = 271
	tagModel               = 272
	tagStripOffsets        = 273
	tagOrientation         = 274
	tagSamples             = 277
	tagRowsPerStrip        = 278
	tagStripByteCounts     = 279
	tagXResolution         = 282
	tagYResolution         = 283
	tagPlanar              = 284
	tagFaxOptions          = 292 // of Group 3
	tagResolutionUnit      = 296
	tagSoftware            = 305
	tagDateTime            = 306
	tagArtist              = 315
	tagHostComputer        = 316
	tagPredictor           = 317
	tagWhitePoint          = 318
	tagColorMap            = 320
	tagTileWidth           = 322
	tagTileHeight          = 323
	tagTileOffsets         = 324
	tagTileByteCounts      = 325
	tagInkSet              = 332
	tagInkNames            = 333
	tagExtraSamples        = 338
	tagSampleFormat        = 339
	tagJPEGTables          = 347
	tagJPEGProcess         = 512 // of old JPEG
	tagJPEGHeader          = 513
	tagJPEGHeaderSize      = 514
	tagJPEGRestart         = 515
	tagJPEGQuants          = 519
	tagJPEGDCs             = 520
	tagJPEGACs             = 521
	tagYCbCrCoefficients   = 529
	tagYCbCrSubsampling    = 530
	tagReferenceBlackWhite = 532
	tagXMP                 = 700
	tagCopyright           = 33432
	tagPixelScale          = 33550 // GeoTIFF
	tagIPTC                = 33723
	tagTiepoint            = 33922
	tagTransformation      = 34264
	tagPhotoshop           = 34377
	tagEXIF                = 34665
	tagICC                 = 34675
	tagGeoKeys             = 34735
	tagGeoDoubles          = 34736
	tagGeoASCII            = 34737
	tagGPS                 = 34853
	tagInterop             = 40965 // in the EXIF directory
	tagGDALMetadata        = 42112
	tagGDALNoData          = 42113
	tagLERC                = 50674 // version, and the compression around it
	tagRPC                 = 50844 // coefficients of a satellite's camera
)

// Types of values.
const (
	typeByte     = 1
	typeASCII    = 2
	typeShort    = 3
	typeLong     = 4
	typeRational = 5
	typeOpaque   = 7
	typeIFD      = 13
	typeLong8    = 16
	typeIFD8     = 18
)

// sizeOfType returns the size of a value in bytes, or 0 if the type does not exist.
func sizeOfType(kind uint16) int { return int(exif.TypeSize(kind)) }

// partOfType returns the size of the numbers that make up a value: a rational consists of two.
func partOfType(kind uint16) int {
	if kind == typeRational || kind == 10 {
		return 4
	}
	return sizeOfType(kind)
}

// isWhole reports whether a type holds unsigned integers.
func isWhole(kind uint16) bool {
	switch kind {
	case typeByte, typeShort, typeLong, typeIFD, typeLong8, typeIFD8:
		return true
	}
	return false
}

// Photometric interpretations.
const (
	whiteIsZero  = 0
	blackIsZero  = 1
	colourRGB    = 2
	colourMap    = 3
	colourInks   = 5
	colourYCbCr  = 6
	colourCIELab = 8
	colourICCLab = 9
	colourLogL   = 32844
	colourLogLuv = 32845
)

// Sample formats.
const (
	sampleUnsigned  = 1
	sampleSigned    = 2
	sampleFloat     = 3
	sampleUndefined = 4
)

// Bits of NewSubfileType.
const (
	subfileReduced = 1
	subfileMask    = 4
)
