// Command halorun-codec decodes HEIC and AVIF, and encodes WebP. halorun starts it only for such
// images; see package codec. Users do not run it.
//
// It never calls the host's codecs, whose pixels differ between hosts. The tag nodynamic makes it a
// static program.
//
// A module is a decoder that was compiled to WebAssembly, and runs in wazero. A task is one request
// from halorun to decode or encode; it arrives on a socket with its two open files.
package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
	"halorun/internal/raster/codec"
)

func main() {
	if len(os.Args) != 4 || os.Args[1] != codec.Protocol {
		fmt.Fprintln(os.Stderr, "halorun-codec is started by halorun of the same version; run 'halorun' instead")
		os.Exit(codec.StatusOther)
	}
	if err := serve(os.Stdin, os.Args[2], os.Args[3]); !errors.Is(err, errNoTask) {
		fmt.Fprintln(os.Stderr, strings.ReplaceAll(err.Error(), "\n", " "))
		if errors.As(err, new(*fullError)) {
			os.Exit(codec.StatusFull)
		}
		os.Exit(codec.StatusRefused)
	}
}

var errNoTask = errors.New("halorun has closed the socket")

// serve does tasks until one fails.
func serve(socket *os.File, cacheFolder, format string) error {
	if err := openRuntime(cacheFolder); err != nil {
		return err
	}
	if format == "avif" {
		if _, err := compile(avifModule); err != nil {
			return err
		}
	}
	for {
		from, to, task, err := receive(socket)
		if err == nil {
			err = run(from, to, task[0], task[1:])
		}
		if err != nil {
			return err
		}
		from.Close()
		to.Close()
		closeModules()
		if err := binary.Write(socket, binary.LittleEndian, platform.OwnCPUTime()); err != nil {
			return errNoTask
		}
	}
}

// receive waits for a task.
func receive(socket *os.File) (from, to *os.File, task []string, err error) {
	text, rights := make([]byte, 256), make([]byte, unix.CmsgSpace(8))
	n, rightsBytes, err := 0, 0, error(unix.EINTR)
	for errors.Is(err, unix.EINTR) {
		n, rightsBytes, _, _, err = unix.Recvmsg(int(socket.Fd()), text, rights, 0)
	}
	if err != nil || n == 0 {
		return nil, nil, nil, errNoTask
	}
	if messages, _ := unix.ParseSocketControlMessage(rights[:rightsBytes]); len(messages) == 1 {
		if fds, _ := unix.ParseUnixRights(&messages[0]); len(fds) == 2 {
			return os.NewFile(uintptr(fds[0]), "input"), os.NewFile(uintptr(fds[1]), "output"), strings.Split(string(text[:n]), " "), nil
		}
	}
	return nil, nil, nil, fmt.Errorf("receiving the files of a task: %w", io.ErrUnexpectedEOF)
}

// limitTime ends the process after it has used a processor for so much longer.
func limitTime(seconds uint64) error {
	// Only the soft limit can be raised for the next task. Its signal must leave no core file.
	if err := platform.DieAtCPULimit(); err != nil {
		return err
	}
	var limit unix.Rlimit
	if err := errors.Join(unix.Setrlimit(unix.RLIMIT_CORE, new(unix.Rlimit)), unix.Getrlimit(unix.RLIMIT_CPU, &limit)); err != nil {
		return err
	}
	limit.Cur = min(limit.Max, uint64(platform.OwnCPUTime()/time.Second)+seconds)
	return unix.Setrlimit(unix.RLIMIT_CPU, &limit)
}

// fullError says that the output cannot be written.
type fullError struct{ error }

func run(from, to *os.File, do string, args []string) error {
	switch do {
	case codec.Encode:
		return encode(from, to, args)
	case codec.Decode, codec.DecodeAlpha:
		if slices.Contains(args, codec.Deep) {
			return decode(from, to, do == codec.DecodeAlpha, 2)
		}
		return decode(from, to, do == codec.DecodeAlpha, 1)
	}
	return fmt.Errorf("unknown task %q", do)
}
