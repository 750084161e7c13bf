package tasks

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"halorun/internal/notice"

	"golang.org/x/sys/unix"
)

// PMI is a Rendezvous through the wire protocol PMI-1 of MPICH's mpirun and 'srun --mpi=pmi2': task 0 puts
// a value, all tasks pass a barrier, and the others get the value.
type PMI struct {
	conn  net.Conn
	lines *bufio.Scanner
	space string      // the name of the job's keys and values
	err   error       // the first one
	found *Invitation // the protocol can be used only once
}

const (
	pmiKey = "halorun"
	// pmiTime is how long the engine may take to greet a task.
	pmiTime = 10 * time.Second
)

// OpenPMI takes over the socket with a descriptor, and greets the engine. That fails if an earlier
// program of the same task has used the socket.
func OpenPMI(fd int) (*PMI, error) {
	// Otherwise the descriptor may belong to the Go runtime, which must keep it.
	if _, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE); err != nil {
		return nil, fmt.Errorf("PMI_FD=%d: %w", fd, err)
	}
	file := os.NewFile(uintptr(fd), "PMI")
	defer file.Close()
	conn, err := net.FileConn(file) // a duplicate that ranks do not inherit
	if err != nil {
		return nil, err
	}
	p := &PMI{conn: conn, lines: bufio.NewScanner(conn)}
	ctx, cancel := context.WithTimeout(context.Background(), pmiTime)
	defer cancel()
	p.call(ctx, "cmd=init pmi_version=1 pmi_subversion=1")
	p.space = p.call(ctx, "cmd=get_my_kvsname")["kvsname"]
	if p.err != nil {
		conn.Close()
	}
	return p, p.err
}

// call sends a command and returns the fields of the answer. It does nothing after an error.
func (p *PMI) call(ctx context.Context, command string) map[string]string {
	if p.err != nil {
		return nil
	}
	defer context.AfterFunc(ctx, func() { p.conn.Close() })()
	name := strings.Fields(command)[0] // the rest may hold the key
	if _, err := p.conn.Write([]byte(command + "\n")); err != nil || !p.lines.Scan() {
		if p.err = context.Cause(ctx); p.err == nil {
			p.err = fmt.Errorf("PMI %s: the scheduler has closed the connection", name)
		}
		return nil
	}
	fields := make(map[string]string)
	for word := range strings.FieldsSeq(p.lines.Text()) {
		key, value, _ := strings.Cut(word, "=")
		fields[key] = value
	}
	if rc := fields["rc"]; rc != "" && rc != "0" {
		p.err = fmt.Errorf("PMI %s: the scheduler answers rc=%s %s", name, rc, fields["msg"])
	}
	return fields
}

// finish leaves PMI. Otherwise MPICH takes the end of this process for a crash.
func (p *PMI) finish(ctx context.Context) error {
	p.call(ctx, "cmd=finalize")
	p.conn.Close()
	return p.err
}

func (p *PMI) Announce(ctx context.Context, in Invitation) error {
	text, _ := json.Marshal(in)
	p.call(ctx, fmt.Sprintf("cmd=put kvsname=%s key=%s value=%s", p.space, pmiKey, base64.RawURLEncoding.EncodeToString(text)))
	p.call(ctx, "cmd=barrier_in")
	return p.finish(ctx)
}

func (p *PMI) Withdraw() {}

func (p *PMI) Find(ctx context.Context) (in Invitation, err error) {
	if p.found != nil {
		return *p.found, nil
	}
	p.call(ctx, "cmd=barrier_in")
	value := p.call(ctx, fmt.Sprintf("cmd=get kvsname=%s key=%s", p.space, pmiKey))["value"]
	if err := p.finish(ctx); err != nil {
		return in, err
	}
	text, _ := base64.RawURLEncoding.DecodeString(value)
	if json.Unmarshal(text, &in) != nil {
		p.err = fmt.Errorf("PMI: the value of %s is not an address", pmiKey)
		return in, p.err
	}
	p.found = &in
	return in, nil
}

func (p *PMI) Remedy() notice.Text {
	return "check that all tasks run this command, and can connect to task 0"
}
