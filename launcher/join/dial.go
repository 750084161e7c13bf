package join

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"
)

// refusedTime is how long Dial tries again, for a launcher that was started at the same moment.
const refusedTime = 2 * time.Second

// Dial connects this host to a launcher.
func Dial(ctx context.Context, address string, key []byte, me Peer) (net.Conn, error) {
	dialer, began := net.Dialer{Timeout: handshakeTime}, time.Now()
	raw, err := dialer.DialContext(ctx, "tcp", address)
	for errors.Is(err, syscall.ECONNREFUSED) {
		if time.Since(began) > refusedTime {
			return nil, errors.New("connection refused; check that a job or server runs there with --join-listen")
		}
		time.Sleep(refusedTime / 20)
		raw, err = dialer.DialContext(ctx, "tcp", address)
	}
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	conn, _, err := handshake(raw, key, me, true)
	if err != nil {
		raw.Close()
	}
	return conn, err
}
