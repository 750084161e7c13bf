package cluster

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// session is the files and commands of a section of a page.
type session struct {
	section  string
	steps    []step
	firstJob []step // together, these may print one notice
}

// step is a file to write or a command to run.
type step struct {
	line    int
	file    string // its name, if the step writes one
	text    string // of the file
	command string
	want    []string // lines that the command prints
}

// sessions returns the files and commands of a page of documentation, by section. A fenced block is
// either console, with "$ " before commands, or a file, with its language and name. A backslash at
// the end of a command continues it.
func sessions(t *testing.T, page string) (all []session) {
	t.Helper()
	b, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(b), "\n")
	at := session{}
	for i := 0; i < len(lines); i++ {
		if heading, ok := strings.CutPrefix(lines[i], "#"); ok {
			all = append(all, at)
			at = session{section: strings.TrimLeft(heading, "# ")}
		}
		info, fence := strings.CutPrefix(lines[i], "```")
		if !fence {
			continue
		}
		begin := i + 1
		for i++; lines[i] != "```"; i++ {
		}
		language, name, isFile := strings.Cut(info, " ")
		if isFile {
			at.steps = append(at.steps, step{line: begin, file: name, text: strings.Join(lines[begin:i], "\n") + "\n"})
			continue
		}
		if language != "console" {
			t.Errorf("%s:%d: a block of %q is neither console nor a file with a name", page, begin, language)
			continue
		}
		for n, line := range lines[begin:i] {
			if n > 0 && strings.HasSuffix(lines[begin+n-1], ` \`) {
				at.steps[len(at.steps)-1].command += "\n" + line
			} else if command, ok := strings.CutPrefix(line, "$ "); ok {
				at.steps = append(at.steps, step{line: begin + n + 1, command: command})
			} else {
				last := &at.steps[len(at.steps)-1]
				last.want = append(last.want, line)
			}
		}
	}
	all = append(all, at)
	return all
}

// prints reports whether a command's output matches what a page shows. … in a line stands for any
// text, and a line with only … for any number of lines. A message of halorun matches any other
// message, since its wording may change.
func prints(got string, want []string) bool {
	var pattern strings.Builder
	for _, line := range want {
		if line == "…" {
			pattern.WriteString(`(?:.*\n)*?`)
			continue
		}
		if strings.HasPrefix(line, "halorun: ") {
			line = "halorun: …"
		}
		pattern.WriteString(strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*") + `\n`)
	}
	return regexp.MustCompile(`^` + pattern.String() + `$`).MatchString(got)
}

func TestPrints(t *testing.T) {
	for _, c := range []struct {
		got  string
		want []string
		ok   bool
	}{
		{"", nil, true},
		{"a\n", nil, false},
		{"a\nb\n", []string{"a", "b"}, true},
		{"a\nb\n", []string{"…"}, true},
		{"", []string{"…"}, true},
		{"a 12.5 s\n", []string{"a … s"}, true},
		{"a\nb\nc\n", []string{"a", "…", "c"}, true},
		{"a\nb\nc\n", []string{"a", "…", "d"}, false},
		{"a\nb\n", []string{"a"}, false},
		{"a+b\n", []string{"aab"}, false},
		{"halorun: a\n", []string{"halorun: b"}, true},
		{"halorun: a\nhalorun: b\n", []string{"halorun: a"}, false},
	} {
		if prints(c.got, c.want) != c.ok {
			t.Errorf("%q for %q", c.got, c.want)
		}
	}
}

// TestPages runs the commands of all pages on a cluster.
func TestPages(t *testing.T) {
	testsample.Need(t, "gdal_translate", "python:tifffile", "python:skimage", "python:openslide",
		"python:nibabel", "python:pydicom", "python:matplotlib", "python:av")
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	harness.ShareProgram(t, harness.Built(t)+"-codec", l.Exe+"-codec")
	files := fixtures(t)
	upper, _ := filepath.Glob("../../../docs/*.md")
	lower, _ := filepath.Glob("../../../docs/*/*.md")
	if upper == nil || lower == nil {
		t.Fatal("no pages")
	}
	for _, path := range append(upper, lower...) {
		page := strings.TrimSuffix(filepath.Base(path), ".md")
		if page == "serve" || page == "cloud" {
			continue // TestServePage needs no cluster, and TestPagesOnAzure has its own
		}
		sections := sessions(t, path)
		s := whole(sections)
		if s.steps == nil {
			continue
		}
		if filepath.Base(filepath.Dir(path)) == "jobs" {
			s.firstJob = sections[slices.IndexFunc(sections, func(s session) bool { return s.steps != nil })].steps
		}
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			if page == "microscopy" || page == "radiology" || page == "maps" {
				s.steps = append(guideInputs(t, page), s.steps...)
			}
			if page == "guide" { // the cluster has no clone
				filter := buildProgram(t, l.Dir, "halorun/launcher/spmd/filter")
				for i := range s.steps {
					s.steps[i].command = strings.Replace(s.steps[i].command, "go run ./launcher/spmd/filter", filter, 1)
				}
			}
			if page == "microscopy" {
				s.steps = append([]step{cacheFonts}, s.steps...)
			}
			follow(t, l.At(t), s, files)
		})
	}
}

// cacheFonts comes before a use of skimage.io. That imports matplotlib, which prints a line if its first search for
// fonts takes more than 5 s.
var cacheFonts = step{command: "python3 -c 'import matplotlib.font_manager'", want: []string{"…"}}

// guideInputs returns the steps that make the inputs which only this page has.
func guideInputs(t *testing.T, page string) []step {
	t.Helper()
	script, err := os.ReadFile("testdata/guide.py")
	if err != nil {
		t.Fatal(err)
	}
	return []step{{file: "inputs.py", text: string(script)}, {command: "/usr/bin/python3 inputs.py " + page}}
}

// whole joins the sections of a page to one session, since later ones use the files of earlier ones.
func whole(sections []session) (all session) {
	for _, s := range sections {
		all.steps = append(all.steps, s.steps...)
	}
	return all
}

// follow runs a session on the cluster's first host, in a folder with the files that pages use. It
// replaces the names of hosts and users in the pages by the cluster's.
func follow(t *testing.T, l *harness.Lab, s session, files string) {
	t.Helper()
	dir, err := os.MkdirTemp(l.Dir, "guide-")
	if err == nil {
		err = os.CopyFS(dir, os.DirFS(files))
	}
	if err != nil {
		t.Fatal(err)
	}
	other := strings.NewReplacer("node1", "h1", "node2", "h2", "node3", "h3", "azureuser", "root", "python3 -c", "/usr/bin/python3 -c")
	var notices []string
	for _, step := range s.steps {
		if step.file != "" {
			path := filepath.Join(dir, step.file)
			if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
				t.Fatal(err)
			}
			l.Write(path, []byte(other.Replace(step.text)), 0o644)
			continue
		}
		script := fmt.Sprintf("set -e; export "+harness.Unhurried+" HALORUN_REPEAT=1 HALORUN_PYTHON=/usr/bin/python3; export PATH=%s:$PATH; cd %s; exec 2>&1; %s", filepath.Dir(l.Exe), dir, other.Replace(step.command))
		out, err := l.Command("h1", "timeout", "-k", "1", fmt.Sprint(harness.HangTime.Seconds()), "bash", "-c", script).Output()
		var want []string
		for _, line := range step.want {
			want = append(want, other.Replace(line))
		}
		if err != nil || !prints(string(out), want) {
			t.Fatalf("line %d: %s: %v; it printed\n%s", step.line, step.command, err, out)
		}
		if s.firstJob != nil && step.line <= s.firstJob[len(s.firstJob)-1].line {
			notices = append(notices, regexp.MustCompile(`(?m)^halorun: .*`).FindAllString(string(out), -1)...)
		}
	}
	if len(notices) > 1 {
		t.Errorf("the first job prints more than one notice: %q", notices)
	}
}

// fixtures makes the files that pages use, and returns their folder.
func fixtures(t *testing.T) string {
	t.Helper()
	testsample.Need(t, "djpeg", "vips")
	dir := t.TempDir()
	photo, err := os.ReadFile("../../../testdata/rocket.jpg")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(dir, "photos"), 0o777); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"photo.jpg", "photos/a.jpg", "photos/b.jpg"} {
		if err := os.WriteFile(filepath.Join(dir, name), photo, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "biopsy.ppm"), biopsy(), 0o666); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{
		`mkdir testdata && cp "$0"/testdata/*.{jpg,png} testdata`,
		"djpeg photo.jpg > photo.ppm",
		"vips tiffsave biopsy.ppm biopsy.tif --tile --pyramid --compression jpeg --Q 85 && rm biopsy.ppm",
	} {
		cmd := exec.Command("bash", "-c", command, harness.Root)
		cmd.Dir = dir
		if b, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", command, err, b)
		}
	}
	return dir
}

// biopsy returns a PPM in the colours of H&E, with glass on the left. It has 17 × 34 places, which lie on both
// sides of the seams of blocks and on them. Every other place has two nuclei that touch, so there are 867. Specks
// of the same colour lie between the places.
func biopsy() []byte {
	const width, height, glass, step = 2124, 1100, 1554, 32
	random := rand.New(rand.NewPCG(1, 2))
	pixels := make([]byte, 0, 3*width*height)
	for i := range width * height {
		colour, noise := []byte{230, 150, 200}, byte(random.IntN(8))
		if i%width < glass {
			colour = []byte{240, 240, 240}
		}
		pixels = append(pixels, colour[0]+noise, colour[1]+noise, colour[2]+noise)
	}
	disc := func(x, y, radius int) {
		for dy := -radius; dy <= radius; dy++ {
			for dx := -radius; dx <= radius; dx++ {
				if dx*dx+dy*dy <= radius*radius {
					copy(pixels[3*((y+dy)*width+x+dx):], []byte{100, 60, 145})
				}
			}
		}
	}
	for i := range 17 * 34 {
		// The places drift, so that any row of pixels crosses a nucleus.
		x, y := glass+30+i%17*step+i/17%8-4, 14+i/17*step+i%17
		if i%2 == 0 {
			disc(x, y, 5+random.IntN(4))
			disc(x+step/2, y+step/2-4, 2)
		} else {
			disc(x-4, y-4, 6)
			disc(x+4, y+4, 6)
		}
	}
	return append(fmt.Appendf(nil, "P6\n%d %d\n255\n", width, height), pixels...)
}

// TestServePage runs the commands of docs/production/serve.md.
func TestServePage(t *testing.T) {
	testsample.Need(t, "curl", "python3")
	t.Parallel()
	s := harness.Serve(t, t.TempDir(), "-n", "2")
	dir := fixtures(t)
	for _, step := range whole(sessions(t, "../../../docs/production/serve.md")).steps {
		text := strings.NewReplacer("http://127.0.0.1:8080", s.URL).Replace(step.text + step.command)
		if step.file != "" {
			if err := os.WriteFile(filepath.Join(dir, step.file), []byte(text), 0o666); err != nil {
				t.Fatal(err)
			}
			continue
		}
		c := exec.Command("bash", "-c", "set -e; "+text)
		c.Dir, c.Env = dir, append(os.Environ(), "PATH="+filepath.Dir(harness.Program(t))+":"+os.Getenv("PATH"))
		if out, err := c.CombinedOutput(); err != nil || !prints(string(out), step.want) {
			t.Errorf("line %d: %s: %v; it printed\n%s", step.line, step.command, err, out)
		}
	}
}

// TestReadme runs the transcript of the README, and takes node2 off the network during its first job.
// Unlike in other pages, the message must have the words that are shown. A busy machine may add others.
func TestReadme(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, 3)
	s := whole(sessions(t, "../../../README.md"))
	job := &s.steps[0]
	job.command += " --inject cut:rank=1,at=compute -x HALORUN_TEST_HOST=1"
	job.want = []string{"…", "…" + job.want[0], "…"}
	follow(t, l, s, fixtures(t))
}
