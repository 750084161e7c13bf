package hostfiles

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"halorun/internal/testutil/testfacts"
)

func TestLineHasTheUsualSpelling(t *testing.T) {
	for text, want := range map[string]string{
		"a":                              "a slots=1",
		"a slots= 2":                     "a slots=2",
		"a slots =2":                     "a slots=2",
		"a cpu=2 slots-max=2 username=u": "u@a slots=2 max_slots=2",
		"a count=65536 port=65535":       "a slots=65536 port=65535",
		"a:2 ifname=eth0":                "a slots=2",
		"1:2:3:4:5:6:7:8:9":              "1:2:3:4:5:6:7:8 slots=9",
		"a max_slots=2\na":               "a slots=2 max_slots=2",
		"a\na max_slots=2":               "a slots=2 max_slots=2",
		"a max_slots=2\na max_slots=2":   "a slots=2 max_slots=2",
		"[7-7]":                          "7 slots=1",
	} {
		hosts, err := Parse(strings.NewReader(text), "f")
		if err != nil || len(hosts) != 1 || hosts[0].Line() != want {
			t.Errorf("%q: %+v, %v; want %s", text, hosts, err, want)
		}
	}
}

func TestMalformedLines(t *testing.T) {
	for text, fact := range map[string]string{
		"u@a user=v":      "user",
		"a user=-v":       `"-v"`,
		"a cpu=1 count=1": "slots",
		"a binding":       `"binding"`,
		"fe80::1%a$b":     "a$b",
		"::1]":            "[1-16]",
		"[10.0.0.12":      "[1-16]",
		"vm[1":            "[1-16]",
		"v]m[1]":          "[1-16]",
		"r[1]n[x]":        "[1-16]",
		"vm[1234567890]":  "[1-16]",
		"vm[0-65536]":     "vm[0-65536]",
	} {
		if _, err := Parse(strings.NewReader(text), "f"); !testfacts.States(err, "f:1", fact) {
			t.Errorf("%q: %v; want %s", text, err, fact)
		}
	}
}

func TestFailedReadGivesNoHosts(t *testing.T) {
	const text = "one\ntwo\nthree\n"
	for n := range len(text) + 1 {
		r := io.MultiReader(strings.NewReader(text[:n]), iotest.ErrReader(io.ErrClosedPipe))
		if hosts, err := Parse(r, "f"); hosts != nil || !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("after %d bytes: %v, %v", n, hosts, err)
		}
	}
	if _, err := Read(t.TempDir()); !testfacts.States(err, "folder") {
		t.Error(err)
	}
}

func TestNoticeOfSlotsThatLookLikeAPort(t *testing.T) {
	for text, facts := range map[string]string{
		"a:22": "f:1 port=22", "a:222": "port=222", "a:443": "port=443", "a:1022": "port=1022", "a:2000": "port=2000",
		"a\nb:22\nc:2222": "f:2 b:22",

		"a:24": "", "a:1999": "", "a slots=22": "", "a:22 port=2222": "",
	} {
		var p Parser
		if _, err := p.Parse(strings.NewReader(text), "f"); err != nil {
			t.Fatal(err)
		}
		if (p.Notice == "") != (facts == "") || !testfacts.StateEach([]string{p.Notice}, facts) {
			t.Errorf("%q: notice %q, want %q", text, p.Notice, facts)
		}
	}
}

func TestLacksSlots(t *testing.T) {
	for text, want := range map[string][]string{
		"a:1":                      nil,
		"a\nb:1\nc slots=1\nd\nd":  {"a"},
		"a[1-2] port=7\nb count=1": {"a1", "a2"},
	} {
		var p Parser
		hosts, err := p.Parse(strings.NewReader(text), "f")
		var got []string
		for _, h := range hosts {
			if p.LacksSlots(h) {
				got = append(got, h.Name)
			}
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %v, %v; want %v", text, got, err, want)
		}
	}
}
