package server

import (
	"testing"

	"halorun/internal/testutil/testfacts"
)

func TestCheckAddress(t *testing.T) {
	for address, local := range map[string]bool{
		"127.0.0.1:8080": true, "127.1.2.3:1": true, "[::1]:8080": true, "localhost:0": true,
		"0.0.0.0:8080": false, "[::]:8080": false, ":8080": false, "192.0.2.1:80": false, "pictures.example:80": false, "[::ffff:192.0.2.1]:80": false,
	} {
		if err := CheckAddress(address, nil); (err == nil) != local || err != nil && !testfacts.States(err, address, "token") {
			t.Errorf("%s without tokens: %v", address, err)
		}
		if err := CheckAddress(address, Tokens{{name: "ada"}}); err != nil {
			t.Errorf("%s with tokens: %v", address, err)
		}
	}
	if CheckAddress("8080", Tokens{{name: "ada"}}) == nil {
		t.Error("a port alone is accepted with tokens")
	}
	if err := CheckAddress("8080", nil); !testfacts.States(err, "8080") {
		t.Errorf("a port alone: %v", err)
	}
}
