package spot

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"
)

func TestAwait(t *testing.T) {
	host, _ := os.Hostname()
	events := fmt.Sprintf(`{"Events": [
		{"EventType": "Reboot", "Resources": ["set_10", "set"]},
		{"EventType": "Freeze", "Resources": ["set_1", %q]},
		{"EventType": "Terminate", "Resources": [%[1]q]},
		{"EventType": "Preempt", "Resources": ["other", "SET_1"]}]}`, host)
	reboot := func(status, layout string, in time.Duration) string {
		return fmt.Sprintf(`{"Events": [{"EventType": "Reboot", "Resources": ["a"], "EventStatus": %q, "NotBefore": %q}]}`, status, time.Now().Add(in).UTC().Format(layout))
	}
	for name, c := range map[string]struct {
		status           int
		name, body, want string // want is "" for a warning
	}{
		"next week":    {200, "a", reboot("Scheduled", http.TimeFormat, 7*24*time.Hour), ""},
		"next hour":    {200, "a", reboot("Scheduled", time.RFC3339, time.Hour), ""},
		"soon":         {200, "a", reboot("Scheduled", http.TimeFormat, lead), "Reboot"},
		"approved":     {200, "a", reboot("Started", http.TimeFormat, time.Hour), "Reboot"},
		"invalid time": {200, "a", reboot("Scheduled", "later", time.Hour), "Reboot"},
		"named":        {200, "set_1\n", events, "Preempt"},
		"chunked":      {200, "set_1", strings.Repeat(" ", 9000) + events, "Preempt"},
		"no name":      {200, "", events, "Terminate"},
		"invalid name": {200, events, events, "Terminate"},
		"redirect":     {302, "set_1", events, ""},
		"not JSON":     {200, "set_1", "<html>", ""},
		"too long":     {200, "set_1", strings.Repeat(" ", maxAnswer) + events, ""},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.Header.Get("Metadata") != "true":
					t.Error("the header is missing")
				case r.RequestURI == "/events?v=1":
					w.Header().Set("Location", "/elsewhere")
					w.WriteHeader(c.status)
					fmt.Fprint(w, c.body)
				case r.URL.Path != "/metadata/instance/compute/name":
					t.Errorf("request for %s", r.URL)
				case c.name == "":
					http.NotFound(w, r)
				default:
					fmt.Fprint(w, c.name)
				}
			}))
			defer server.Close()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if got, err := Await(ctx, server.URL+"/events?v=1", func(string) { cancel() }); got != c.want {
				t.Errorf("%q, %v; want %q", got, err, c.want)
			}
		})
	}
}
