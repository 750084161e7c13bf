// Package keytls configures TLS 1.3 between processes that share a secret key.
package keytls

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"math/big"
	"time"
)

// Certificate derives a certificate from the key. The result is the same in all processes.
func Certificate(key []byte) (tls.Certificate, error) {
	seed, err := hkdf.Key(sha256.New, key, nil, "halorun tls", ed25519.SeedSize)
	if err != nil {
		return tls.Certificate{}, err
	}
	private := ed25519.NewKeyFromSeed(seed)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Unix(0, 0), NotAfter: time.Unix(1<<32, 0)}
	der, err := x509.CreateCertificate(nil, template, template, private.Public(), private)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, nil
}

// Config accepts only a peer with the same certificate and the same t, which is a hash of the handshake
// in which both ends have proved the key.
func Config(own tls.Certificate, t [sha256.Size]byte) *tls.Config {
	protocol := "halorun " + hex.EncodeToString(t[:])
	public := own.PrivateKey.(ed25519.PrivateKey).Public().(ed25519.PublicKey)
	return &tls.Config{
		Certificates:       []tls.Certificate{own},
		MinVersion:         tls.VersionTLS13,
		CurvePreferences:   []tls.CurveID{tls.X25519}, // the fastest: a mesh of ranks needs many handshakes, and the key is already proved
		NextProtos:         []string{protocol},
		ClientAuth:         tls.RequireAnyClientCert,
		InsecureSkipVerify: true, // there is no certificate authority and no host name; VerifyConnection accepts only the job's key
		VerifyConnection: func(s tls.ConnectionState) error {
			peer, ok := s.PeerCertificates[0].PublicKey.(ed25519.PublicKey)
			switch {
			case !ok || !bytes.Equal(peer, public):
				return errors.New("the peer's certificate does not belong to this job")
			case s.NegotiatedProtocol != protocol:
				return errors.New("the encrypted connection belongs to another handshake")
			}
			return nil
		},
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	}
}
