// Package halorun_test checks which package imports which.
package halorun_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// rooms lists the rooms of docs/contributing/internals.md from top to bottom.
// A package belongs to the longest
// folder here that contains it.
var rooms = []string{
	"cmd", "cmd/internal/server", "bench",
	"job", "job/listing", "job/originals", "job/member", "job/history", "job/monitor",
	"launcher/spmd", "launcher/scheduler", "launcher/signals", "launcher/observe", "launcher",
	"ranks/find", "ranks/folder", "ranks", "ranks/sink", "ranks/checkpoint", "ranks/group", "ranks/meter", "ranks/plan",
	"internal/recipe/compute", "internal/recipe", "internal/raster/formats", "internal/raster",
	"internal/raster/mosaic", "internal/raster/python", "internal/raster/polygons", "internal/raster/view",
	"internal/raster/source", "internal/raster/chunkrows", "internal/raster/resample", "internal/worker", "internal/rankstats", "internal/storage",
	"kernels", "kernels/internal", "internal/codec", "internal/samples", "internal/codec/icc", "internal/metadata",
	"kernels/orient", "kernels/dtype", "kernels/simd",
	"comm", "hostfiles",
}

// helpers is the room of the small packages in internal, which every room may import.
const helpers = "internal"

// pixels lists the rooms that know samples or formats.
var pixels = []string{
	"ranks", "internal/recipe", "internal/raster", "internal/worker", "internal/codec", "internal/samples", "internal/metadata", "kernels",
}

// codecs lists the rooms that turn bytes into samples and descriptions.
var codecs = []string{"internal/codec", "internal/samples", "internal/codec/icc", "internal/metadata"}

// sources lists the rooms below the formats.
var sources = rooms[slices.Index(rooms, "internal/raster")+1 : slices.Index(rooms, "internal/worker")]

// rules says what the packages of some rooms must not import, although it lies below them.
var rules = []struct {
	rule   string
	rooms  []string
	barred []string // packages with their subfolders
	except []string
}{
	{"only commands measure", []string{"cmd/internal/server"}, []string{"bench"}, nil},
	{"a job serves no HTTP", []string{"job", "job/listing"}, []string{"net/http"}, nil},
	{"history and metrics know no pixels", []string{"job/history", "job/monitor"}, pixels, nil},
	{"only commands have credentials", rooms[3:], []string{"internal/storage/cloud"}, nil},
	{"plans are pure", []string{"ranks/plan"}, []string{"comm", "context", "golang.org/x/sync", "internal/storage", "io", "net", "os", "sync"}, nil},
	{"a picture is described without ranks", []string{"internal/recipe/compute", "internal/recipe", "internal/raster/formats", "internal/raster", "internal/worker"},
		[]string{"comm", "hostfiles"}, nil},
	{"sources know no ranks", sources, []string{"comm", "hostfiles"}, nil},
	{"views know no formats", []string{"internal/raster/view"}, []string{"internal/codec"}, []string{"internal/codec/icc"}},
	{"stores know neither pixels nor ranks", []string{"internal/storage"}, append(pixels, "comm", "hostfiles"), nil},
	{"operations and codecs know no network", append(codecs, "kernels", "kernels/internal", "kernels/orient"),
		[]string{"comm", "hostfiles", "net"}, []string{"net/url"}},
	{"overlay is the only use of codecs in operations", []string{"kernels", "kernels/internal"}, codecs,
		[]string{"internal/codec/alpha", "internal/codec/icc", "internal/codec/jpeg", "internal/codec/png"}},
	{"messages know no hostfiles", []string{"comm"}, []string{"hostfiles"}, nil},
}

// inside reports whether a package is one of the folders, or lies in one.
func inside(path string, folders ...string) bool {
	return slices.ContainsFunc(folders, func(f string) bool { return path == f || strings.HasPrefix(path, f+"/") })
}

func roomOf(path string) (room string) {
	for _, r := range append(rooms, helpers) {
		if inside(path, r) && len(r) > len(room) {
			room = r
		}
	}
	return room
}

// imports returns the imports of each package without those of its tests, and without the module's name.
func imports(t *testing.T) map[string][]string {
	t.Helper()
	out, err := exec.Command("go", "list", "-f", `{{if .GoFiles}}{{.ImportPath}} {{join .Imports " "}}{{end}}`, "./...").Output()
	if err != nil {
		t.Fatal(err)
	}
	all := make(map[string][]string)
	for line := range strings.Lines(string(out)) {
		paths := strings.Fields(line)
		for i := range paths {
			paths[i] = strings.TrimPrefix(paths[i], "halorun/")
		}
		all[paths[0]] = paths[1:]
	}
	return all
}

