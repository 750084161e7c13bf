// Package worker runs the code of the operations python and exec in other processes.
package worker

import (
	"context"
	"errors"

	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Config is what all ranks of a job need to run its code. It is never stored.
type Config struct {
	Python string            `json:"python"` // the interpreter; "" is python3
	Files  map[string][]byte `json:"files"`  // by kernels.UserCode.Sum
}

// Place says where a Pool runs.
type Place struct {
	Host                 string
	Rank                 int
	LocalRank, LocalSize int // among the job's ranks on this host
	Threads              int // that the code may use
}

// Pool has the processes of one rank. It is safe for concurrent use; a process gets one block at a time.
type Pool struct{}

// NewPool returns a Pool without processes.
func NewPool(Config, Place) *Pool { return nil }

// Start starts the processes for the code, unless they run, and waits until Python has loaded its files. It calls
// no function. Its error is a *StartError, unless ctx has ended.
func (p *Pool) Start(ctx context.Context, code []kernels.UserCode) error {
	return errors.ErrUnsupported
}

// Block is a block of a picture, with its halo.
type Block struct {
	Height, Width, Bands int
	Type                 dtype.Type
	Samples              []byte // row after row; Call does not change them
	Info
}

// Info is what the code learns about a block.
type Info struct {
	X, Y                        int // of its first pixel within the halo
	PictureWidth, PictureHeight int
	Name                        string // of INPUT, without its folder
	Page                        int    // from 1; 0 if none was chosen
	Nodata                      dtype.Nodata
}

// Call computes a block into result, which has its height and width, and the code's Type and Bands. Its error is
// an *Error or a *StartError, unless ctx has ended. That kills the process; a later call starts another.
func (p *Pool) Call(ctx context.Context, code kernels.UserCode, b Block, result []byte) error {
	return errors.ErrUnsupported
}

// Try is Call for code whose result is unknown. It returns the type and the bands of the result.
func (p *Pool) Try(ctx context.Context, code kernels.UserCode, b Block) (dtype.Type, int, error) {
	return 0, 0, errors.ErrUnsupported
}

// Close ends all processes. p may be nil.
func (p *Pool) Close() {}

// Error says that the code has failed on a block. The first line of its text names the code, the host, the block
// and the reason. A traceback, or the end of the process's stderr, may follow.
type Error struct{ Text string }

func (e *Error) Error() string { return e.Text }

// StartError says that the code cannot run on a host. Its text is like that of an Error.
type StartError struct{ Text string }

func (e *StartError) Error() string { return e.Text }
