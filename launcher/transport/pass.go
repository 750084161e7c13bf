package transport

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"time"

	"halorun/launcher/control"
)

const (
	connectTime = 2 * time.Second  // to a source; enough to repeat a lost SYN
	fetchTime   = 10 * time.Second // for the whole program from a source
	shareTime   = 30 * time.Second // how long a source listens, unless its ranks start earlier
)

// canFetchScript succeeds on a host that has the tools for fetchScript.
const canFetchScript = `{ command -v bash && command -v timeout && { command -v sha256sum || command -v shasum; }; } >/dev/null 2>&1`

// fetchScript prints what the source at $from (ADDRESS/PORT) sends for the token $k and the
// compression $t. The first connection only detects a firewall, long before fetchTime ends. The
// token is not in arguments, which other users can read.
var fetchScript = fmt.Sprintf(`{ BASH_ENV= timeout %.0f bash --norc -c ": <>/dev/tcp/\$0" "$from" && `+
	`BASH_ENV= k="$k $t" timeout %.0f bash --norc -c "exec <>/dev/tcp/\$0 && echo \$k >&0 && exec cat" "$from"; } </dev/null`,
	connectTime.Seconds(), fetchTime.Seconds())

// supply answers a host that asks for the program: it sends the program, or names a source. A host
// that asks again could not fetch from its source. timer limits the host's silence.
func (s *Setup) supply(ctx context.Context, a *attempt, machine, tool string, canFetch bool, timer *time.Timer) error {
	one, err := s.binaries.forMachine(machine)
	if err != nil {
		return &stagingError{err}
	}
	timer.Stop() // the host waits for its turn, and for this machine to compress the program
	if a.transfer == nil {
		if a.transfer, err = s.sources.begin(ctx, machine, canFetch); err != nil {
			return err
		}
	} else if a.transfer.from != nil {
		s.sources.fallBack(a.transfer)
	}
	if a.Fetched = a.transfer.from != nil; a.Fetched {
		timer.Reset(connectTime + fetchTime + s.Timeout)
		err = one.refer(a.Program.Stdin(), tool, a.transfer.from)
	} else {
		progress := func() { timer.Reset(s.Timeout) }
		a.Sent, err = one.send(a.Program.Stdin(), tool, progress)
		progress()
	}
	if err != nil && !errors.Is(err, io.ErrClosedPipe) {
		return sendFailed(a, err)
	}
	return nil
}

// refer tells a host to fetch the program from a source.
func (b *binary) refer(w io.Writer, tool string, from *source) error {
	sum, err := b.sum()
	if err != nil {
		return err
	}
	st, err := b.file.Stat()
	if err == nil {
		_, err = fmt.Fprintf(w, "%d %s %s %v/%d %s\n", st.Size(), tool, sum, from.address.Addr(), from.address.Port(), from.token)
	}
	return err
}

// endTransfer makes a host that has received the program a source, if other hosts need one. It
// returns err, the result of the handshake so far, unless the connection breaks now.
func (s *Setup) endTransfer(a *attempt, err error) error {
	if err != nil || !s.sources.wanted() {
		s.sources.end(a.transfer, nil, err != nil)
		return err
	}
	added := &source{machine: a.transfer.machine, token: rand.Text(), until: time.Now().Add(shareTime - 2*connectTime)}
	sharing, err := ask[*control.Sharing](a.Conn, &control.Share{Token: added.token, Ports: s.Ports, Interface: s.Interface, Time: int64(shareTime)})
	if err == nil {
		added.address, _ = netip.ParseAddrPort(sharing.Address)
	}
	// A zone could be any text, and the address goes to a shell.
	if !added.address.IsValid() || added.address.Addr().Zone() != "" {
		added = nil
	}
	s.sources.end(a.transfer, added, added == nil)
	return err
}