func TestRooms(t *testing.T) {
	all := imports(t)
	for path, imported := range all {
		room := roomOf(path)
		if room == "" && path != "halorun" {
			t.Errorf("%s is in no room; the top level is fixed", path)
		}
		for _, other := range imported {
			_, ours := all[other]
			if ours && !mayImport(room, roomOf(other)) {
				t.Errorf("%s imports %s: a room imports only rooms below it", path, other)
			}
			if roomOf(other) == room {
				continue
			}
			for _, r := range rules {
				if slices.Contains(r.rooms, room) && inside(other, r.barred...) && !inside(other, r.except...) {
					t.Errorf("%s imports %s: %s", path, other, r.rule)
				}
			}
		}
	}
}

// TestProcessesKnowNoPixels checks all packages of launcher, and all that they import in turn.
func TestProcessesKnowNoPixels(t *testing.T) {
	packages := slices.DeleteFunc(slices.Sorted(maps.Keys(imports(t))), func(path string) bool {
		return !inside(path, "launcher") || path == "launcher/spmd/filter" // an example of a user's program
	})
	var all []string
	for _, path := range packages {
		all = append(all, "./"+path)
	}
	linked := linked(t, all...)
	if !slices.Contains(linked, "halorun/launcher/spmd") {
		t.Fatalf("go list found %q", linked)
	}
	for _, path := range linked {
		if inside(strings.TrimPrefix(path, "halorun/"), append(pixels, "job")...) {
			t.Errorf("launcher depends on %s: processes know no pixels", path)
		}
	}
}

// TestRasterKnowsNoFormat checks that what differs between formats is declared in package formats.
func TestRasterKnowsNoFormat(t *testing.T) {
	general := []string{"internal/codec/icc", "internal/codec/pyramid"} // profiles and chunks
	for _, path := range imports(t)["internal/raster"] {
		if inside(path, "internal/codec") && !slices.Contains(general, path) {
			t.Errorf("internal/raster imports %s: let the format declare that ability", path)
		}
	}
	for _, path := range linked(t, "./internal/raster") {
		if inside(path, "halorun/internal/raster/formats") {
			t.Errorf("internal/raster depends on %s", path)
		}
	}
}

// mayImport reports whether a room lies above another one. Helpers may use the three API packages.
func mayImport(room, other string) bool {
	if room == helpers && inside(other, "comm", "kernels", "hostfiles") {
		return true
	}
	return other == helpers || room != helpers && slices.Index(rooms, room) <= slices.Index(rooms, other)
}

// portable lists the names of the packages unix and syscall that any package may use, besides errors
// and signals. They mean the same on Linux and macOS.
var portable = strings.Fields(`
	AT_FDCWD AT_SYMLINK_FOLLOW Access ByteSliceToString Close CloseOnExec CmsgSpace Conn Dup2 Errno Exit
	F_DUPFD_CLOEXEC F_GETFL FcntlInt Flock ForkLock Fstat Getpagesize Getpgid Getpgrp Getpid
	Getrlimit Getrusage Getsockname GetsockoptInt Getwd Getxattr ICANON IoctlGetInt IoctlGetWinsize Kill
	LOCK_EX LOCK_NB LOCK_SH LOCK_UN Linkat Lstat MAP_ANON MAP_ANONYMOUS MAP_NORESERVE MAP_PRIVATE
	MAP_SHARED MSG_NOSIGNAL Mmap Mprotect Munmap OPOST O_ACCMODE O_CLOEXEC O_CREAT O_DIRECTORY O_EXCL O_NOCTTY
	O_NOFOLLOW O_NONBLOCK O_RDONLY O_RDWR O_WRONLY Open Openat PROT_NONE PROT_READ PROT_WRITE
	ParseSocketControlMessage ParseUnixRights RLIMIT_AS RLIMIT_CORE RLIMIT_CPU RLIM_INFINITY
	RUSAGE_CHILDREN RUSAGE_SELF RawConn Read Recvmsg Rename Rlimit Rmdir Rusage SEEK_HOLE SHUT_RDWR
	SOL_SOCKET SO_TYPE S_IFCHR S_IFDIR S_IFIFO S_IFMT S_IFREG S_IFSOCK Seek Sendmsg SetNonblock Setrlimit Setsid Setxattr
	Shutdown Signal SignalName SockaddrUnix Stat Stat_t SysProcAttr TIOCGPGRP TIOCGWINSZ Termios
	Uname UnixRights Unlinkat Utimes Utsname VMIN VTIME W_OK WaitStatus Write X_OK`)

