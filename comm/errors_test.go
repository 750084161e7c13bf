package comm

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"

	"halorun/internal/testutil/testfacts"
)

func TestRankErrorNamesWhatIsKnown(t *testing.T) {
	for _, c := range []struct {
		cfg        Config
		op         string
		peer       int
		tag        Tag
		has, lacks string
	}{
		{cfg: Config{Hosts: []string{"vm1", "vm2"}}, op: opSend, peer: 1, tag: 77, has: "vm1 vm2 77", lacks: ".go"},
		{cfg: Config{Host: "vm1"}, op: opRecv, tag: 77, has: "vm1 77", lacks: "collective"},
		{op: JoinWith, tag: 77, lacks: "77"},
		{op: opRecv, tag: collectiveTag | Tag(gather)<<24 | 77, has: "gather 77", lacks: "host"},
		{op: opRecv, tag: collectiveTag | 99<<24, has: "collective 99", lacks: "host"},
		{op: opRecv, tag: noteTag, has: "collective", lacks: "host"},
	} {
		err := (&World{cfg: c.cfg}).wrap(c.op, c.peer, c.tag, io.EOF)
		if !testfacts.States(err, strings.Fields(c.has)...) || testfacts.States(err, c.lacks) {
			t.Errorf("%v; want %q without %q", err, c.has, c.lacks)
		}
	}
}

func TestClosedConnectionsCountAsLost(t *testing.T) {
	for cause, want := range map[error]error{
		io.EOF: ErrLost, io.ErrUnexpectedEOF: ErrLost, syscall.ECONNRESET: ErrLost, syscall.EPIPE: ErrLost,
		syscall.ETIMEDOUT: syscall.ETIMEDOUT,
	} {
		if err := lostError(fmt.Errorf("read: %w", cause)); !errors.Is(err, want) {
			t.Errorf("%v: %v", cause, err)
		}
	}
}

func TestMostSpecificErrorOfSeveralAddresses(t *testing.T) {
	for want, errs := range map[error][]error{
		ErrHandshake:          {syscall.ECONNREFUSED, ErrHandshake},
		syscall.ECONNREFUSED:  {errors.ErrUnsupported, syscall.ECONNREFUSED, syscall.ETIMEDOUT},
		errors.ErrUnsupported: {errors.ErrUnsupported},
	} {
		if got := mostSpecific(errs); got != want {
			t.Errorf("%v: %v", errs, got)
		}
	}
}

func TestAdviceFitsTheCause(t *testing.T) {
	for cause, advice := range map[error]string{syscall.ECONNREFUSED: "firewall", syscall.ENETUNREACH: "option iface"} {
		if err := (&connectError{err: cause}); !testfacts.States(err, advice) {
			t.Errorf("%v: %v", cause, err)
		}
	}
	if err := (&connectError{err: syscall.EACCES}); testfacts.States(err, "option") {
		t.Error(err)
	}
}
