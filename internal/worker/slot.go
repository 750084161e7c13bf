package worker

import (
	"bufio"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"halorun/internal/codec/npy"
	"halorun/internal/platform"
	"halorun/internal/pythonenv"
	"halorun/internal/rowbuf"
	"halorun/internal/shared"
	"halorun/kernels"
)

var (
	//go:embed worker.py
	script string
	//go:embed rows.py
	rowsScript string
)

const (
	// loadTime is added to a block's timeout to give the limit for loading a Python file.
	loadTime = 10 * time.Minute
	// quietTime is how long a program may take for its first answer before the user gets a hint.
	quietTime = 20 * time.Second
)

// slot is the interpreter of a rank, or one of its programs, across restarts.
type slot struct {
	pool    *Pool
	turn    chan struct{} // holds a value while the slot is in use
	process *process      // nil if none runs
	info    *os.File      // for a program: the file that HALORUN_INFO names
	infoAt  platform.Alias
	scratch []byte
	spare   int  // bytes for a result that needs a conversion, such as float64; 0 if there was none
	hinted  bool // the user has got the hint about a program that does not answer
	counted bool // the program has passed countAnswers

	environment Environment // of the interpreter
}

// function identifies a Python function.
type function struct {
	Path string `json:"path"`
	Sum  string `json:"sum"`
	Name string `json:"name"`
}

func functionOf(code kernels.UserCode) function { return function{code.Path, code.Sum, code.Function} }

// request is the line of JSON that the interpreter gets before a file or a call.
type request struct {
	Function function        `json:"function"`
	Load     *sources        `json:"load,omitempty"`
	Returns  string          `json:"returns,omitempty"`
	Axes     []string        `json:"axes,omitempty"`     // of a Corner
	Places   []Corner        `json:"places,omitempty"`   // of the blocks, if the arrays have an axis for them
	Info     map[string]any  `json:"info,omitempty"`     // if the function takes it
	With     []partnerArray  `json:"with,omitempty"`     // that follow the blocks
	Question *question       `json:"question,omitempty"` // for a Reader, instead of a block
	Memory   *exchangeMemory `json:"memory,omitempty"`
}

// sources are the user's file, and rows.py or arrays.py.
type sources struct {
	Source     []byte            `json:"source"`
	RowsScript string            `json:"rows_script"`
	Modules    map[string]string `json:"modules,omitempty"` // that readers import, by name
	Shared     shared.File       `json:"shared"`
	Locations
}

// request returns the line for a call of a function with the given signature.
func (a *answer) request(s signature, with []partnerArray) []byte {
	r := request{Function: functionOf(a.code), Returns: a.code.Returns, Axes: Axes(a.code), With: with, Memory: &a.memory}
	if a.code.Batch > 0 {
		for _, b := range a.blocks {
			r.Places = append(r.Places, b.Corner())
		}
	}
	if s.takesInfo() {
		r.Info = a.info()
	}
	line, _ := json.Marshal(r)
	return append(line, '\n')
}

// crash is the end of a process that has not answered. Repeating the block may help.
type crash struct {
	text, stderr string
	status       int  // -1 if it was killed for hanging
	answered     bool // the process had answered an earlier message
}

func (c *crash) Error() string { return c.text }

// ready starts the process unless it runs, and loads the function. Its error is a *StartError, unless ctx has ended.
func (s *slot) ready(ctx context.Context, code kernels.UserCode) error {
	var err error
	if s.process == nil {
		err = s.start(code)
	}
	if err == nil && code.Op == "python" {
		err = s.load(ctx, code)
	}
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	return &StartError{s.pool.describe(code, "", err)}
}

// findInterpreter returns choices if that is a program, or else the first of its parts between colons that is one.
// An interpreter that was sent with the job comes first, then one in the job's environment.
func findInterpreter(choices string) (string, error) {
	choices = cmp.Or(os.Getenv(pythonenv.SentVariable), choices)
	if prefix := os.Getenv(pythonenv.PrefixVariable); prefix != "" && !strings.Contains(choices, "/") {
		if python, err := exec.LookPath(prefix + "/bin/" + choices); err == nil {
			return python, nil
		} else if choices == "python3" {
			return prefix + "/bin/python", nil
		}
	}
	_, err := exec.LookPath(choices)
	if err == nil {
		return choices, nil
	}
	for python := range strings.SplitSeq(choices, ":") {
		if _, err := exec.LookPath(python); err == nil {
			return python, nil
		}
	}
	return "", fmt.Errorf("cannot run %s: %w; install Python with NumPy there, name one with --python, or send one with --python-env", choices, errors.Unwrap(err))
}

