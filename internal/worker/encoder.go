package worker

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"

	"halorun/internal/platform"
	"halorun/internal/pythonenv"
	"halorun/internal/shared"
	"halorun/kernels"
)

//go:embed encoder.py
var videoScript string

// Encoder encodes H.264 with PyAV, or else with the program ffmpeg. It is safe for concurrent use.
type Encoder struct {
	// Sum is a checksum of a test clip, which also names the versions of the libraries. Only
	// segments of encoders with the same Sum are joined. It is never 0.
	Sum int

	python string // "" for ffmpeg
	timing string // the option of ffmpeg that keeps the times of frames
	shares bool   // its interpreters can open the files of this process, such as the shared memory
	mu     sync.Mutex
	idle   []*child // interpreters, since PyAV takes as long to import as 20 frames to encode
}

// encoders caches the results of FindEncoder, by interpreter.
var encoders struct {
	sync.Mutex
	of map[string]*Encoder
}

// lacksPyAV is an exit status of encoder.py.
const lacksPyAV = 3

// FindEncoder returns the encoder of this host. python is the interpreter; "" is python3.
func FindEncoder(ctx context.Context, python string) (*Encoder, error) {
	encoders.Lock()
	defer encoders.Unlock()
	if e := encoders.of[python]; e != nil {
		return e, nil
	}

	path, err := findInterpreter(cmp.Or(python, "python3"))
	e := &Encoder{python: path}
	if err == nil {
		err = e.greet(ctx)
	}
	if err == nil {
		err = e.test(ctx)
	}
	if exit, ended := errors.AsType[*exec.ExitError](err); path == "" || (ended && exit.ExitCode() == lacksPyAV) {
		e = &Encoder{timing: "-fps_mode"}
		if err = e.test(ctx); err != nil && strings.Contains(err.Error(), "fps_mode") { // before FFmpeg 5.1
			e.timing = "-vsync"
			err = e.test(ctx)
		}
	}
	if errors.Is(err, exec.ErrNotFound) {
		return nil, errors.New("writing a video needs PyAV or ffmpeg on this machine; install one, as with 'apt install ffmpeg' or 'pip install av'")
	} else if err != nil {
		return nil, err
	}

	if encoders.of == nil {
		encoders.of = make(map[string]*Encoder)
	}
	encoders.of[python] = e
	return e, nil
}

// stopEncoders ends the idle interpreters of all encoders.
func stopEncoders() {
	encoders.Lock()
	defer encoders.Unlock()
	for _, e := range encoders.of {
		for c := e.takeIdle(); c != nil; c = e.takeIdle() {
			_ = c.wait(nil) // it has done all its work
		}
	}
}

// greet starts the first interpreter, and sets shares.
func (e *Encoder) greet(ctx context.Context) error {
	c, err := instruct(ctx, nil, e.command(), videoOrder{Shared: shared.Describe()})
	if err != nil {
		return err
	}
	answer, err := c.receive()
	if err == nil {
		e.shares = len(answer) > 0
		e.keep(c)
	}
	return err
}

// test sets Sum.
func (e *Encoder) test(ctx context.Context) error {
	v := Video{Width: 64, Height: 48, Quality: 75, Times: []float64{0, 0.04, 0.08, 0.12, 0.16, 0.2}}
	frames := make([]byte, len(v.Times)*v.FrameBytes())
	for i := range frames {
		frames[i] = byte(i * i >> 12)
	}
	s, err := e.Begin(ctx, v, kernels.Rows{Hi: len(v.Times)})
	if err != nil {
		return err
	}
	if err := s.Write(frames); err != nil {
		return err
	}
	clip, err := s.End()
	e.Sum = int(crc32.ChecksumIEEE(clip)>>1) | 1
	return err
}

func (e *Encoder) takeIdle() (c *child) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if n := len(e.idle); n > 0 {
		c, e.idle = e.idle[n-1], e.idle[:n-1]
	}
	return c
}

func (e *Encoder) command() *exec.Cmd {
	args := pythonenv.Activated(os.Getenv(pythonenv.PrefixVariable), e.python, "-c", videoScript)
	return exec.Command(args[0], args[1:]...)
}

// instruct gives encoder.py an order. If c is nil, it starts the command. The end of ctx kills the
// interpreter, until keep is called.
func instruct(ctx context.Context, c *child, cmd *exec.Cmd, order videoOrder) (_ *child, err error) {
	if c == nil {
		if c, err = startChild(cmd); err != nil {
			return nil, err
		}
	}
	c.endWith(ctx)
	line, _ := json.Marshal(order) // times are finite
	return c, c.write(append(line, '\n'))
}

// keep takes back an interpreter that has carried out its order.
func (e *Encoder) keep(c *child) {
	if c.spare() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.idle = append(e.idle, c)
	}
}

