package agent

import (
	"compress/gzip"
	"context"
	"crypto/subtle"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/klauspost/compress/zstd"

	"halorun/comm"
	"halorun/internal/machine"
	"halorun/internal/sleep"
	"halorun/launcher/control"
)

const (
	// shareTime is how long a source waits for the other host, and for its token.
	shareTime = 30 * time.Second
	// portTime is how long a source waits for a port of a range, and holds it. A rank may need that
	// port, and waits a little longer.
	portTime = 3 * time.Second
	portPoll = 50 * time.Millisecond
)

// share lets another host fetch this program or the job's files.
func (a *agent) share(ctx context.Context, m *control.Share) {
	if !m.End {
		ctx, a.shares[m.Token] = context.WithCancel(ctx)
		go a.awaitFetch(ctx, m)
	} else if end := a.shares[m.Token]; end != nil {
		end()
		delete(a.shares, m.Token)
	}
}

// awaitFetch listens until a host has shown the token.
func (a *agent) awaitFetch(ctx context.Context, m *control.Share) {
	ln, err := listenLikeRanks(m)
	limit := shareTime
	if m.Ports != "" {
		limit = portTime
		for began := time.Now(); err != nil && time.Since(began) < portTime && sleep.For(ctx, portPoll); {
			ln, err = listenLikeRanks(m)
		}
	}
	if err != nil {
		a.send(&control.Sharing{Token: m.Token}) // the launcher chooses another source; ranks report the same error
		return
	}
	listening, unlisten := context.WithTimeout(ctx, limit)
	defer unlisten()
	context.AfterFunc(listening, func() { ln.Close() })
	a.send(&control.Sharing{Token: m.Token, Address: ln.Addr()})

	for link, err := ln.Accept(); err == nil; link, err = ln.Accept() {
		go func() {
			defer link.Close()
			defer context.AfterFunc(ctx, func() { link.Close() })()
			stranger := time.AfterFunc(shareTime, func() { link.Close() })
			admit := func() {
				stranger.Stop()
				unlisten()
			}

			// After an error, the other host asks the launcher.
			if !m.Files {
				_ = sendProgram(link.(net.Conn), m.Token, a.executable, admit)
			} else if conn, err := encrypt(link.(net.Conn), m.Token, tls.Server); err == nil {
				admit()
				_ = a.stock.Serve(conn)
			}
		}()
	}
}

// listenLikeRanks listens on the address that this host's ranks would offer first.
func listenLikeRanks(m *control.Share) (_ comm.Listener, err error) {
	tcp := comm.TCP{Interface: m.Interface, Preferred: machine.LoginAddresses()}
	if m.Ports != "" {
		if tcp.Ports, err = comm.ParsePortRange(m.Ports); err != nil {
			return nil, err
		}
	}
	addresses, err := tcp.Candidates()
	if err != nil {
		return nil, err
	}
	tcp.Interface = addresses[0].String()
	return tcp.ListenFor(context.Background(), nil)
}

// sendProgram answers a line with the token and the tool that unpacks the program, and calls admit
// first. Other requests get no answer.
func sendProgram(conn io.ReadWriter, token, path string, admit func()) error {
	const longest = 100
	var theirs, tool string
	_, err := fmt.Fscanln(io.LimitReader(conn, longest), &theirs, &tool)
	if err != nil || subtle.ConstantTimeCompare([]byte(theirs), []byte(token)) != 1 {
		return err
	}
	admit()

	program, err := os.Open(path)
	if err != nil {
		return err
	}
	defer program.Close()
	// The other host waits while this one packs, so speed counts more than size.
	var packer io.WriteCloser
	switch tool {
	case "zstd":
		packer, err = zstd.NewWriter(conn, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	case "gzip":
		packer, err = gzip.NewWriterLevel(conn, gzip.BestSpeed)
	default:
		_, err = io.Copy(conn, program)
		return err
	}
	if err == nil {
		_, err = io.Copy(packer, program)
	}
	if err == nil {
		err = packer.Close()
	}
	return err
}
