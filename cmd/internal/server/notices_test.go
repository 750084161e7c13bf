package server

import (
	"fmt"
	"strings"
	"testing"

	"halorun/internal/metadata"
)

// TestNoticesOfOperations checks that a notice depends on what the client spells out, and that the ETag does not.
func TestNoticesOfOperations(t *testing.T) {
	s, in := start(t, t.TempDir(), nil), drawn(t, 20, 20, 3, metadata.Metadata{})
	for _, c := range []struct{ noticed, silent, fact string }{
		{"op=rotate:30", "op=rotate:30,expand=false", "expand=true"},
	} {
		etags := make(map[string]bool)
		for query, fact := range map[string]string{c.noticed: c.fact, c.silent: ""} {
			answer := s.do("POST", "/v1/convert?"+query, in).want(t, 200)
			etags[answer.Header.Get("ETag")] = true
			var j jobView
			s.do("POST", "/v1/jobs?"+query, in).want(t, 202).json(t, &j)
			for _, notices := range [][]string{noticesIn(t, answer.Header), s.waitFor(j.ID).Images[0].Notices} {
				if len(notices) != min(1, len(fact)) || !strings.Contains(fmt.Sprint(notices), fact) {
					t.Errorf("%s: notices %q", query, notices)
				}
			}
		}
		if len(etags) != 1 {
			t.Errorf("%s: ETags %v", c.silent, etags)
		}
	}
}