func (s *slot) start(code kernels.UserCode) (err error) {
	for _, check := range s.pool.Starting {
		if err := check(); err != nil {
			return err
		}
	}
	env := s.pool.place.environ()
	if code.Op == "python" {
		var python string
		if python, err = findInterpreter(cmp.Or(s.pool.config.Python, "python3")); err != nil {
			return err
		}
		s.environment = Environment{Start: s.environment.Start + 1}
		// The script comes over stdin, which keeps the output of ps short.
		boot := fmt.Sprintf("import sys; exec(compile(sys.stdin.buffer.read(%d), '<halorun>', 'exec'))", len(script))
		prints := os.Stdout
		if code.Returns == returnsArrays { // a reader also runs in the launcher, whose stdout may be OUTPUT or JSON
			prints = os.Stderr
		}
		s.process, err = s.pool.startProcess([]string{python, "-u", "-B", "-c", boot}, env, prints)
		return err
	}
	if s.infoAt.Path == "" {
		// A file in memory leaves nothing behind.
		if s.info, err = platform.MemoryFile("HALORUN_INFO"); err == nil {
			s.infoAt, err = platform.Share(s.info)
		}
		if err != nil {
			return fmt.Errorf("create the file for HALORUN_INFO: %w", err)
		}
		if err := s.writeInfo(&answer{code: code, blocks: make([]Block, 1)}); err != nil {
			return err
		}
	}
	env = append(env, "HALORUN_INFO="+s.infoAt.Path)
	s.process, err = s.pool.startProcess([]string{"/bin/sh", "-c", code.Command}, env, os.Stderr)
	return err
}

// load makes the interpreter load a file and find the function, unless it has. It answers with a text.
func (s *slot) load(ctx context.Context, code kernels.UserCode) error {
	if _, loaded := s.process.loaded[functionOf(code)]; loaded {
		return nil
	}
	source, ok := s.pool.config.Files[code.Sum]
	if !ok {
		return errors.New("the job does not contain this file; start the job again")
	}
	files := &sources{Source: source, RowsScript: rowsScript, Shared: shared.Describe(), Locations: s.pool.config.Locations}
	if code.Returns == returnsArrays {
		files.RowsScript, files.Modules = arraysScript, ownModules()
	}
	message, _ := json.Marshal(request{Function: functionOf(code), Load: files, Returns: code.Returns})
	if !s.process.answered {
		message = append([]byte(script), message...)
	}
	limit := code.Timeout
	if limit > 0 {
		limit += loadTime
	}
	var found signature
	err := s.exchange(ctx, code, [][]byte{append(message, '\n')}, limit, func(r *bufio.Reader) error {
		_, err := readHeader(r)
		if text, ok := errors.AsType[*refusal](err); ok && found.parse(text.text) {
			return nil
		}
		return cmp.Or(err, error(&refusal{"answered with an array; check --python", -1}))
	})
	if c, ok := errors.AsType[*crash](err); ok {
		c.text += ", while it loaded the file; check the file, and that --python names Python 3.8 or later"
	}
	if err == nil {
		s.process.loaded[functionOf(code)] = found
	} else if s.process != nil && len(s.process.loaded) == 0 {
		s.kill()
	}
	return err
}

func (s *slot) writeInfo(a *answer) error {
	text, _ := json.Marshal(a.info())
	text = append(text, '\n')
	_, err := s.info.WriteAt(text, 0)
	return cmp.Or(err, s.info.Truncate(int64(len(text))))
}

