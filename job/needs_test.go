package job

import (
	"os"
	"slices"
	"testing"

	"halorun/hostfiles"
	"halorun/internal/pythonenv"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/worker"
	"halorun/launcher"
	"halorun/launcher/jobs"
)

func TestPackagesThatAJobNeeds(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change      func(*Request)
		video, head bool
	}{
		"images":   {change: func(*Request) {}},
		"a video":  {change: func(o *Request) { o.Output = "out.mp4" }, video: true, head: true},
		"videos":   {change: func(o *Request) { o.Many = &Many{Name: "{stem}.mp4"} }, video: true, head: true},
		"a reader": {change: func(o *Request) { o.Read.Reader = &worker.Reader{Name: "@/reader.py"} }, head: true},
	} {
		o := &Request{Output: "out.png", PythonEnv: "/requirements.txt"}
		c.change(o)
		needs, err := needsOf(o, nil)
		if err != nil || needs.File != o.PythonEnv || slices.Contains(needs.Packages, worker.Needs("video")[0]) != c.video {
			t.Errorf("%s: %+v, %v", name, needs, err)
		}
		if headNeedsPython(o) != c.head {
			t.Errorf("%s: the head needs Python: %t", name, !c.head)
		}
	}
}

// A job takes the versions of packages from the job that it resumes, and from no other.
func TestLockOfTheEarlierJob(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	for id, output := range map[string]string{"0000000a": "a", "0000000b": "b", "0000000c": "c"} {
		j := &jobs.Job{ID: id, Input: g.Input, Output: g.path(output), Ops: g.Ops, Ledger: make([]byte, 32)}
		if output != "c" {
			j.Sent.Lock = &pythonenv.Lock{Needs: "same", Versions: map[string]string{"numpy": output}}
		}
		g.must(os.MkdirAll(g.Checkpoint.Root+"/"+id, 0o700), j.Save(g.Checkpoint.Root))
	}
	for _, c := range []struct {
		id, output, needs, want string
		isNew                   bool
	}{
		{output: "a", needs: "same", want: "a"},
		{output: "b", needs: "same", want: "b"},
		{output: "a", id: "0000000b", needs: "same", want: "b"},
		{output: "b", id: "0000000a", needs: "same", want: "a"},
		{output: "a", needs: "other"},
		{output: "c", needs: "same"},
		{output: "a", needs: "same", isNew: true},
	} {
		g.Output, g.Checkpoint.ID, g.Checkpoint.Resume = g.path(c.output), c.id, !c.isNew
		got := ""
		if lock := storedLock(t.Context(), &g.Request, c.needs); lock != nil {
			got = lock.Versions["numpy"]
		}
		if got != c.want {
			t.Errorf("%+v: it takes the lock of %q", c, got)
		}
	}
}

// Scripts stand in for Python and uv. The packages are for the hosts, and this process gets them
// only if it needs them.
func TestEnvironmentsOfHostsAndHead(t *testing.T) {
	g := newGallery(t)
	script := func(name, text string) string {
		g.must(os.Chmod(g.put("bin/"+name, "#!/bin/sh\n"+text+"\n"), 0o700))
		return g.path("bin/" + name)
	}
	const answer = `echo '{"system":"'${SYSTEM:-head}'","glibc":30,"python":[3,12,0],"Standard":true}'`
	python := script("python3", answer)
	script("uv", `while [ "$1" != --prefix ]; do shift; done; mkdir -p "$2"`)
	t.Setenv("PATH", g.path("bin")+":"+os.Getenv("PATH"))
	t.Setenv("XDG_CACHE_HOME", g.path("cache"))
	self, err := os.Executable()
	g.must(err)
	bySSH := func(o *Request) {
		const ssh = `for last; do :; done; SYSTEM=other exec sh -c "$last"`
		o.Launch = launcher.Setup{
			Hosts: []hostfiles.Host{{Name: "other", Port: 1, Slots: 1, Origin: "test"}}, Placement: []int{0},
			SSH: []string{"sh", "-c", ssh, "ssh"}, RemotePath: self,
		}
	}

	g.PythonEnv, g.BasePython = g.put("requirements.txt", ""), python
	for name, c := range map[string]struct {
		change    func(*Request)
		env, head string // their systems
	}{
		"on this machine":        {func(*Request) {}, "head", ""},
		"a video":                {func(o *Request) { o.Many.Name = "{stem}.mp4" }, "head", "head"},
		"by ssh to this machine": {bySSH, "head", ""},
	} {
		o := g.Request
		o.Many = new(Many)
		c.change(&o)
		env, own, err := resolveEnv(t.Context(), o.withDefaults())
		g.must(err)
		head := ""
		if own != nil {
			head = own.Lock.System
		}
		if env.Lock.System != c.env || head != c.head || env.NotForHead {
			t.Errorf("%s: the packages are for %q, and those of the head for %q", name, env.Lock.System, head)
		}
	}

	g.BasePython = g.path("gone")
	if _, _, err := resolveEnv(t.Context(), g.withDefaults()); Status(err) != StatusOptions || !testfacts.States(err, "gone") {
		t.Errorf("without Python: %v", err)
	}
	g.put("in/a.pgm", g.image(0))
	if planned := g.planned(); planned != "a.pgm" {
		t.Errorf("a plan needs no packages, but has %q", planned)
	}
	for _, compares := range []*bool{&g.Many.Update, &g.Checkpoint.Resume} {
		*compares = true
		if _, err := g.plan(); Status(err) != StatusOptions {
			t.Errorf("a plan that compares packages: %v", err)
		}
		*compares = false
	}

	g.Many.Name = "{stem}.mp4"
	if _, err := g.plan(); !testfacts.States(err, "python-env") {
		t.Errorf("a plan that needs the encoder: %v", err)
	}

	g.BasePython, g.Packages = python, []string{"unknown"}
	script("uv", "echo sorry; exit 1")
	if _, _, err := resolveEnv(t.Context(), g.withDefaults()); Status(err) != StatusOptions || !testfacts.States(err, "sorry") {
		t.Errorf("uv fails: %v", err)
	}
	g.PythonEnv, g.Read.Reader = "auto", &worker.Reader{Name: "@/reader.py", Source: []byte("# /// script\n")}
	if _, _, err := resolveEnv(t.Context(), g.withDefaults()); Status(err) != StatusOptions || !testfacts.States(err, "reader.py") {
		t.Errorf("bad metadata: %v", err)
	}
}