// Segment is some frames of a video that are being encoded. The first becomes a key frame.
type Segment interface {
	// Write takes the next rows of the frames.
	Write(rows []byte) error
	// End follows the last row, and returns the bytes for Encoder.Join.
	End() ([]byte, error)
}

// Begin starts a segment, which the end of ctx abandons. Its bytes depend only on its frames, v and e.Sum.
func (e *Encoder) Begin(ctx context.Context, v Video, frames kernels.Rows) (Segment, error) {
	order := v.order()
	order.Stamps = v.stamps(frames)
	if e.python == "" {
		return beginWithFFmpeg(ctx, e.timing, order)
	}
	s := &pyAVSegment{encoder: e, frame: shared.Get(v.FrameBytes())}
	if order.Frame = shared.Find(s.frame); order.Frame == nil || !e.shares {
		order.Frame = nil
		s.release()
	}
	s.stopWatching = context.AfterFunc(ctx, s.release)

	var err error
	s.child, err = instruct(ctx, e.takeIdle(), e.command(), order)
	return s, err
}

type pyAVSegment struct {
	encoder      *Encoder
	child        *child
	stopWatching func() bool // the context

	mu     sync.Mutex // keeps release from taking the frame while it is written
	frame  []byte     // in shared memory; nil if frames go through the pipe
	filled int
	waits  bool // for the encoder to take the frame
}

func (s *pyAVSegment) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	shared.Put(s.frame)
	s.frame = nil
}

// Write announces each shared frame with a byte. An empty message says that the encoder has taken it.
func (s *pyAVSegment) Write(rows []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.child.ctx.Err() != nil {
		return context.Cause(s.child.ctx)
	}
	if s.frame == nil {
		return s.child.write(rows)
	}
	for len(rows) > 0 {
		if err := s.awaitFrame(); err != nil {
			return err
		}
		n := copy(s.frame[s.filled:], rows)
		rows, s.filled = rows[n:], s.filled+n
		if s.waits = s.filled == len(s.frame); !s.waits {
			break
		}
		if err := s.child.write([]byte{1}); err != nil {
			return err
		}
	}
	return nil
}

// awaitFrame waits until a full frame is taken.
func (s *pyAVSegment) awaitFrame() (err error) {
	if s.waits {
		s.filled, s.waits = 0, false
		_, err = s.child.receive()
	}
	return err
}

// End puts the length before the bytes, so that segments can follow each other.
func (s *pyAVSegment) End() ([]byte, error) {
	if err := s.awaitFrame(); err != nil {
		return nil, err
	}
	s.stopWatching()
	s.release()
	b, err := s.child.receive()
	if err = cmp.Or(err, context.Cause(s.child.ctx)); err != nil { // an abandoned segment has lost its frame
		return nil, err
	}
	s.encoder.keep(s.child)
	return withLength(b), nil
}

// Join writes the file of a video. segments has all results of Segment.End, in their order. source
// is the open Video.Source, or nil if FFmpeg can open that by its name. If file is nil, Join only
// returns its notices, which say what becomes of the streams of Source.
func (e *Encoder) Join(ctx context.Context, v Video, source *io.SectionReader, segments io.Reader, file *os.File) (notices []string, _ error) {
	switch {
	case e.python == "" && v.Source != "":
		return nil, errors.New("PyAV lacks libx264; install another build, as with 'pip install av', or use --python")
	case e.python == "":
		return nil, joinWithFFmpeg(ctx, v, segments, file)
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	order := v.order()
	if source != nil {
		order.SourceBytes = source.Size()
	}
	var idle *child
	cmd := e.command()
	share := platform.Share
	if file == nil || e.shares {
		idle = e.takeIdle()
	} else { // only a new process can inherit the file
		share = func(f *os.File) (platform.Alias, error) { return platform.ShareWith(cmd, f) }
	}
	if file != nil {
		target, err := share(file)
		if err != nil {
			return nil, err
		}
		defer target.Close()
		order.Target = target.Path
	}

	c, err := instruct(ctx, idle, cmd, order)
	for err == nil {
		var message []byte
		var q struct {
			At, Bytes int64    // of Source; with an At of -1, the next ones of the segments
			Notices   []string // not nil at the end
		}
		message, err = c.receive()
		if err = cmp.Or(err, json.Unmarshal(message, &q)); err != nil {
			break
		}
		if q.Notices != nil && cmd.ExtraFiles == nil {
			e.keep(c)
			return q.Notices, nil
		} else if q.Notices != nil { // it would keep the file
			return q.Notices, c.wait(nil)
		}

		from := io.LimitReader(segments, q.Bytes)
		if q.At >= 0 {
			from = io.NewSectionReader(source, q.At, q.Bytes)
		}
		reply := bytes.NewBuffer(make([]byte, 0, q.Bytes+bytes.MinRead))
		if _, err = reply.ReadFrom(from); err == nil {
			err = c.write(withLength(reply.Bytes()))
		}
	}
	return nil, err
}
