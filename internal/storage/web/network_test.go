package web

import (
	"context"
	"testing"
)

// checkDial is called as a function: nothing is looked up or dialled.
func TestCheckDial(t *testing.T) {
	redirected := context.WithValue(t.Context(), redirectedKey{}, true)
	for address, refused := range map[string]bool{
		"169.254.1.2:80": true, "[::ffff:169.254.1.2]:80": true, "[fe80::1%eth0]:443": true,
		"127.0.0.1:80": false, "[2001:db8::1]:443": false,
	} {
		if err := checkDial(redirected, "tcp", address, nil); (err != nil) != refused {
			t.Errorf("%s after a redirect: %v", address, err)
		}
		if err := checkDial(t.Context(), "tcp", address, nil); err != nil {
			t.Errorf("%s: %v", address, err)
		}
	}
}
