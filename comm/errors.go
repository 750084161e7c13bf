package comm

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path"
	"runtime"
	"strings"
	"syscall"

	"halorun/internal/notice"
)

var (
	// ErrClosed is the cause of an error after this rank has closed its own World.
	ErrClosed = errors.New("the world is closed")
	// ErrGoodbye is the cause of an error after the peer has closed its World properly.
	ErrGoodbye = errors.New("the peer has said goodbye")
	// ErrLost is the cause of an error if the peer's connection ended without a bye frame. Its
	// process has died, or has given up in the middle of a message.
	ErrLost = errors.New("connection closed by peer")
	// ErrGivenUp is the cause of an error if an earlier call on this side ended in the middle of a
	// message, which closed the link.
	ErrGivenUp = errors.New("connection abandoned in the middle of a message")
	// ErrHandshake is the cause of an error if the other end of a new connection is not the
	// expected rank of this job and epoch.
	ErrHandshake = errors.New("handshake failed")
)

const (
	opSend = "send to"
	opRecv = "recv from"
)

// JoinWith is the Op of a RankError if a peer did not connect, or could not be reached, in Join.
const JoinWith = "join with"

// RankError is the failure of a call that concerns one peer. errors.Is and errors.As find its
// cause: an error of this package, of the context, or of the network.
type RankError struct {
	Rank int    // the peer
	Host string // the peer's host, if known
	Op   string // the operation: "send to", "recv from", JoinWith or "lost"
	Tag  Tag    // of the message; only for "send to" and "recv from"

	By     int // the rank whose call failed
	ByHost string

	Err error

	site string // see callSite
}

// callSite returns the line that has called this package, as " at main.go:12". It returns "" for
// Halorun's own lines, which help no user.
func callSite() string {
	var callers [32]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])

	// The outermost call counts, since the closure of an inlined function has the name of its caller.
	var f, inner runtime.Frame
	for more := true; more; {
		isCaller := strings.HasPrefix(inner.Function, "halorun/comm.")
		inner, more = frames.Next()
		if isCaller {
			f = inner
		}
	}
	for _, own := range []string{"halorun/", "runtime.", "sync.", "testing.", "golang.org/x/sync/"} {
		if strings.HasPrefix(f.Function, own) {
			return ""
		}
	}
	return fmt.Sprintf(" at %s:%d", path.Base(f.File), f.Line)
}

func (e *RankError) Error() string {
	var b strings.Builder
	writeRank(&b, e.By, e.ByHost)
	fmt.Fprintf(&b, ": %s ", e.Op)
	writeRank(&b, e.Rank, e.Host)
	if e.Op == opSend || e.Op == opRecv {
		fmt.Fprintf(&b, " (%v)", e.Tag)
	}
	fmt.Fprintf(&b, "%s: %v", e.site, e.Err)
	return b.String()
}

func (e *RankError) Unwrap() error { return e.Err }

// Ranks returns Rank, and any further peers with which Join has failed.
func (e *RankError) Ranks() []int {
	ranks := []int{e.Rank}
	if also, ok := e.Err.(*alsoMissing); ok {
		ranks = append(ranks, also.ranks...)
	}
	return ranks
}

type alsoMissing struct {
	error
	ranks []int
}

func (e *alsoMissing) Unwrap() error { return e.error }

// firstWithOthers returns the first *RankError of a list by rank, with the ranks of the others.
func firstWithOthers(byRank []error) error {
	var failed []int
	for rank, err := range byRank {
		if err != nil {
			failed = append(failed, rank)
		}
	}
	if failed == nil {
		return nil
	}
	first := byRank[failed[0]].(*RankError)
	first.Err = &alsoMissing{first.Err, failed[1:]}
	return first
}

func writeRank(b *strings.Builder, rank int, host string) {
	fmt.Fprintf(b, "rank %d", rank)
	if host != "" {
		fmt.Fprintf(b, " on host %s", host)
	}
}

// TruncatedError reports that a message was longer than the buffers for it. The buffers are filled,
// the rest of the message is dropped, and the link can still be used.
type TruncatedError struct {
	Size, Room int64 // bytes
}

func (e *TruncatedError) Error() string {
	return fmt.Sprintf("message has %d bytes, but its buffer only %d", e.Size, e.Room)
}

// connectError reports a failed connection, with both addresses and the likely reason.
type connectError struct {
	to  string
	err error
}

func (e *connectError) Error() string { return e.Words().String() }

func (e *connectError) Words() notice.Text {
	from := "this host"
	if s, ok := errors.AsType[*sourcedError](e.err); ok {
		from = s.from.String()
	}
	var what, why notice.Text
	var timeout net.Error
	switch {
	case errors.Is(e.err, syscall.ECONNREFUSED):
		what, why = "connection refused", "a firewall rejects it, or the other process has ended"
	case errors.Is(e.err, syscall.EHOSTUNREACH), errors.Is(e.err, syscall.ENETUNREACH):
		what, why = "no route", "the hosts are in different networks, or the other host is down; select the network with option iface"
	case errors.Is(e.err, context.DeadlineExceeded), errors.As(e.err, &timeout) && timeout.Timeout():
		what, why = "connection timed out", "a firewall may block it (on Azure: a network security group); "+
			"select an open network with option iface, or open ports with option port-range"
	default:
		return notice.Textf("no connection from %s to %s: %v", from, e.to, e.err)
	}
	return notice.Textf("no connection from %s to %s: %s; %s", from, e.to, what, why)
}

func (e *connectError) Unwrap() error { return e.err }

// sourcedError adds this host's address to the error of a dial.
type sourcedError struct {
	error
	from netip.Addr
}

func (e *sourcedError) Unwrap() error { return e.error }
