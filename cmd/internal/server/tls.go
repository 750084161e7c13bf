package server

import (
	"crypto/tls"
	"os"
	"sync"
	"time"
)

// TLS returns the configuration for a certificate and its key, which are read again when the
// certificate's file has changed.
func TLS(cert, key string) *tls.Config {
	var mu sync.Mutex
	var latest *tls.Certificate
	var read time.Time // modification time of the file that latest comes from
	return &tls.Config{
		NextProtos: []string{"http/1.1"}, // the limits count requests by connection
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			mu.Lock()
			defer mu.Unlock()
			st, err := os.Stat(cert)
			if err == nil && st.ModTime().Equal(read) {
				return latest, nil
			}
			next, err := tls.LoadX509KeyPair(cert, key)
			if err != nil && latest != nil {
				return latest, nil // the files are being replaced
			}
			if err == nil {
				latest, read = &next, st.ModTime()
			}
			return latest, err
		},
	}
}