// attempt sends a call to the process once.
func (s *slot) attempt(ctx context.Context, a *answer) error {
	if err := s.ready(ctx, a.code); err != nil {
		return err
	}
	p, python, began := s.process, a.code.Op == "python", time.Now()
	takes := s.signatureOf(a.code)
	a.memory = exchangeMemory{}
	defer a.memory.release()
	if takes.Shares {
		a.memory.expect(a.results, cmp.Or(s.spare, rowbuf.Length(a.results)))
	}
	message, with := a.arrays(takes)
	if python {
		message[0] = append(a.request(takes, with), message[0]...)
	} else if err := s.writeInfo(a); err != nil {
		return err
	}
	call := func() error {
		return s.exchange(ctx, a.code, message, a.code.Timeout, func(r *bufio.Reader) error { return a.read(r, &s.scratch) })
	}
	var err error
	if a.trial {
		paces.trials.Add(1)
		err = call()
		paces.trials.Add(-1)
	} else {
		err = p.timed(Kind{Code: NameOf(a.code)}, a.whereInJob, call)
	}
	if takes.Shares && s.scratch != nil {
		s.spare, s.scratch = max(s.spare, len(s.scratch)*len(a.blocks)), nil
	}
	if err == nil && !python && with != nil && !s.counted {
		err = s.countAnswers(ctx, p, 1+len(with), exitTime+2*time.Since(began))
	}
	return err
}

// exchange sends a message and reads the answer. Its error is a *refusal or a *crash, unless ctx has ended. It kills
// a process that cannot take another message.
func (s *slot) exchange(ctx context.Context, code kernels.UserCode, message [][]byte, limit time.Duration, read func(*bufio.Reader) error) error {
	p, python := s.process, code.Op == "python"
	if p.answered && p.answers.Buffered()+platform.Unread(p.out) > 0 {
		// The next block would get this output as its result.
		defer s.kill()
		if first, _ := p.answers.Peek(1); string(first) != npy.Magic[:1] {
			return strayOutput(p.answers)
		}
		return &refusal{text: "wrote more than one array for a block"}
	}
	if !python && !p.answered && !s.hinted {
		hint := time.AfterFunc(quietTime, func() {
			fmt.Fprintln(os.Stderr, "halorun:", s.pool.describe(code, "", errors.New("no answer yet; a program must flush stdout after each array, and must not wait for the end of stdin")))
		})
		defer func() { s.hinted = !hint.Stop() }()
	}
	limited, cancel := withLimit(ctx, limit)
	defer cancel()
	stop := context.AfterFunc(limited, p.interrupt)
	sent := p.startSending(message, python && p.answered)
	err := read(p.answers)
	for python && s.noteEnvironment(ctx, err) {
		err = read(p.answers)
	}
	// Only our own script is trusted to send as many bytes as it announces.
	if r, ok := errors.AsType[*refusal](err); ok && r.rest > 0 && python {
		n, _ := io.CopyN(io.Discard, p.answers, r.rest)
		r.rest -= n
	}
	sendErr := sent()
	hung := !stop()
	if hung {
		p.interrupt() // the goroutine of AfterFunc may be late
	}

	r, refused := errors.AsType[*refusal](err)
	switch {
	case ctx.Err() != nil:
		s.kill()
		return context.Cause(ctx)
	case err == nil || refused:
		p.answered = true
		if p.interrupted.Load() || sendErr != nil || refused && r.rest != 0 {
			s.kill()
		}
		return err
	}
	c := &crash{status: -1, answered: p.answered}
	switch {
	case hung:
		c.text = fmt.Sprintf("gave no answer within %v (timeout=)", limit)
	case p.endsWithin(exitTime):
		c.text, c.status = p.ending(), p.status
	default:
		c.text = "closed its stdout"
	}
	c.text = map[bool]string{true: "the interpreter ", false: "the program "}[python] + c.text
	c.stderr = s.kill()
	return c
}

// kill ends the process, and returns the end of its stderr.
func (s *slot) kill() string {
	defer func() { s.process = nil }()
	return s.process.kill()
}

// close lets the process end by itself, and then kills what is left.
func (s *slot) close() {
	if s.process != nil {
		s.process.in.Close()
		s.process.endsWithin(exitTime)
		s.kill()
	}
	s.infoAt.Close()
	s.info.Close()
}
