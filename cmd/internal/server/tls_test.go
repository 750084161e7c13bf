package server

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"net/http"
	"os"
	"testing"
	"time"
)

// writeCertificate writes the files cert and key for 127.0.0.1. serial is also their time of
// modification.
func writeCertificate(t *testing.T, dir string, serial int64) *x509.Certificate {
	t.Helper()
	key := ed25519.NewKeyFromSeed(bytes.Repeat([]byte{byte(serial)}, ed25519.SeedSize))
	template := &x509.Certificate{
		SerialNumber: big.NewInt(serial), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{{127, 0, 0, 1}},
	}
	public, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	must(t, errors.Join(
		os.WriteFile(dir+"/cert", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: public}), 0o600),
		os.WriteFile(dir+"/key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600),
		os.Chtimes(dir+"/cert", time.Time{}, time.Unix(serial, 0))))
	cert, err := x509.ParseCertificate(public)
	must(t, err)
	return cert
}

func TestCertificateIsReadAgainWhenItChanges(t *testing.T) {
	dir := t.TempDir()
	config := TLS(dir+"/cert", dir+"/key")
	if _, err := config.GetCertificate(nil); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without files: %v", err)
	}
	want := func(when string, serial int64) *tls.Certificate {
		t.Helper()
		got, err := config.GetCertificate(nil)
		if err != nil || got.Leaf.SerialNumber.Int64() != serial {
			t.Fatalf("%s, certificate %d is not used: %v", when, serial, err)
		}
		return got
	}
	writeCertificate(t, dir, 1)
	if first := want("at first", 1); want("later", 1) != first {
		t.Error("unchanged files are read again")
	}
	must(t, os.Remove(dir+"/cert"))
	want("without the file", 1)
	writeCertificate(t, dir, 2)
	must(t, os.Remove(dir+"/key"))
	want("during the renewal", 1)
	writeCertificate(t, dir, 2)
	want("after the renewal", 2)
}

func TestServeWithTLS(t *testing.T) {
	dir, trusted := t.TempDir(), x509.NewCertPool()
	trusted.AddCert(writeCertificate(t, dir, 1))
	s := startDirect(t, t.TempDir(), func(c *Config) { c.TLS, c.Tokens = TLS(dir+"/cert", dir+"/key"), twoClients(t) })
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()

	s.url = "https://" + l.Addr().String()
	s.client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted}, DisableKeepAlives: true}}
	if c := s.logIn(adasToken); !c.Secure {
		t.Errorf("a browser may send the cookie %v without TLS", c)
	}
	s.Close(context.Background())
	must(t, <-served)
}
