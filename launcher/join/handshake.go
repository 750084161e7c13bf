// Package join connects a host to a launcher without ssh. Both ends prove that they have the same key,
// in messages of a fixed size, before they parse anything. A peer without the key gets only a nonce
// from the launcher.
//
//	host                                   launcher
//	  magic, nonce A             ──────▶
//	                             ◀──────   magic, nonce B
//	  MAC("host", A, B)          ──────▶
//	                             ◀──────   MAC("launcher", A, B), or zeros
//	                      TLS, bound to A and B
//	  Peer                       ◀─────▶   Peer
package join

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"time"

	"halorun/internal/keytls"
)

const (
	magic          = "HALOJOIN"
	nonceSize      = 32
	minKey, maxKey = 16, 64 << 10
	handshakeTime  = 10 * time.Second
)

var (
	errStranger = errors.New("the other end is not a job or server that accepts hosts; use the address of its --join-listen")
	errBroken   = errors.New("the connection broke; try again")
	errKey      = errors.New("the other end has a different key; give --key-file the same secret on both machines")
	errVersion  = errors.New("install the same version on both machines")
)

// ReadKey returns the secret in a file, without final line breaks.
func ReadKey(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	all, err := io.ReadAll(io.LimitReader(f, maxKey+1))
	key := bytes.TrimRight(all, "\r\n")
	const remedy = "make one with 'head -c 32 /dev/urandom | base64'"
	switch {
	case err != nil:
		return nil, err
	case len(all) > maxKey:
		return nil, fmt.Errorf("%s: the key has more than %d bytes; %s", path, maxKey, remedy)
	case len(key) < minKey:
		return nil, fmt.Errorf("%s: the key is too short (%d of at least %d bytes); %s", path, len(key), minKey, remedy)
	}
	return key, nil
}

// Peer is what each end says about itself. A launcher has only a version.
type Peer struct {
	Version string `json:"version"`
	Name    string `json:"name"`
	Slots   int    `json:"slots"`
	Task    int    `json:"task,omitempty"`  // its index, if an engine has started it; see package tasks
	Agent   bool   `json:"agent,omitempty"` // this is the connection for a task's agent
}

// handshake returns the encrypted connection and its other end. After an error, the caller must close raw.
func handshake(raw net.Conn, key []byte, me Peer, dialed bool) (conn net.Conn, peer Peer, err error) {
	if err := raw.SetDeadline(time.Now().Add(handshakeTime)); err != nil {
		return nil, peer, err
	}
	prove, encrypt := proveAsLauncher, tls.Server
	if dialed {
		prove, encrypt = proveAsHost, tls.Client
	}
	nonces, err := prove(raw, key)
	if err != nil {
		return nil, peer, err
	}
	certificate, err := keytls.Certificate(key)
	if err != nil {
		return nil, peer, err
	}
	conn = encrypted{encrypt(raw, keytls.Config(certificate, sha256.Sum256(nonces)))}
	if peer, err = introduce(conn, me); err != nil {
		return nil, peer, err
	}
	if peer.Version != me.Version {
		return nil, peer, fmt.Errorf("the other end has version %s, this one has %s; %w", peer.Version, me.Version, errVersion)
	}
	return conn, peer, raw.SetDeadline(time.Time{})
}

func proveAsHost(c net.Conn, key []byte) (nonces []byte, err error) {
	a := newHello()
	b, ok := exchange(c, a, len(a))
	if !ok || !bytes.HasPrefix(b, []byte(magic)) {
		return nil, errStranger
	}
	nonces = slices.Concat(a, b)
	proof, ok := exchange(c, mac(key, "host", nonces), sha256.Size)
	if !ok {
		return nil, errBroken
	}
	if !hmac.Equal(proof, mac(key, "launcher", nonces)) {
		return nil, errKey
	}
	return nonces, nil
}

func proveAsLauncher(c net.Conn, key []byte) (nonces []byte, err error) {
	b := newHello()
	a, ok := exchange(c, nil, len(b))
	if !ok || !bytes.HasPrefix(a, []byte(magic)) {
		return nil, errStranger
	}
	proof, ok := exchange(c, b, sha256.Size)
	if !ok {
		return nil, errStranger
	}
	if nonces = slices.Concat(a, b); !hmac.Equal(proof, mac(key, "host", nonces)) {
		exchange(c, make([]byte, sha256.Size), 0)
		return nil, errKey
	}
	_, err = c.Write(mac(key, "launcher", nonces))
	return nonces, err
}

// newHello ends with a line break, so that a web server that was dialed by mistake answers at once.
func newHello() []byte {
	nonce := make([]byte, nonceSize)
	rand.Read(nonce) // never fails
	return slices.Concat([]byte(magic), nonce, []byte("\n"))
}

// exchange sends out and then reads n bytes.
func exchange(c net.Conn, out []byte, n int) (in []byte, ok bool) {
	in = make([]byte, n)
	_, err := c.Write(out)
	if err == nil {
		_, err = io.ReadFull(c, in)
	}
	return in, err == nil
}

func mac(key []byte, role string, nonces []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write(append([]byte(role), nonces...))
	return h.Sum(nil)
}

// introduce sends me and reads the other end's Peer, but none of the bytes after it.
func introduce(c net.Conn, me Peer) (peer Peer, err error) {
	text, _ := json.Marshal(me)
	if _, err := c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(text))), text...)); err != nil {
		return peer, err
	}
	var size uint16
	if err := binary.Read(c, binary.BigEndian, &size); err != nil {
		return peer, err
	}
	text = make([]byte, size)
	if _, err = io.ReadFull(c, text); err == nil {
		err = json.Unmarshal(text, &peer)
	}
	return peer, err
}

// encrypted closes at once. TLS would first write to a peer that may be dead.
type encrypted struct{ *tls.Conn }

func (e encrypted) Close() error { return e.NetConn().Close() }
