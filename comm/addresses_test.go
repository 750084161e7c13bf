package comm

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"halorun/internal/netstack"
	"halorun/internal/testutil/testfacts"
)

func TestParsePortRange(t *testing.T) {
	for text, want := range map[string]PortRange{"20000-20100": {20000, 20100}, "7": {7, 7}, "1-65535": {1, 65535}} {
		got, err := ParsePortRange(text)
		if err != nil || got != want || got.String() != text {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "-", "0", "0-5", "5-4", "1-65536", "65536-65535", "a", "1-", "-1", "+1", "1-2-3", " 1"} {
		if got, err := ParsePortRange(text); err == nil {
			t.Errorf("%q: %v", text, got)
		}
	}
}

func TestCandidates(t *testing.T) {
	var own []netstack.Address
	for _, a := range []string{"lo 127.0.0.1", "lo ::1", "eth0 10.0.0.4", "eth0 fe80::1", "eth0 2001:db8::4", "docker0 172.17.0.1", "ib0 192.168.7.4"} {
		iface, addr, _ := strings.Cut(a, " ")
		own = append(own, netstack.Address{Addr: netip.MustParseAddr(addr), Interface: iface})
	}
	for _, c := range []struct {
		iface     string
		preferred []string
		want      string
	}{
		{"", nil, "10.0.0.4,2001:db8::4,172.17.0.1,192.168.7.4"},
		{"", []string{"192.168.7.4"}, "192.168.7.4,10.0.0.4,2001:db8::4,172.17.0.1"},
		{"", []string{"8.8.8.8"}, "10.0.0.4,2001:db8::4,172.17.0.1,192.168.7.4"},
		{"ib0", nil, "192.168.7.4"},
		{"eth0", nil, "10.0.0.4,2001:db8::4"},
		{"192.168.0.0/16", nil, "192.168.7.4"},
		{"2001:db8::4", nil, "2001:db8::4"},
		{"lo", nil, "127.0.0.1,::1"},
	} {
		got, err := candidates(own, c.iface, c.preferred)
		if err != nil || joinAddrs(got) != c.want {
			t.Errorf("%q, %v: %v, %v; want %s", c.iface, c.preferred, joinAddrs(got), err, c.want)
		}
	}
	for _, iface := range []string{"eth7", "10.1.0.0/24", "10.0.0.5"} {
		if _, err := candidates(own, iface, nil); !testfacts.States(err, iface, "eth0", "10.0.0.4", "option iface") {
			t.Errorf("%s: %v", iface, err)
		}
	}
	if _, err := candidates(own[:2], "", nil); err == nil {
		t.Error("no error for a host with only a loopback address")
	}
}

// TestRoutable checks that only addresses with a route to other hosts are used, or all addresses if
// there is no route.
func TestRoutable(t *testing.T) {
	lo, other := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("192.0.2.77")
	mine := []netip.Addr{other, lo}
	own := []netstack.Address{{Addr: other}, {Addr: netip.MustParseAddr("172.17.0.1")}}
	if got := routable(netstack.Kernel{}, mine, own, []netip.Addr{netip.MustParseAddr("127.0.0.9")}); !slices.Equal(got, []netip.Addr{lo}) {
		t.Errorf("routes to 127.0.0.9 from %v", got)
	}
	if got := routable(netstack.Kernel{}, mine, own, []netip.Addr{netip.MustParseAddr("172.17.0.1")}); !slices.Equal(got, mine) {
		t.Errorf("routes to this host's own address from %v", got)
	}
}

func TestPortsInUse(t *testing.T) {
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	port := busy.Addr().(*net.TCPAddr).Port
	_, err = TCP{Interface: "127.0.0.1", Ports: PortRange{port, port}}.ListenFor(t.Context(), nil)
	if !testfacts.States(err, "127.0.0.1", strconv.Itoa(port), "option port-range") {
		t.Error(err)
	}
	ln, err := TCP{Interface: "127.0.0.1", Ports: PortRange{port, port + 50}}.ListenFor(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if at := netip.MustParseAddrPort(ln.Addr()); int(at.Port()) <= port || int(at.Port()) > port+50 {
		t.Errorf("it listens on %v", at)
	}
}

func TestConnectErrors(t *testing.T) {
	for cause, flag := range map[error]string{
		syscall.ECONNREFUSED: "", syscall.ETIMEDOUT: "option port-range", syscall.EHOSTUNREACH: "option iface", errors.New("odd"): "odd",
	} {
		err := &connectError{to: "127.0.0.1:9", err: &sourcedError{cause, netip.MustParseAddr("127.0.0.1")}}
		if !testfacts.States(err, "127.0.0.1:9", flag) || strings.Count(err.Error(), "127.0.0.1") != 2 || !errors.Is(err, cause) {
			t.Errorf("%v: %v", cause, err)
		}
	}
}

func TestCheckInterface(t *testing.T) {
	for text, valid := range map[string]bool{
		"": true, "eth0": true, "fifteen-letters": true, "2001:db8::4": true, "10.0.0.0/24": true,
		".": false, "..": false, "sixteen--letters": false, "eth 0": false, "eth0:1": false, "10.0.0.0/33": false,
	} {
		if err := CheckInterface(text); (err == nil) != valid {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestCandidatesNeedNoZone(t *testing.T) {
	for addr, usable := range map[string]bool{"169.254.7.7": true, "fe80::1": false, "2001:db8::4%eth0": false} {
		own := []netstack.Address{{Addr: netip.MustParseAddr(addr), Interface: "eth0"}}
		if _, err := candidates(own, "eth0", nil); (err == nil) != usable {
			t.Errorf("%s: %v", addr, err)
		}
	}
	if _, err := candidates(nil, "", nil); testfacts.States(err, "option iface") {
		t.Errorf("blames an option that is not set: %v", err)
	}
}
