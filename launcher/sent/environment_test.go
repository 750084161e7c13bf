package sent

import (
	"archive/zip"
	"bytes"
	"errors"
	"os"
	"testing"
	"testing/fstest"
	"time"
)

// An environment is sent and unpacked once. It stays while a job uses it, and for some days.
func TestEnvironmentIsCached(t *testing.T) {
	project(t)
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	must(t, w.AddFS(fstest.MapFS{"bin/python": {Data: []byte("#!/bin/sh\necho >> unpacked\n"), Mode: 0o755}}))
	must(t, errors.Join(w.Close(), os.WriteFile("env.zip", archive.Bytes(), 0o666)))
	file, err := ScanEnvironment(t.Context(), "env.zip")
	must(t, err)
	s := (*Set)(nil).WithEnvironment(file)

	var jobs []*Copy
	for _, want := range []int64{file.Size, 0} {
		c, received, err := copied(t, s, s.Serve)
		must(t, errors.Join(err, c.Unpack()))
		if received != want {
			t.Errorf("received %d bytes, want %d", received, want)
		}
		jobs = append(jobs, c)
	}
	if n := len(content("unpacked")); n != 1 {
		t.Errorf("unpacked %d times", n)
	}

	stays := func(after time.Duration) bool {
		prune(caches()[0], keptBytes, time.Now().Add(after))
		return content(jobs[0].prefix+"/bin/python") != ""
	}
	jobs[0].Close()
	if !stays(2 * keptTime) {
		t.Error("it is removed during a job")
	}
	jobs[1].Close()
	if !stays(keptTime / 2) {
		t.Error("it is removed too early")
	}
	if stays(2 * keptTime) {
		t.Error("it is never removed")
	}
}
