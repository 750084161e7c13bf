package metadata

import (
	"strings"
	"testing"
)

func TestOnlyKnownContentGetsANotice(t *testing.T) {
	for signature, want := range map[string]string{"FLIR\x00": "thermal", "caBX": "Credentials", "Qualcomm": "APP4", "": "APP4"} {
		var m Metadata
		m.Rest.SawUnread(signature, "APP4")
		_, notices := Capacity{}.Carried("BMP", 3, m)
		if len(notices) != 1 || !strings.Contains(notices[0].String(), want) {
			t.Fatalf("%q: %v, want %s", signature, notices, want)
		}
		if verbose := notices[0].Kind.IsVerbose(); verbose != (want == "APP4") {
			t.Errorf("%q is only in verbose logs: %v", signature, verbose)
		}
	}
}
