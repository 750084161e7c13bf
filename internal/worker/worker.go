// Package worker runs the code of the operations python and exec, and readers, in other processes.
//
// The code is the user's Python function or program. It gets blocks, which are parts of an image,
// as .npy arrays, through shared memory (memory.go) or a pipe. A halo is the margin of neighbouring pixels around a block. A
// partner is a further input of the job (--with), whose samples follow each block. A trial call
// finds the type and the bands of the result. A [Reader] is a Python file that opens images.
//
// Each rank has a [Pool], with one slot for the Python interpreter and one for each program. A slot
// starts its process again after a crash. The parent of that process is a keeper, which kills all
// remaining descendants at the end.
package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"halorun/internal/notice"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Config is what all ranks of a job need to run its code. It is never stored.
type Config struct {
	Python string            `json:"python"` // the interpreter; "" is python3
	Files  map[string][]byte `json:"files"`  // by kernels.UserCode.Sum
	Dir    string            `json:"dir"`    // the working directory, on hosts that have it
	Locations

	With   []string `json:"with,omitempty"`   // the names of the job's partners
	Unused []string `json:"unused,omitempty"` // those that no calc names
}

// Place says where a Pool runs.
type Place struct {
	Host                 string
	Rank                 int
	LocalRank, LocalSize int // among the job's ranks on this host
	Threads              int // that the code may use
}

// Pool has the processes of one rank. It is safe for concurrent use; a process gets one call at a time.
type Pool struct {
	// Imported gets the interpreter's Environment whenever that has grown, before the call that caused it
	// returns. It may be set before the first call.
	Imported func(context.Context, Environment)
	// Starting has functions to call before each process starts. If one fails, the process is not
	// started. It may be set before the first call.
	Starting []func() error
	// Calling gets each call when its turn has come. loads says that its process must be started first.
	// abort kills that process, and makes the call return an error.
	Calling func(code kernels.UserCode, blocks []Block, trial, loads bool, abort func(error)) (ended func())

	config Config
	place  Place
	closed context.Context
	close  context.CancelFunc

	mu    sync.Mutex
	slots map[program]*slot
}

// program identifies a process. The zero value is the interpreter.
type program struct{ command, args string }

// attempts is how often a call is sent to a process that crashes or hangs.
const attempts = 3

// NewPool returns a Pool without processes.
func NewPool(c Config, at Place) *Pool {
	p := &Pool{config: c, place: at, slots: make(map[program]*slot)}
	p.closed, p.close = context.WithCancel(context.Background())
	return p
}

// use calls do with the slot of the code, as soon as that is free. Close ends the context of do.
func (p *Pool) use(ctx context.Context, code kernels.UserCode, do func(context.Context, *slot) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.closed, cancel)()
	var key program
	if code.Op != "python" {
		key = program{code.Command, code.Args}
	}
	p.mu.Lock()
	s := p.slots[key]
	if s == nil {
		s = &slot{pool: p, turn: make(chan struct{}, 1)}
		p.slots[key] = s
	}
	p.mu.Unlock()
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
	}
	if err := cmp.Or(context.Cause(ctx), p.closed.Err()); err != nil {
		return err
	}
	return do(ctx, s)
}

