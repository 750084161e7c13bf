package monitor

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"halorun/launcher/observe"
)

// textfileAfter returns the file that a job with the given end leaves at path.
func textfileAfter(t *testing.T, path string, end observe.End) string {
	t.Helper()
	b := busy()
	file, err := StartTextfile(path, b)
	if err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(path); err != nil || strings.Contains(string(text), "exit_status") {
		t.Fatalf("before the end: %v\n%s", err, text)
	}
	b.Finish(end)
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestTextfileShowsFailureAndLastSuccess(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a b.prom")
	textfileAfter(t, path, observe.End{Time: time.Unix(100, 0), State: observe.Done})
	text := textfileAfter(t, path, observe.End{Time: time.Unix(200, 0), State: observe.Failed, ExitStatus: 3})
	for _, want := range []string{`exit_status{name="a b"} 3`, `end_time_seconds{name="a b"} 200`, `last_success_time_seconds{name="a b"} 100`} {
		if !strings.Contains(text, "halorun_job_"+want+"\n") {
			t.Errorf("%s is missing in\n%s", want, text)
		}
	}
	if problems, err := promlint.New(strings.NewReader(text)).Lint(); err != nil || len(problems) > 0 {
		t.Error(err, problems)
	}
}

func TestDashboardMetricsExist(t *testing.T) {
	dashboard, err := os.ReadFile("../../docs/grafana.json")
	names := regexp.MustCompile(`halorun_\w+`).FindAllString(string(dashboard), -1)
	if err != nil || !json.Valid(dashboard) || len(names) == 0 {
		t.Fatalf("the dashboard is not JSON with metrics: %v", err)
	}
	text := textfileAfter(t, filepath.Join(t.TempDir(), "a.prom"), observe.End{Time: time.Now(), State: observe.Done})
	for _, name := range names {
		if !strings.Contains(text, "\n"+name+"{") {
			t.Errorf("%s does not exist", name)
		}
	}
}
