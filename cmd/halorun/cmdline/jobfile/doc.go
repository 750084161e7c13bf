// Package jobfile reads and writes job files. A job file is YAML or JSON. It has INPUT, OUTPUT, the
// operations, and the flags of halorun convert without their dashes:
//
//	input: in.tif
//	output: out.tif
//	ops: [blur:size=31, edges]
//	np: 8
//	timeout: 10m
//
// The allowed keys and values, and the JSON schema, are derived from the flags.
package jobfile
