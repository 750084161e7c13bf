package formats

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/raster/codec"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/internal/testutil/testsample"
	"halorun/internal/version"
)

// The codec must lie beside the running program. So the test repeats itself in a folder of its own.
func TestWithCodec(t *testing.T) {
	testsample.AnyProcessor(t)
	self := platform.Executable()
	if filepath.Base(self) != "halorun" {
		moved := filepath.Join(t.TempDir(), "halorun")
		if os.Link(self, moved) != nil {
			content, err := os.ReadFile(self)
			must(t, errors.Join(err, os.WriteFile(moved, content, 0o700)))
		}
		cmd := exec.CommandContext(t.Context(), moved, "-test.run=^TestWithCodec$")
		cmd.Env = append(os.Environ(), "TEST_SECRET=hidden", "XDG_CACHE_HOME=/cache")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}

	t.Run("missing", testMissingCodec)
	must(t, os.Symlink(self, codec.Path(version.Target)))
	defer codec.Stop()
	t.Run("processes", testCodecProcesses)
	t.Run("failures", testCodecFailures)
	t.Run("HEIF", testDecodingHEIF)
	t.Run("WebP", testEncodingWebP)
	t.Run("limit", testCodecUnderALimit) // the limit stays
}

func webpOutput() raster.Output {
	return raster.Output{Image: metadata.Image{Width: 2, Height: 1, Channels: 1}, Format: "webp", Quality: 33, Scratch: scratch.InMemory}
}

// runCodec returns the output of a task.
func runCodec(t *testing.T, task ...string) (string, error) {
	file, err := scratch.New(scratch.InMemory)
	must(t, err)
	defer file.Close()
	err = codec.Run(file.Descriptor(), file, task[0], task[1:]...)
	output, _ := io.ReadAll(io.NewSectionReader(file.Descriptor(), 0, 1<<10))
	return string(output), err
}

func codecPid(t *testing.T) (pid int) {
	text, err := runCodec(t, "describe")
	must(t, err)
	_, err = fmt.Sscan(text, &pid)
	must(t, err)
	return pid
}

func testMissingCodec(t *testing.T) {
	path := codec.Path(version.Target)
	for name, create := range map[string]func() error{
		"nothing":        func() error { return nil },
		"a folder":       func() error { return os.Mkdir(path, 0o700) },
		"not executable": func() error { return os.WriteFile(path, nil, 0o600) },
	} {
		must(t, create())
		_, running := runCodec(t, "describe")
		beginning := raster.Named("webp").Writes.Joiner(webpOutput(), nil, raster.Destination{}).Begin()
		if !errors.Is(running, codec.ErrMissing) || !errors.Is(beginning, codec.ErrMissing) {
			t.Errorf("%s: %v, and for a WebP %v", name, running, beginning)
		}
		must(t, os.RemoveAll(path))
	}

	must(t, os.WriteFile(path, []byte("no program"), 0o700))
	if _, err := runCodec(t, "describe"); !errors.Is(err, syscall.ENOEXEC) {
		t.Errorf("a damaged program: %v", err)
	}
	must(t, os.Remove(path))
	if other := codec.Path("plan9-" + runtime.GOARCH); other != path+"-plan9-"+runtime.GOARCH {
		t.Errorf("the codec for another host is %s", other)
	}
}

func testCodecProcesses(t *testing.T) {
	const largest = 1<<63 - 1
	var cpu syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_CPU, &cpu))
	if cpu.Max < largest {
		testsample.Skip(t, "under a limit of processor time, no process is kept")
	}

	pid := codecPid(t)
	if text, err := runCodec(t, "describe"); text != fmt.Sprint(pid, " /cache/halorun/codec ") {
		t.Errorf("want the same process, its cache and no variable; got %q, %v", text, err)
	}
	if used := codec.RunningTime(); used != 2*codecTime || !codec.IsRunning(pid) || codec.IsRunning(os.Getpid()) {
		t.Errorf("two tasks took %v; does the process run? %v", used, codec.IsRunning(pid))
	}
	codec.Stop()
	if codec.IsRunning(pid) || codec.RunningTime() != 0 {
		t.Error("the process still counts after Stop")
	}
	t.Setenv("XDG_CACHE_HOME", "")
	t.Setenv("HOME", "relative") // the program runs the code that it finds there
	if text, err := runCodec(t, "describe"); err != nil || strings.Contains(text, "relative") {
		t.Errorf("without a home: %q, %v", text, err)
	}
}

