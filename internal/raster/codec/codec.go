// Package codec runs halorun-codec, a program that lies beside halorun. It decodes HEIC and AVIF, and
// encodes WebP. Its decoders are WebAssembly, which takes long to start and much memory. So only
// images that need it start it, and a process stays for the next image. Each image gets a new
// instance of its library.
//
// The program's arguments are Protocol, the folder for compiled code, and a format to prepare for.
// Its stdin is a socket. A task is one message with words and two files, the input and the output.
// The answer is the processor time so far, in nanoseconds. If a task fails, the program exits instead.
package codec

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/version"
)

// Version is part of the keys of results. Raise it with every change of the decoded pixels.
const Version = "2"

// Protocol is the first argument of halorun-codec. Raise its second number with every change of the
// arguments or the tasks.
const Protocol = Version + ".3"

// What the program does, as the first word of a task.
const (
	Decode      = "decode"       // writes red, green and blue
	DecodeAlpha = "decode-alpha" // also alpha
	Encode      = "encode"       // encodes a WebP; the width, height, channels and quality follow
)

// Deep follows a task that decodes if its samples have 16 bits, little-endian, instead of 8.
const Deep = "deep"

// Lossless is a quality for Encode.
const Lossless = "lossless"

// ProgramBytes is about the memory of the program itself.
const ProgramBytes = 64 << 20

// EncodingMemory returns how many bytes encoding a grainy photograph takes at the highest quality, apart
// from ProgramBytes. Alpha is always encoded without loss.
func EncodingMemory(pixels int64, losslessOrAlpha bool) int64 {
	const fixed = 32 << 20
	if losslessOrAlpha {
		return fixed + 40*pixels
	}
	return fixed + 22*pixels
}

// EncodingSeconds returns how long that may take on one processor.
func EncodingSeconds(pixels int64) uint64 { return 60 + uint64(pixels)/20_000 }

// Exit statuses of the program.
const (
	StatusRefused = 1  // a line on stderr says why
	StatusOther   = 64 // it has another Protocol
	StatusFull    = 65 // it cannot write; a line on stderr says why
)

// Name is the program's name.
const Name = "halorun-codec"

// ErrMissing says that the program is missing.
var ErrMissing = errors.New("this format needs the program " + Name + " beside halorun; 'make install' puts it there")

// ErrVersion follows the path of a program that has another Protocol.
var ErrVersion = notice.Errorf("is of another version; 'make install' replaces it")

// Path returns where the program must lie for a version.Target: in the folder of this
// program, and with the same ending.
func Path(target string) string {
	dir, name := filepath.Split(platform.Executable())
	path := dir + Name
	if target != version.Target || strings.HasSuffix(name, "-"+target) {
		path += "-" + target
	}
	return path
}

// Find returns the path of the program, or ErrMissing.
func Find() (string, error) {
	path := Path(version.Target)
	if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() || st.Mode()&0o111 == 0 {
		return "", ErrMissing
	}
	return path, nil
}