// Start starts the processes for the code, unless they run, and waits until Python has loaded its files. It calls
// no function. code is all that of the job. Its error is a *StartError or a *PartnerError, unless ctx has ended.
func (p *Pool) Start(ctx context.Context, code []kernels.UserCode) error {
	signatures := make([]signature, len(code))
	for i, c := range code {
		err := p.use(ctx, c, func(ctx context.Context, s *slot) (err error) {
			if err = s.ready(ctx, c); err == nil {
				signatures[i] = s.signatureOf(c)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return p.config.checkPartners(code, signatures)
}

// Block is a block of an image or a volume, with its halo.
type Block struct {
	Height, Width, Bands int
	Depth                int    // 0 in an image. Height counts the rows of all planes or frames.
	Core                 [3]int // its size along x, y and z without halo and padding
	Zoomed               [2]int // the height and the width of each plane of its result; zero without zoom
	Type                 dtype.Type
	With                 kernels.Partners
	// Samples has the block row after row. The bands of each partner follow in the same way, and then its alpha.
	// Call does not change them.
	Samples []byte
	Once    bool // it comes from another rank, so a crash is not followed by further attempts
	Info
}

// Corner is x and y of a block's first pixel within the halo, and z in a volume.
type Corner []int

// Corner returns the coordinates at which the block begins.
func (b Block) Corner() Corner {
	if b.Depth == 0 {
		return Corner{b.X, b.Y}
	}
	return Corner{b.X, b.Y, b.Z}
}

// Axes returns the names of a Corner's numbers for the blocks of some code.
func Axes(code kernels.UserCode) []string {
	if code.AlongZ() {
		return []string{"x", "y", "z"}
	}
	return []string{"x", "y"}
}

// String names the place in messages.
func (c Corner) String() string {
	parts := make([]string, len(c))
	for i, n := range c {
		parts[i] = fmt.Sprintf("%c=%d", "xyz"[i], n)
	}
	return strings.Join(parts, ", ")
}

// Result describes what the code has returned for a block.
type Result struct {
	Type   dtype.Type
	Bands  int
	Bool   bool // before it became uint8
	Masked bool // it is a masked array
	// Size is WIDTHxHEIGHT if a trial call has returned another size for a whole image.
	Size string
	// Mask has a bit for each sample, from the lowest bit of a byte on. It is empty if no sample is masked.
	Mask []byte
	// Ignored names the partners of the block that the function does not take.
	Ignored []string
	// Rows is all that code with kernels.ReturnsRows returns, as rows.py encodes it.
	Rows []byte
}

// ResultBytes returns the size of the samples that the code returns for a block.
func ResultBytes(code kernels.UserCode, b Block) int {
	pixels := cmp.Or(max(1, b.Depth)*b.Zoomed[0]*b.Zoomed[1], b.Height*b.Width/max(1, code.Frames))
	switch code.Returns {
	case kernels.ReturnsRows:
		return 0
	case kernels.ReturnsLabels:
		return pixels * dtype.Uint32.Bytes()
	}
	return pixels * code.Bands * code.Type.Bytes()
}

// Call computes blocks in one call of the code. They differ only in their Info and samples, and there is one unless
// the code has a Batch. Each result has ResultBytes; results may be nil for rows. The error is an *Error or a
// *StartError, unless ctx has ended. That kills the process; a later call starts another.
func (p *Pool) Call(ctx context.Context, code kernels.UserCode, blocks []Block, results [][]byte) ([]Result, error) {
	for i, b := range blocks {
		alike := b.Height == blocks[0].Height && b.Width == blocks[0].Width && b.Depth == blocks[0].Depth && i < max(1, code.Batch)
		if !alike || code.Returns != kernels.ReturnsRows && len(results[i]) != ResultBytes(code, b) {
			return nil, fmt.Errorf("internal error: the block at %v does not fit its batch or its result", b.Corner())
		}
	}
	a := &answer{code: code, blocks: blocks, results: results}
	if err := p.compute(ctx, a); err != nil {
		return nil, err
	}
	return a.returned, nil
}

// Try computes one block with code whose result is unknown.
func (p *Pool) Try(ctx context.Context, code kernels.UserCode, b Block) (Result, error) {
	a := &answer{code: code, blocks: []Block{b}, trial: true}
	if err := p.compute(ctx, a); err != nil {
		return Result{}, err
	}
	return a.returned[0], nil
}

// compute repeats a call until the process answers, or the attempts are used up.
func (p *Pool) compute(ctx context.Context, a *answer) error {
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	return p.use(ctx, a.code, func(ctx context.Context, s *slot) error {
		if p.Calling != nil {
			defer p.Calling(a.code, a.blocks, a.trial, s.process == nil, abort)()
		}
		for failures := 0; ; {
			err := s.attempt(ctx, a)
			c, crashed := errors.AsType[*crash](err)
			switch {
			case err == nil, ctx.Err() != nil, errors.As(err, new(*StartError)):
				return err
			case !crashed:
				return &Error{Text: notice.Quote(p.describe(a.code, a.where(), err)), Differs: a.differs}
			case a.code.Op == "python":
			case c.answered && c.status == 0: // a program may end after any answer
				continue
			case !c.answered && cannotRun(c.status):
				return p.missingCommand(a.code, c)
			}
			failures++
			if failures == attempts {
				c.text = fmt.Sprintf("failed %d times: %s", attempts, c.text)
			}
			if failures == attempts || a.blocks[0].Once {
				return &Error{Text: notice.Quote(p.describe(a.code, a.where(), c))}
			}
			p.tellRestart(a.code, a.where(), c, failures+1)
		}
	})
}

func (p *Pool) tellRestart(code kernels.UserCode, where string, c *crash, attempt int) {
	err := fmt.Errorf("%s; starting it again (attempt %d of %d)", c.text, attempt, attempts)
	fmt.Fprintln(os.Stderr, "halorun:", p.describe(code, where, err))
}

func cannotRun(status int) bool { return status == statusNotFound || status == statusNotExecutable }

func (p *Pool) missingCommand(code kernels.UserCode, c *crash) error {
	c.text = fmt.Sprintf("the command is missing or not executable (exit status %d); send it with --send, install it on every host, or give its full path", c.status)
	return &StartError{p.describe(code, "", c)}
}

// describe returns the text of an Error or a StartError.
func (p *Pool) describe(code kernels.UserCode, where string, err error) string {
	text := fmt.Sprintf("%s on %s%s: %v", NameOf(code), p.place.Host, where, err)
	if c, ok := errors.AsType[*crash](err); ok && c.stderr != "" {
		text += "\n" + c.stderr
	}
	return strings.ToValidUTF8(text, "\uFFFD")
}

// NameOf names code in messages.
func NameOf(code kernels.UserCode) string {
	if code.Returns == returnsArrays {
		return "reader " + code.Command
	}
	if code.Op == "python" {
		return strings.TrimSuffix("python "+filepath.Base(code.Path)+":"+code.Function, ":")
	}
	return fmt.Sprintf("exec %.60q", code.Command)
}

// Close ends all processes. p may be nil.
func (p *Pool) Close() {
	if p == nil {
		return
	}
	p.close()
	p.mu.Lock()
	defer p.mu.Unlock()
	var all sync.WaitGroup
	for _, s := range p.slots {
		all.Go(func() {
			s.turn <- struct{}{}
			s.close()
			<-s.turn
		})
	}
	all.Wait()
}

// Error says that the code has failed on a call. The first line of its text names the code, the host, the blocks
// and the reason. A traceback, or the end of the process's stderr, may follow.
type Error struct {
	Text    notice.Text
	Cause   error `json:"-"` // the I/O error behind the failure of a reader, or nil
	Differs bool  // the result has another type, other bands or, for a whole image, another size than the code names
}

func (e *Error) Error() string        { return e.Text.String() }
func (e *Error) Unwrap() error        { return e.Cause }
func (e *Error) Words() notice.Text   { return e.Text }
func (e *Error) Blamed() notice.Blame { return notice.Blame{Kind: notice.UserCode} }

// Remark adds a text to the first line.
func (e *Error) Remark(text string) {
	line, _ := e.Text.Cut("\n")
	e.Text = line + notice.Textf(" (%s)", text) + e.Text[len(line):]
}

// StartError says that the code cannot run on a host. Its text is like that of an Error.
type StartError struct{ Text string }

func (e *StartError) Error() string { return e.Text }
