package web

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"sync"
	"syscall"
	"time"
)

// network is the way to real servers.
type network struct {
	http.Transport
	trust     sync.Once
	badBundle string // a variable that names no certificates
}

func newNetwork() *network {
	n := &network{Transport: http.Transport{
		Proxy: func(r *http.Request) (*url.URL, error) {
			if isLinkLocal(r.URL.Hostname()) { // a proxy would answer with its own identity
				return nil, nil
			}
			return http.ProxyFromEnvironment(r)
		},
		// A connection goes on being made after its request has stalled. These limits end it.
		DialContext:         (&net.Dialer{Timeout: time.Minute, ControlContext: checkDial}).DialContext,
		TLSHandshakeTimeout: time.Minute,
		TLSClientConfig:     &tls.Config{ClientSessionCache: tls.NewLRUClientSessionCache(0)},
		Protocols:           new(http.Protocols),
		DisableCompression:  true, // ranges count the bytes as they are stored
		MaxIdleConnsPerHost: 256,
		IdleConnTimeout:     15 * time.Second, // before servers close them, which can lose a request
		ReadBufferSize:      64 << 10,
		WriteBufferSize:     64 << 10,
	}}
	n.Protocols.SetHTTP1(true) // HTTP/2 would put all requests on one connection, and so on one server
	return n
}

// loadBundles reads the variables of aws, az and GDAL. Go itself reads SSL_CERT_FILE and SSL_CERT_DIR.
func (n *network) loadBundles() {
	for _, variable := range []string{"AWS_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"} {
		path := os.Getenv(variable)
		if path == "" {
			continue
		}
		config := n.TLSClientConfig
		if config.RootCAs == nil {
			if config.RootCAs, _ = x509.SystemCertPool(); config.RootCAs == nil {
				config.RootCAs = x509.NewCertPool()
			}
		}
		if pem, _ := os.ReadFile(path); !config.RootCAs.AppendCertsFromPEM(pem) {
			n.badBundle = variable
		}
	}
}

func (n *network) RoundTrip(r *http.Request) (*http.Response, error) {
	// Parsing a bundle takes 10 ms, which plain HTTP need not spend.
	if proxy, _ := n.Proxy(r); r.URL.Scheme == "https" || proxy != nil && proxy.Scheme == "https" {
		n.trust.Do(n.loadBundles)
		if n.badBundle != "" {
			return nil, &failure{cause: "no certificate could be read from " + os.Getenv(n.badBundle), remedy: "correct " + n.badBundle, final: true}
		}
	}
	return n.Transport.RoundTrip(r)
}

// redirectedKey marks the context of a request that follows a redirect.
type redirectedKey struct{}

// checkDial sees the resolved address before each connection.
func checkDial(ctx context.Context, _, address string, _ syscall.RawConn) error {
	if host, _, _ := net.SplitHostPort(address); ctx.Value(redirectedKey{}) != nil && isLinkLocal(host) {
		return &failure{cause: toLinkLocal, remedy: giveFinal, final: true}
	}
	return nil
}

// isLinkLocal reports whether a host is where clouds serve the credentials of a machine.
func isLinkLocal(host string) bool {
	ip, err := netip.ParseAddr(host)
	return err == nil && (ip.Unmap().IsLinkLocalUnicast() || ip.WithZone("") == netip.MustParseAddr("fd00:ec2::254"))
}
