// Package kernels implements the picture operations and defines the contract that every operation
// keeps.
//
// A user's operation (Definition) builds one or more primitive ops. A chain of ops is split into
// stages. A Pipeline computes each stage a few rows at a time:
//
//	"sharpen edges"  ─►  [ gaussian · conv3×3 · gray · canny ]  ─►  decision (hysteresis)  ─►  …
//	  chain                          stage                            among all ranks
//
// An op declares which input rows it reads and which border rule it uses. It works on whole rows
// and knows nothing about tiles, ranks or the network. Results of 8 bits equal those of
// OpenCV 4.6 bit for bit, unless an operation's documentation says ±1. Every op has a slow float64
// reference on mat.Dense, against which its fast path is tested.
//
// Rows are bytes, and a Shape counts those. A Pixel beside it says what they mean: the type of the
// samples, whether the last is alpha, and which are missing. Most ops know only the type; layers wrap
// them for the rest.
//
// Each operation has a file with its name, which holds its parameters, its line of documentation,
// and the ops that it builds. Shared code and fast paths are in these files:
//
//	the contract       op (the interfaces), definition, parse (chains)
//	running ops        pipeline (windows of rows), memory (whole pictures), simd (instruction sets)
//	parts of pictures  sparse, sparseapply (needed pixels), empty (empty space), section (ranges of columns)
//	types              pixel (and levels of parameters), deep; alpha and nodata: layers, average
//	missing samples    nodata (the rule), nodatastrips, nodatamend (its fast path), gaps (rows), sampleset (bits)
//	meaning            canvas (adapts a chain), meaning (measurements, labels, names), eachband
//	other inputs       partner (in the rows), carry (stages that have them), sidebyside (an op on parts of pixels)
//	single pixels      pointwise, lookup (tables), matrix (of colours); levels (uses the picture's histogram)
//	whole kernels      convolve (a Convolution), which chooses:
//	                     binomial (blurs of 3 and 5) · gauss, twopass (other blurs) · direct, small, symmetric (all others)
//	any kernel         conv, convtext (kernels as text), convscheme, which chooses:
//	                     direct · convsums (in float32 or float64)
//	sums of rows       weigh (in 16-bit lanes), wide (in 32), words (eight samples in a 64-bit word)
//	squares            box · morphology, minmax · median, mediannetwork, medianhistograms · bilateral
//	Canny              edges (the op), cannyvector (gradients, labels), cannyreference; hysteresis, bitplanes (the decision)
//
// Fast paths are written in Go, and also in assembly for the instruction sets where that is worth
// the effort. _asm/NAME.go generates NAME_amd64.s and its Go declarations in NAME_amd64.go. It also
// generates assembly_other.go, which replaces the routines on other processors. The NEON routines
// are in pointwise_arm64.s.
//
// The tests laws_test and golden_test find every operation automatically. The other tests compare
// each routine with a plain loop. The helpers in guard_test check that routines touch no memory
// outside their rows.
package kernels
