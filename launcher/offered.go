package launcher

import (
	"io"
	"net"
	"strings"
)

// offeredAgent is an agent that has connected to the launcher, instead of being started by it.
type offeredAgent struct{ net.Conn }

func (o offeredAgent) Stdin() io.WriteCloser { return o.Conn }
func (o offeredAgent) Stdout() io.ReadCloser { return o.Conn }
func (o offeredAgent) Stderr() io.ReadCloser { return io.NopCloser(strings.NewReader("")) }
func (o offeredAgent) Kill()                 { o.Close() }

// Wait reports a broken connection as ssh does.
func (o offeredAgent) Wait() exit { return exit{status: sshFailed} }
