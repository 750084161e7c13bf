package job

import (
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/worker"
	"halorun/job/member"
	"halorun/kernels"
)

// A project is sent without what the job itself reads and writes.
func TestSentProject(t *testing.T) {
	s := newImageSite(t)
	s.apply(withPartner, withOutput("out.dzi"), writing("out.dzi", ""), writing("out_files/0/0_0.png", ""))
	s.write("jobs/a/job.json", "")
	s.Input, s.Send, s.PythonEnv = s.path("i*.pgm"), []string{s.dir}, s.write("env.tar.gz", "archive")
	script := s.write("a.py", "code")

	r := newRun(s.withDefaults(), nil)
	env, release, err := r.OpenPythonEnv(t.Context())
	s.must(err)
	defer release()
	r.sent, r.code = env, &member.Code{Calls: []kernels.UserCode{{Path: script}, {}}}
	s.must(r.scanSent(t.Context()))

	var names []string
	for _, f := range r.sent.Files {
		names = append(names, filepath.Base(f.Path))
	}
	if !slices.Equal(names, []string{"a.py", "env.tar.gz"}) || len(r.sent.Environment) != 1 {
		t.Errorf("sent are %q, and %d environments", names, len(r.sent.Environment))
	}
	if len(r.code.Paths) != 1 || filepath.Base(r.code.Paths[script]) != "a.py" {
		t.Errorf("the code is at %q", r.code.Paths)
	}

	r.checkSent(t.Context())
	s.write("a.py", "other code")
	r.checkSent(t.Context())
	if s.told.count("WARN", "a.py") != 1 {
		t.Errorf("the warnings are %q", &s.told.text)
	}
}

// A reader also runs in this process, so its environment is unpacked at once.
func TestDamagedEnvironmentOfAReader(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	s := newImageSite(t)
	s.PythonEnv, s.Read.Reader = s.write("env.tar.gz", "no archive"), new(worker.Reader)
	if _, _, err := s.withDefaults().OpenPythonEnv(t.Context()); Status(err) != StatusStart {
		t.Errorf("status %d, %v", Status(err), err)
	}
}
