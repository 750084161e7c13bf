package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"time"
)

const (
	connectTime = 2 * time.Second // to a source; enough to repeat a lost SYN
	// A fetch may take any time, as long as the program grows by fetchBytes in each fetchTime.
	fetchTime  = 10 * time.Second
	fetchBytes = 256 << 10
)

// canFetchScript succeeds on a host that has the tools for fetchScript. The bash of macOS is too old.
const canFetchScript = `{ BASH_ENV= bash --norc -c "test \$BASHPID" </dev/null && command -v wc && ` +
	`{ command -v sha256sum || command -v shasum; }; } >/dev/null 2>&1`

// fetchInBash is a pipe from a fetcher to its watchdog. The fetcher writes its process ID, an empty
// line when it has connected, and closes the pipe when it ends. The watchdog kills it if it is too slow.
var fetchInBash = fmt.Sprintf(`exec 3>&1; `+
	`{ echo $BASHPID; exec 4>&1 <>/dev/tcp/$0 && echo && echo $k >&0 && exec cat >&3; } | `+
	`{ read fetcher; had=0; read -t %.0f && while read -t %.0f; [ $? -gt 128 ] || exit; `+
	`has=$(wc -c <"$1"); [ $has -ge $((had + %d)) ]; do had=$has; printf "\nhalorun fetching\n" >&5; done; kill $fetcher; }`,
	connectTime.Seconds(), fetchTime.Seconds(), fetchBytes)

// fetchScript prints what the source at $from (ADDRESS/PORT) sends for the token $k and the
// compression $t. It reports on descriptor 5 that the file $new grows. The token is not in
// arguments, which other users can read.
var fetchScript = `BASH_ENV= k="$k $t" bash --norc -c "` + strings.NewReplacer(`$`, `\$`, `"`, `\"`).Replace(fetchInBash) +
	`" "$from" "$new" </dev/null`

// supply answers a host that asks for the program: it sends the program, or names a source. A host
// that asks again could not fetch from its source. timer limits the host's silence.
func (s *Setup) supply(ctx context.Context, a *attempt, machine, tool string, canFetch bool, timer *time.Timer) error {
	one, err := s.binaries.forMachine(machine)
	if err != nil {
		return &stagingError{err}
	}
	timer.Stop() // the host waits for its turn, and for this machine to compress the program
	if a.transfer == nil {
		a.transfer = s.sources.newTransfer(machine, canFetch)
	}
	from, err := a.transfer.next(ctx, s)
	if err != nil {
		return err
	}

	a.Fetched = from != nil
	if a.Fetched {
		timer.Reset(connectTime + fetchTime + s.Timeout)
		err = one.refer(a.Program.Stdin(), tool, from)
	} else {
		progress := func() { timer.Reset(s.Timeout) }
		a.Sent, err = one.send(a.Program.Stdin(), tool, progress)
		progress()
	}
	// If the stream has ended, the host's last line or its exit status says why.
	if err == nil || errors.Is(err, io.ErrClosedPipe) || errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) {
		return nil
	}
	return &stagingError{err}
}

// refer tells a host to fetch the program from a source.
func (b *binary) refer(w io.Writer, tool string, from *port) error {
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