func testCodecFailures(t *testing.T) {
	exit := func(status int, lines ...string) error {
		_, err := runCodec(t, append([]string{"exit", fmt.Sprint(status)}, lines...)...)
		return err
	}
	if err := exit(codec.StatusOther); !errors.Is(err, codec.ErrVersion) {
		t.Errorf("another version: %v", err)
	}
	if err := exit(codec.StatusFull, "reason"); !errors.As(err, new(*scratch.Error)) || !states(err, "reason") {
		t.Errorf("a full disk: %v", err)
	}
	if err := exit(codec.StatusRefused, "reason", "more"); !states(err, "reason") || states(err, "more") {
		t.Errorf("a refusal: %v", err)
	}
	if err := exit(codec.StatusRefused); !states(err, codec.Name) {
		t.Errorf("a refusal without a reason: %v", err)
	}
	if err := exit(0, "noise"); !states(err, codec.Name) {
		t.Errorf("an end without an answer: %v", err)
	}

	closed, err := scratch.New(scratch.InMemory)
	must(t, err)
	closed.Close()
	if codec.Run(closed.Descriptor(), closed, "describe") == nil {
		t.Error("a task that cannot be sent succeeds")
	}
}

func testCodecUnderALimit(t *testing.T) {
	const week = 7 * 24 * 3600
	if err := syscall.Setrlimit(syscall.RLIMIT_CPU, &syscall.Rlimit{Cur: week, Max: week}); err != nil {
		testsample.Skip(t, err.Error())
	}
	if codec.IsRunning(codecPid(t)) {
		t.Error("the process stays, so its images add up to the limit")
	}
}

func testDecodingHEIF(t *testing.T) {
	m := heifFixture(t, "alpha.avif")
	for alpha, channels := range map[string]int{raster.AlphaKeep: 4, samples.Drop: 3} {
		in, got, err := m.read(t, "in", asking(raster.Request{Alpha: alpha}))
		if err != nil || !bytes.Equal(got, counting(in.Width*in.Height*channels)) {
			t.Errorf("alpha=%s: %d bands, %v", alpha, in.Channels, err)
		}
	}

	decodeWith := func(content []byte, create scratch.Maker) (*decodedRows, error) {
		return decode(io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content))), []string{codec.Decode}, create)
	}
	for n := range 4 {
		if _, err := decodeWith(m.contents["in"], failingScratch(1+n/2, n%2 == 0)); !errors.As(err, new(*scratch.Error)) {
			t.Errorf("fault %d of the scratch files: %v", n, err)
		}
	}
	rows, err := decodeWith(m.contents["in"], nil)
	must(t, err)
	defer rows.Close()
	if rows.ReadRows([][]byte{make([]byte, 1<<20)}) == nil {
		t.Error("the codec has written too few samples, without an error")
	}
}

func testEncodingWebP(t *testing.T) {
	for want, edit := range map[string]func(*raster.Output){
		"33":                              func(*raster.Output) {},
		fmt.Sprint(raster.DefaultQuality): func(o *raster.Output) { o.Quality = raster.KeepQuality },
		codec.Lossless:                    func(o *raster.Output) { o.Compression = codec.Lossless },
	} {
		o := webpOutput()
		edit(&o)
		if got, err := written(t, o, []byte("ab")); !bytes.Contains(got, []byte("[encode 2 1 1 "+want+"] ab.")) {
			t.Errorf("quality %s: %q, %v", want, got, err)
		}
	}

	o, frames := webpOutput(), metadata.Animation{Delays: []int{10, 20}}
	var file bytes.Buffer
	must(t, animateWebP(o, frames, strings.NewReader("abcd"), &file))
	if first := bytes.Index(file.Bytes(), []byte("] ab.")); first < 0 || bytes.Index(file.Bytes(), []byte("] cd.")) < first {
		t.Errorf("two frames: %q", &file)
	}
	if err := animateWebP(o, frames, strings.NewReader("abno"), io.Discard); !states(err, "refused") {
		t.Errorf("the last frame is refused: %v", err)
	}
	_, cancelled := io.Pipe()
	cancelled.Close()
	if err := animateWebP(o, frames, strings.NewReader("abno"), cancelled); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("the job ends during the first frame: %v", err)
	}
	for n := range 3 {
		o.Scratch = failingScratch(1+n/2, n == 1)
		if err := animateWebP(o, frames, strings.NewReader("abcd"), io.Discard); !errors.As(err, new(*scratch.Error)) {
			t.Errorf("fault %d of the scratch files: %v", n, err)
		}
	}
}
