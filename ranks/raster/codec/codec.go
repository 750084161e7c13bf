// Package codec runs halorun-codec, a program that lies beside halorun. It decodes HEIC and AVIF, and
// encodes WebP. Its libraries are WebAssembly, which takes long to start and much memory. So only
// pictures that need it start it, each its own process.
package codec

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"halorun/internal/scratch"
)

// Version is the first argument of halorun-codec. Raise it with every change of the arguments or of
// the pixels.
const Version = "2"

// What the program does, as its second argument.
const (
	Decode      = "decode"       // writes red, green and blue
	DecodeAlpha = "decode-alpha" // also alpha
	Encode      = "encode"       // encodes a WebP; the width, height, channels and quality follow
)

// Lossless is a quality for Encode.
const Lossless = "lossless"

// ProgramBytes is about the memory of the program itself.
const ProgramBytes = 64 << 20

// EncodingMemory returns how many bytes encoding takes, apart from ProgramBytes: for a grainy
// photograph at the highest quality, and for pure noise. Alpha is always encoded without loss.
func EncodingMemory(pixels int64, losslessOrAlpha bool) (photograph, noise int64) {
	const fixed = 32 << 20
	if losslessOrAlpha {
		return fixed + 40*pixels, fixed + 48*pixels
	}
	return fixed + 22*pixels, fixed + 40*pixels
}

// EncodingSeconds returns how long that may take on one processor.
func EncodingSeconds(pixels int64) uint64 { return 60 + uint64(pixels)/20_000 }

// Exit statuses of the program.
const (
	StatusRefused = 1  // a line on stderr says why
	StatusOther   = 64 // it has another Version
	StatusFull    = 65 // it cannot write; a line on stderr says why
)

// Name is the program's name.
const Name = "halorun-codec"

// ErrMissing says that the program is missing.
var ErrMissing = errors.New("this format needs the program " + Name + " beside halorun; 'make install' puts it there")

// ErrVersion follows the path of a program that has another Version.
var ErrVersion = errors.New("is of another version; 'make install' replaces it")

// Path returns where the program must lie for a processor, such as arm64: in the folder of this
// program, and with the same ending.
func Path(arch string) (string, error) {
	self, err := os.Readlink("/proc/self/exe")
	if err != nil {
		return "", err
	}
	dir, name := filepath.Split(strings.TrimSuffix(self, " (deleted)"))
	path := dir + Name
	if arch != runtime.GOARCH || strings.HasSuffix(name, "-linux-"+arch) {
		path += "-linux-" + arch
	}
	return path, nil
}

// Find returns the path of the program, or ErrMissing.
func Find() (string, error) {
	path, err := Path(runtime.GOARCH)
	if err != nil {
		return "", err
	}
	if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() || st.Mode()&0o111 == 0 {
		return "", ErrMissing
	}
	return path, nil
}

// Run runs the program, which reads one file and writes another, and waits for it.
func Run(from *os.File, to *scratch.File, do string, args ...string) error {
	path, err := Find()
	if err != nil {
		return err
	}
	said := new(beginning)
	c := exec.Command(path, append([]string{Version, do}, args...)...)
	c.Stdin, c.Stdout, c.Stderr = from, to.Descriptor(), said
	c.Env = []string{"GOTRACEBACK=none"}
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	// The signal is sent when the thread that started the process ends.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err = c.Run()
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return err
	}
	status := exit.Sys().(syscall.WaitStatus)
	line, _, _ := strings.Cut(said.String(), "\n")
	switch {
	case status.ExitStatus() == StatusOther:
		return fmt.Errorf("%s %w", path, ErrVersion)
	case status.ExitStatus() == StatusFull:
		return to.Unwritten(errors.New(line))
	case status.ExitStatus() == StatusRefused && line != "":
		return errors.New(line)
	case status.Signaled() && status.Signal() == syscall.SIGXCPU:
		return errors.New("it takes too long")
	}
	return fmt.Errorf("%s crashed (%v)", Name, exit)
}

// beginning keeps the first bytes that are written to it.
type beginning struct{ bytes.Buffer }

func (b *beginning) Write(p []byte) (int, error) {
	b.Buffer.Write(p[:min(len(p), 1000-min(1000, b.Len()))])
	return len(p), nil
}
