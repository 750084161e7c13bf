package worker

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"

	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/secret"
)

// child is a process that encodes video. If this process dies, the end of its stdin ends it.
type child struct {
	cmd    *exec.Cmd
	in     *os.File
	out    io.Reader // nil if cmd has a Stdout
	stderr bytes.Buffer
	ended  func() error // waits for the end

	ctx   context.Context
	spare func() bool // undoes endWith, and reports whether that was in time
}

// EncoderKilled is called when another process or the kernel has killed an encoder. If it returns,
// the encoder's call fails. Set it before any Encoder is used.
var EncoderKilled = func() {}

func startChild(cmd *exec.Cmd) (_ *child, err error) {
	c := &child{cmd: cmd, ended: sync.OnceValue(cmd.Wait)}
	cmd.Stderr, cmd.Env, cmd.WaitDelay = &c.stderr, secret.CommandEnviron(), exitTime
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not look like its failure
	stdin, in, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer stdin.Close()
	platform.GrowPipe(stdin, 256<<10)
	cmd.Stdin, c.in = stdin, in

	if cmd.Stdout == nil {
		c.out, err = cmd.StdoutPipe()
	}
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		in.Close()
		return nil, fmt.Errorf("start the video's encoder: %w", err)
	}
	return c, nil
}

// endWith kills the process when ctx ends.
func (c *child) endWith(ctx context.Context) {
	c.ctx = ctx
	c.spare = context.AfterFunc(ctx, func() {
		_ = c.cmd.Process.Kill() // it may have ended
		_ = c.wait(nil)
	})
}

// wait ends the input of the process, and returns why it has failed. broken is an error of its streams, or nil.
func (c *child) wait(broken error) error {
	c.in.Close()
	err := cmp.Or(c.ended(), broken)
	if err == nil {
		return nil
	}
	if broken != nil && c.ctx.Err() == nil && c.wasKilled() {
		EncoderKilled()
	}
	reason, _, _ := strings.Cut(c.stderr.String(), "\n")
	return cmp.Or(context.Cause(c.ctx), notice.Because(err, "encode the video: %s", cmp.Or(reason, err.Error())))
}

func (c *child) wasKilled() bool {
	state := c.cmd.ProcessState
	return state != nil && state.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL
}

func (c *child) write(b []byte) error {
	if _, err := c.in.Write(b); err != nil {
		return c.wait(err)
	}
	return nil
}

// receive reads a message, which is a result of withLength.
func (c *child) receive() ([]byte, error) {
	var n int64
	var message bytes.Buffer
	err := binary.Read(c.out, binary.LittleEndian, &n)
	if n>>40 != 0 {
		err = errors.New("the interpreter has printed text; check --python")
	} else if err == nil {
		_, err = io.CopyN(&message, c.out, n)
	}
	if err != nil {
		return nil, c.wait(err)
	}
	return message.Bytes(), nil
}

func withLength(b []byte) []byte {
	return append(binary.LittleEndian.AppendUint64(nil, uint64(len(b))), b...)
}
