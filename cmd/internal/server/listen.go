package server

import (
	"errors"
	"fmt"
	"net"
)

// CheckAddress returns an error if a server without tokens would listen where other machines reach
// it. Everybody could then use the server.
func CheckAddress(address string, tokens Tokens) error {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("%q: use an address such as 127.0.0.1:8080", address)
	}
	if ip := net.ParseIP(host); len(tokens) > 0 || host == "localhost" || ip != nil && ip.IsLoopback() {
		return nil
	}
	return errors.New("other machines reach " + address + ": give each client a token, or allow anyone")
}
