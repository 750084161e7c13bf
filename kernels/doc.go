// Package kernels implements Halorun's image operations, and defines the contract that every
// operation keeps. Results of 8 bits equal those of OpenCV 4.6 bit for bit, unless an operation's
// documentation says ±1. No result depends on threads, tiles or the instruction set.
//
// # Applying operations
//
// [Parse] turns words such as "blur:size=5" into a [Chain]. [Definitions] lists the operations:
// each [Definition] has a name, and a [Param] for each parameter.
//
// An image is a slice of rows, and a row is a slice of bytes. A [Shape] gives the size, and counts
// the bytes of a pixel. A [Pixel] says what the bytes mean: the type of the samples, whether the
// last band is alpha, and the nodata value that marks missing samples.
//
// For an image in memory, [Chain.NewRunner] or [Chain.NewRunnerOf] returns a [Runner].
//
// # Images that do not fit into memory
//
// [Chain.StagesOf] splits a chain into stages. A [Stage] ends where a result depends on the whole
// image:
//
//	"blur edges"  ─►  gaussian · gray · canny  ─►  hysteresis  ─►  …
//	   chain                   stage                decision
//
// [NewPipeline] returns a [Pipeline], which computes any [Rows] of a stage. It asks a [Reader] for
// the input rows that it needs. If a stage ends with a decision or turns the image, its Pipeline is
// only a part of the work; a [Runner] does all of it.
//
// # The contract
//
// An operation builds one or more ops. An [Op] declares the shape of its result, the input rows
// that it reads, and its [Border] rule. Its [Applier] computes whole rows, and knows nothing about
// tiles, ranks or the network. Its reference computes the same result plainly in float64, and the
// tests compare both. [NewConvolution] makes an op from a matrix. An op that needs the whole image
// is a [Global], whose [Decision] completes the result.
//
// The other exported names serve Halorun's own jobs: previews, maps, volumes, notices and the
// user's code. An importer rarely needs them.
//
// # The source
//
// Each operation has a file with its name, which holds its parameters and its ops; gamma.go is a
// short one. The shared parts are in these files:
//
//	the contract     op, definition, pixel, parse, stage
//	running ops      pipeline (windows of rows), memory (whole images), fastpath
//	kinds of ops     pointwise, convolve, morphology, levels, warp, rearrange, volume
//	alpha, nodata    layers, alpha, nodata
//	parts of images  excerpt, piece, sparse (needed pixels), empty (empty space)
//	meaning          canvas (adapts a chain), meaning, eachband, world (maps), notice
//	other inputs     partner, sidebyside
//
// The fast paths and their assembly are in the packages of the folder internal:
//
//	convolve, fft     linear filters
//	rank              minima, maxima and medians
//	resize            changes of size
//	relief            slope and shade of terrain
//	canny, bilateral  the filters with these names
//	perpixel          tables, colours and arithmetic on single pixels
//	opacity, nodata   averages with alpha and with missing samples
//	vec, swar, srgb   what these packages share
//
// # Terms
//
// A partner is a further input of a job, whose samples follow the image's in each pixel. Labels are
// samples that number objects or classes. A notice warns the user of a result that may surprise. A
// volume is a stack of images along z, which are its planes; the type [Planes] instead has the
// bands of one image. A type of samples computes if ops do arithmetic in it: uint8, uint16, int16
// and float32. [Rows] also serves for ranges of columns, planes and blocks.
package kernels
