package agent

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"halorun/comm"
	"halorun/internal/keytls"
	"halorun/internal/notice"
	"halorun/launcher/control"
	"halorun/launcher/process"
	"halorun/launcher/sent"
)

const (
	dialTime = 2 * time.Second  // to a source of files; enough to repeat a lost SYN
	readTime = 20 * time.Second // for which the other host may be silent
	// busyEvery is how often the launcher hears of progress. Its pings may wait behind the files.
	busyEvery = 100 * time.Millisecond
)

// stock is the job's files on this host. The launcher asks for one thing at a time, and starts no rank before the
// files are complete.
type stock struct {
	*sent.Copy
	link    *control.Link
	ctx     context.Context
	stop    context.CancelFunc
	working sync.WaitGroup
}

// env returns the variables with which processes find the files. s may be nil.
func (s *stock) env() []string {
	if s == nil {
		return nil
	}
	return s.Env()
}

func (a *agent) takeFiles(m *control.Files) {
	s := &stock{link: control.NewLink(control.FilesMember, a.launcher.Send)}
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.Copy, a.stock = sent.NewCopy(s.ctx, &m.Set), s
	a.answerStock(func(answer *control.Stock) error {
		err := s.Prepare(m.Head)
		answer.Notice = s.Notice()
		return err
	})
}

func (a *agent) fetchFiles(m *control.Fetch) {
	s := a.stock
	a.answerStock(func(answer *control.Stock) (err error) {
		answer.Received, err = s.Receive(func() (io.ReadWriteCloser, error) { return s.dial(m) })
		return err
	})
}

// answerStock does work in the background, so that a slow disk stops no heartbeats.
func (a *agent) answerStock(work func(*control.Stock) error) {
	s, done := a.stock, make(chan *control.Stock, 1)
	before := s.Progress()
	s.working.Go(func() {
		answer := new(control.Stock)
		if err := work(answer); err != nil {
			answer.Error, answer.Final = notice.TextOf(err), errors.As(err, new(*sent.StoreError))
		}
		answer.Complete, answer.Lacks = s.Complete(), s.Lacks()
		done <- answer
	})
	go func() {
		for s.ctx.Err() == nil {
			select {
			case answer := <-done:
				a.send(answer)
				return
			case <-time.After(busyEvery):
				a.send(&control.Stock{Busy: true, Progress: s.Progress() - before})
			}
		}
	}()
}

func (s *stock) dial(m *control.Fetch) (io.ReadWriteCloser, error) {
	if m.Address == "" {
		return &control.Stream{Link: s.link, Context: s.ctx}, nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, dialTime)
	defer cancel()
	link, err := comm.TCP{}.Dial(ctx, m.Address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(s.ctx, func() { link.Close() })
	conn, err := encrypt(impatient{link.(net.Conn)}, m.Token, tls.Client)
	if err != nil {
		link.Close()
		return nil, err
	}
	return conn, nil
}

// encrypt begins TLS with an end that proves that it knows the token. Unlike the program, files may be secret.
func encrypt(raw net.Conn, token string, side func(net.Conn, *tls.Config) *tls.Conn) (*tls.Conn, error) {
	certificate, err := keytls.Certificate([]byte(token))
	if err != nil {
		return nil, err
	}
	conn := side(raw, keytls.Config(certificate, sha256.Sum256([]byte("files"))))
	return conn, conn.Handshake()
}

// impatient is a connection whose reads fail after readTime.
type impatient struct{ net.Conn }

func (c impatient) Read(b []byte) (int, error) {
	_ = c.SetReadDeadline(time.Now().Add(readTime)) // Read reports a closed connection
	return c.Conn.Read(b)
}

// dropStock removes the job's files after its ranks have ended. It does not wait long for a disk.
func (a *agent) dropStock() {
	if a.stock == nil {
		return
	}
	a.stock.stop()
	removed := make(chan struct{})
	go func() {
		defer close(removed)
		a.stock.working.Wait()
		a.stock.Close()
	}()
	select {
	case <-removed:
	case <-time.After(process.KillTime):
	}
}