func TestOnlyPlatformKnowsTheSystem(t *testing.T) {
	forTests := []string{"cmd/tests", "launcher/testcluster", "launcher/observe/progress/terminaltest"}
	ofKernel := regexp.MustCompile(`[^\w]/(proc|sys)\b`)
	ofOneSystem := regexp.MustCompile(`_(linux|darwin|posix)[_.]`)
	errorOrSignal := regexp.MustCompile(`^(E|SIG)[A-Z0-9]+$`)

	all := imports(t)
	for _, other := range all["internal/platform"] {
		if _, ours := all[other]; ours {
			t.Errorf("internal/platform imports %s: it knows no other room", other)
		}
	}

	for path := range all {
		names, _ := filepath.Glob(path + "/*.go") // the pattern is valid
		for _, name := range names {
			if inside(path, append(forTests, "internal/platform")...) || strings.HasSuffix(name, "_test.go") {
				continue
			}
			if ofOneSystem.MatchString(name) {
				t.Errorf("%s belongs in internal/platform", name)
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
			if err != nil {
				t.Fatal(err)
			}

			for node := range ast.Preorder(file) {
				if text, ok := node.(*ast.BasicLit); ok && ofKernel.MatchString(text.Value) {
					t.Errorf("%s names %s: ask internal/platform", name, text.Value)
				}
				if use, ok := node.(*ast.SelectorExpr); ok {
					from, what := types.ExprString(use.X), use.Sel.Name
					if call := from + "." + what; call == "filepath.Abs" || call == "os.Getwd" {
						t.Errorf("%s uses %s: use platform.Abs, which reads .. after a link as the kernel does", name, call)
					}
					isCall := from == "unix" || from == "syscall" || (from == "os" && what == "Executable")
					if isCall && !slices.Contains(portable, what) && !errorOrSignal.MatchString(what) {
						t.Errorf("%s uses %s.%s: ask internal/platform, or list it as portable", name, from, what)
					}
				}
			}
		}
	}
}

// inRanks lists the third-party packages that the ranks' program may link. Each package lengthens the
// start of every process of a job, so databases, plots and command lines do not belong there.
var inRanks = []string{
	"github.com/cespare/xxhash/v2", "github.com/google/renameio/v2", "github.com/klauspost/compress", "github.com/klauspost/cpuid/v2", "github.com/pierrec/lz4/v4", "github.com/ulikunitz/xz", "github.com/zeebo/xxh3",
	"golang.org/x/image/colornames", "golang.org/x/image/vp8", "golang.org/x/image/vp8l", "golang.org/x/sync", "golang.org/x/sys", "gonum.org/v1/gonum",
	"github.com/xrash/smetrics", "golang.org/x/text/encoding", "golang.org/x/text/internal", "golang.org/x/text/runes",
	"golang.org/x/text/transform", "golang.org/x/text/unicode/norm",
}

// linked returns the packages of a pattern and all that they depend on, without the standard library.
func linked(t *testing.T, patterns ...string) []string {
	t.Helper()
	out, err := exec.Command("go", append([]string{"list", "-deps", "-f", "{{if not .Standard}}{{.ImportPath}}{{end}}"}, patterns...)...).Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(out))
}

// TestOnlyCodecHasWebAssembly checks that only halorun-codec links decoders that start slowly.
func TestOnlyCodecHasWebAssembly(t *testing.T) {
	for program, want := range map[string]bool{"./cmd/halorun": false, "./cmd/halorun-codec": true} {
		found := slices.ContainsFunc(linked(t, program), func(path string) bool {
			return strings.HasPrefix(path, "github.com/gen2brain/") || strings.HasPrefix(path, "github.com/tetratelabs/")
		})
		if found != want {
			t.Errorf("%s links WebAssembly: %t", program, found)
		}
	}
}

func TestRanksProgramIsLight(t *testing.T) {
	linked := linked(t, "./cmd/halorun-rank")
	if !slices.Contains(linked, "halorun/ranks") {
		t.Fatalf("go list found %q", linked)
	}
	for _, path := range linked {
		if !slices.ContainsFunc(append(inRanks, "halorun"), func(known string) bool { return path == known || strings.HasPrefix(path, known+"/") }) {
			t.Errorf("%s is linked by the ranks' program", path)
		}
	}
}

func TestOnlyLauncherHasParquet(t *testing.T) {
	for program, want := range map[string]bool{"./cmd/halorun": true, "./cmd/halorun-rank": false, "./cmd/halorun-codec": false} {
		if found := slices.Contains(linked(t, program), "github.com/parquet-go/parquet-go"); found != want {
			t.Errorf("%s links parquet-go: %t", program, found)
		}
	}
}
