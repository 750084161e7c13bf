package join

import (
	"errors"
	"io"
	"net"
	"testing"
)

// Only a host with the key and the version is accepted, however many silent connections wait.
func TestHandshake(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	const key = "0123456789abcdef"
	outcome := make(chan error, 1)
	s := &Server{Key: []byte(key), Version: "1", Refused: func(_ string, err error) { outcome <- err }}
	s.Accepted = func(p Peer, c net.Conn) {
		_, err := io.WriteString(c, p.Name)
		outcome <- errors.Join(err, c.Close())
	}
	go s.Serve(l)
	for range maxPending + 20 {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	for _, c := range []struct {
		key, version string
		want         error
	}{{key + "x", "1", errKey}, {key, "2", errVersion}, {key, "1", nil}} {
		conn, err := Dial(t.Context(), l.Addr().String(), []byte(c.key), Peer{Version: c.version, Name: "vm"})
		if there := <-outcome; !errors.Is(err, c.want) || !errors.Is(there, c.want) {
			t.Fatalf("%+v: %v; the launcher: %v", c, err, there)
		}
		if err == nil {
			defer conn.Close()
			if got, _ := io.ReadAll(conn); string(got) != "vm" {
				t.Errorf("read %q", got)
			}
		}
	}
}
