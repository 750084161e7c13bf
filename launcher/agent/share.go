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
	"halorun/launcher/control"
)

// share lets other hosts fetch this program or the job's files, until its time is over or stopSharing is called.
func (a *agent) share(m *control.Share) {
	a.stopSharing()
	ln, err := listenLikeRanks(m)
	if err != nil {
		go a.send(&control.Sharing{}) // the launcher chooses another source; ranks report the same error
		return
	}
	a.stopSharing = func() { ln.Close() }
	limit := time.Duration(m.Time)
	time.AfterFunc(limit, a.stopSharing)
	go func() {
		a.send(&control.Sharing{Address: ln.Addr()})
		defer ln.Close()
		for link, err := ln.Accept(); err == nil; link, err = ln.Accept() {
			go func() {
				defer link.Close()
				stranger := time.AfterFunc(limit, func() { link.Close() })
				defer stranger.Stop()
				// After an error, the other host asks the launcher.
				if !m.Files {
					_ = sendProgram(link.(net.Conn), m.Token, a.executable)
				} else if conn, err := encrypt(link.(net.Conn), m.Token, tls.Server); err == nil {
					stranger.Stop()
					ln.Close()
					_ = a.stock.Serve(conn)
				}
			}()
		}
	}()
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

// sendProgram answers a line with the token and the tool that unpacks the program. Other requests get
// no answer.
func sendProgram(conn io.ReadWriter, token, path string) error {
	const longest = 100
	var theirs, tool string
	_, err := fmt.Fscanln(io.LimitReader(conn, longest), &theirs, &tool)
	if err != nil || subtle.ConstantTimeCompare([]byte(theirs), []byte(token)) != 1 {
		return err
	}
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
