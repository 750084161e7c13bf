// Package halorun_test checks which package imports which.
package halorun_test

import (
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// mayImport lists the packages of this module that each package may import. dtype and internal may
// be imported everywhere. Add a new package with as few imports as it needs.
var mayImport = map[string][]string{
	"halorun/cmd/halorun":               {"*"},
	"halorun/cmd/halorun-codec":         {"halorun/kernels/orient", "halorun/ranks/raster/codec"},
	"halorun/cmd/halorun-rank":          {"halorun/launcher/member"},
	"halorun/hostfiles":                 {},
	"halorun/launcher":                  {"halorun/hostfiles", "halorun/launcher/control", "halorun/launcher/agent", "halorun/launcher/process", "halorun/launcher/roster", "halorun/launcher/transport", "halorun/launcher/transport/ssh"},
	"halorun/launcher/agent":            {"halorun/comm", "halorun/launcher/control", "halorun/launcher/notice", "halorun/launcher/process"},
	"halorun/launcher/client":           {"halorun/launcher/control", "halorun/launcher/jobs", "halorun/launcher/process", "halorun/ranks/storage"},
	"halorun/launcher/process":          {},
	"halorun/launcher/roster":           {"halorun/hostfiles", "halorun/launcher/control"},
	"halorun/launcher/transport":        {"halorun/hostfiles", "halorun/launcher/control", "halorun/launcher/process"},
	"halorun/launcher/transport/ssh":    {"halorun/hostfiles", "halorun/launcher/process", "halorun/launcher/transport"},
	"halorun/launcher/notice":           {},
	"halorun/launcher/direct":           {"halorun/comm"},
	"halorun/launcher/engine":           {"halorun/hostfiles"},
	"halorun/launcher/tasks":            {"halorun/comm", "halorun/hostfiles", "halorun/launcher/control", "halorun/launcher/join", "halorun/launcher/transport"},
	"halorun/launcher/join":             {},
	"halorun/launcher/control":          {},
	"halorun/launcher/grow":             {"halorun/hostfiles", "halorun/launcher/roster"},
	"halorun/launcher/jobs":             {"halorun/ranks/storage", "halorun/ranks/storage/anywhere", "halorun/ranks/storage/mirror", "halorun/ranks/storage/remote"},
	"halorun/launcher/observe/messages": {"halorun/launcher/observe"},
	"halorun/launcher/observe/monitor":  {"halorun/launcher/sockets", "halorun/launcher/observe/progress", "halorun/launcher/observe", "halorun/launcher/roster"},
	"halorun/launcher/observe/progress": {"halorun/launcher/observe", "halorun/launcher/roster"},
	"halorun/launcher/observe":          {"halorun/launcher/roster"},
	"halorun/launcher/observe/history":  {"halorun/launcher/jobs", "halorun/launcher/observe/messages", "halorun/launcher/observe"},
	"halorun/launcher/job": {
		"halorun/ranks/storage/mirror", "halorun/ranks/worker",
		"halorun/ranks/storage/web", "halorun/ranks/storage/remote",
		"halorun/ranks/storage/anywhere", "halorun/comm", "halorun/hostfiles", "halorun/kernels", "halorun/launcher", "halorun/launcher/direct", "halorun/launcher/jobs", "halorun/launcher/member", "halorun/launcher/observe",
		"halorun/launcher/observe/messages", "halorun/ranks", "halorun/ranks/folder", "halorun/ranks/journal", "halorun/ranks/ledger", "halorun/ranks/objects", "halorun/ranks/links", "halorun/ranks/raster",
		"halorun/kernels/features", "halorun/kernels/stats", "halorun/ranks/find", "halorun/ranks/find/index", "halorun/ranks/storage", "halorun/ranks/storage/local",
		"halorun/launcher/control", "halorun/launcher/roster", "halorun/launcher/stack",
	},
	"halorun/launcher/stack":               {"halorun/kernels", "halorun/ranks", "halorun/ranks/raster", "halorun/ranks/storage"},
	"halorun/launcher/member":              {"halorun/bench/traffic", "halorun/ranks/raster/codec", "halorun/kernels", "halorun/ranks/worker", "halorun/ranks/storage", "halorun/ranks/storage/anywhere", "halorun/ranks/storage/remote", "halorun/ranks/storage/web", "halorun/comm", "halorun/launcher", "halorun/launcher/direct", "halorun/launcher/jobs", "halorun/ranks", "halorun/ranks/folder", "halorun/ranks/raster", "halorun/launcher/agent", "halorun/launcher/client", "halorun/launcher/control"},
	"halorun/launcher/serve":               {"halorun/kernels", "halorun/launcher/serve/examples", "halorun/launcher/serve/page", "halorun/launcher/serve/preview", "halorun/launcher/serve/store", "halorun/launcher/serve/tiles", "halorun/launcher/stack", "halorun/ranks", "halorun/ranks/find", "halorun/ranks/find/index", "halorun/ranks/folder", "halorun/ranks/raster", "halorun/ranks/storage/local"},
	"halorun/launcher/serve/page":          {"halorun/ranks/raster"},
	"halorun/launcher/serve/examples":      {"halorun/kernels"},
	"halorun/launcher/serve/preview":       {"halorun/kernels", "halorun/kernels/label", "halorun/ranks/raster", "halorun/ranks/raster/codec", "halorun/ranks/storage/local"},
	"halorun/launcher/serve/tiles":         {"halorun/kernels", "halorun/launcher/serve/preview", "halorun/ranks/raster", "halorun/ranks/storage"},
	"halorun/launcher/serve/pool":          {"halorun/launcher", "halorun/launcher/direct", "halorun/launcher/member", "halorun/launcher/serve", "halorun/ranks/folder", "halorun/launcher/control", "halorun/launcher/roster"},
	"halorun/launcher/serve/store":         {"halorun/ranks/journal"},
	"halorun/launcher/sockets":             {"halorun/launcher/jobs"},
	"halorun/launcher/hostwatch":           {"halorun/hostfiles", "halorun/launcher/roster"},
	"halorun/launcher/orders":              {"halorun/hostfiles", "halorun/launcher", "halorun/launcher/observe", "halorun/launcher/sockets", "halorun/launcher/roster"},
	"halorun/launcher/testcluster":         {},
	"halorun/cmd/halorun/cmdline":          {},
	"halorun/cmd/halorun/cmdline/jobfile":  {"halorun/cmd/halorun/cmdline", "halorun/kernels"},
	"halorun/comm":                         {},
	"halorun/comm/commtest":                {"halorun/comm"},
	"halorun/kernels":                      {"halorun/kernels/features", "halorun/kernels/formula", "halorun/kernels/label", "halorun/kernels/orient", "halorun/kernels/simd", "halorun/kernels/stats"},
	"halorun/kernels/label":                {},
	"halorun/kernels/stats":                {},
	"halorun/kernels/formula":              {"halorun/kernels/simd"},
	"halorun/kernels/simd/simdtest":        {},
	"halorun/kernels/orient":               {"halorun/kernels/simd"},
	"halorun/kernels/dtype":                {"halorun/kernels/simd"},
	"halorun/internal/portable":            {},
	"halorun/kernels/simd":                 {},
	"halorun/bench/traffic":                {"halorun/comm"},
	"halorun/bench":                        {"halorun/bench/traffic", "halorun/kernels", "halorun/ranks/raster", "halorun/ranks/storage/local"},
	"halorun/bench/plots":                  {},
	"halorun/bench/prices":                 {},
	"halorun/bench/scaling":                {"halorun/hostfiles", "halorun/launcher", "halorun/launcher/job", "halorun/launcher/jobs", "halorun/bench", "halorun/bench/plots", "halorun/bench/prices", "halorun/comm", "halorun/ranks", "halorun/ranks/raster", "halorun/launcher/roster"},
	"halorun/ranks":                        {"halorun/ranks/raster/codec", "halorun/ranks/objects", "halorun/ranks/grid", "halorun/ranks/worker", "halorun/ranks/storage/mirror", "halorun/ranks/upload", "halorun/ranks/storage/anywhere", "halorun/comm", "halorun/kernels", "halorun/kernels/features", "halorun/ranks/ledger", "halorun/ranks/links", "halorun/ranks/raster", "halorun/ranks/raster/bands", "halorun/ranks/raster/cascade", "halorun/ranks/storage", "halorun/ranks/storage/local", "halorun/ranks/storage/web"},
	"halorun/ranks/folder":                 {"halorun/ranks/worker", "halorun/ranks/storage/remote", "halorun/ranks/storage/web", "halorun/ranks/storage/anywhere", "halorun/comm", "halorun/kernels", "halorun/ranks", "halorun/ranks/journal", "halorun/ranks/ledger", "halorun/ranks/links", "halorun/ranks/raster", "halorun/ranks/raster/codec", "halorun/ranks/storage", "halorun/ranks/storage/local"},
	"halorun/kernels/features":             {"halorun/kernels/simd"},
	"halorun/ranks/find":                   {"halorun/kernels/features"},
	"halorun/ranks/find/index":             {"halorun/kernels/features", "halorun/ranks", "halorun/ranks/find", "halorun/ranks/folder", "halorun/ranks/raster", "halorun/ranks/storage", "halorun/ranks/storage/anywhere"},
	"halorun/ranks/find/index/indextest":   {"halorun/ranks", "halorun/kernels/features", "halorun/ranks/find/index", "halorun/ranks/folder", "halorun/ranks/raster", "halorun/ranks/storage/local"},
	"halorun/ranks/storage":                {},
	"halorun/ranks/storage/web":            {"halorun/ranks/storage"},
	"halorun/ranks/storage/web/webtest":    {"halorun/ranks/storage/web"},
	"halorun/ranks/storage/remote":         {"halorun/ranks/storage", "halorun/ranks/storage/web"},
	"halorun/ranks/storage/anywhere":       {"halorun/ranks/raster", "halorun/ranks/storage/web", "halorun/ranks/storage", "halorun/ranks/storage/local", "halorun/ranks/storage/remote"},
	"halorun/launcher/cloud":               {"halorun/launcher/cloud/azure", "halorun/launcher/cloud/s3", "halorun/ranks/storage", "halorun/ranks/storage/anywhere", "halorun/ranks/storage/remote", "halorun/ranks/storage/web"},
	"halorun/launcher/cloud/azure":         {"halorun/ranks/storage", "halorun/ranks/storage/remote", "halorun/ranks/storage/web"},
	"halorun/launcher/cloud/cloudtest":     {"halorun/ranks/storage/web/webtest"},
	"halorun/launcher/cloud/s3":            {"halorun/ranks/storage", "halorun/ranks/storage/remote", "halorun/ranks/storage/web"},
	"halorun/ranks/storage/mirror":         {"halorun/ranks/storage", "halorun/ranks/storage/remote", "halorun/ranks/storage/web"},
	"halorun/ranks/storage/local":          {"halorun/ranks/storage"},
	"halorun/ranks/storage/storagetest":    {"halorun/ranks/storage"},
	"halorun/ranks/links":                  {"halorun/ranks/raster", "halorun/ranks/storage", "halorun/ranks/storage/local"},
	"halorun/ranks/worker":                 {"halorun/kernels"},
	"halorun/ranks/grid":                   {"halorun/kernels", "halorun/ranks/worker"},
	"halorun/ranks/objects":                {"halorun/kernels"},
	"halorun/ranks/upload":                 {"halorun/ranks/storage"},
	"halorun/ranks/journal":                {},
	"halorun/ranks/find/labels":            {"halorun/ranks/storage"},
	"halorun/ranks/find/sheet":             {"halorun/ranks"},
	"halorun/ranks/ledger":                 {},
	"halorun/ranks/raster":                 {"halorun/ranks/raster/bands", "halorun/ranks/raster/cascade", "halorun/ranks/raster/codec", "halorun/ranks/storage", "halorun/kernels/orient", "halorun/kernels/stats"},
	"halorun/ranks/raster/cascade":         {},
	"halorun/internal/codec/pyramid":       {"halorun/kernels/simd"},
	"halorun/ranks/raster/bands":           {"halorun/ranks/storage"},
	"halorun/internal/codec/alpha":         {},
	"halorun/ranks/raster/codec":           {},
	"halorun/internal/codec/blosc":         {"halorun/kernels/simd"},
	"halorun/internal/codec/zstdblock":     {},
	"halorun/internal/codec/hevc":          {"halorun/kernels/simd"},
	"halorun/internal/codec/heif":          {},
	"halorun/internal/codec/libwebp":       {},
	"halorun/internal/wasm":                {},
	"halorun/internal/codec/gif":           {},
	"halorun/internal/codec/deepzoom":      {},
	"halorun/internal/codec/icc":           {},
	"halorun/internal/codec/inflate":       {"halorun/kernels/simd"},
	"halorun/internal/codec/jpeg":          {"halorun/kernels/simd"},
	"halorun/internal/codec/metadata":      {},
	"halorun/internal/codec/png":           {"halorun/kernels/simd"},
	"halorun/internal/codec/samples":       {},
	"halorun/internal/codec/tiff":          {"halorun/kernels/simd"},
	"halorun/internal/codec/npy":           {},
	"halorun/internal/codec/vrt":           {},
	"halorun/internal/codec/webp":          {},
	"halorun/internal/codec/zarr":          {},
	"halorun/internal/scratch":             {},
	"halorun/internal/scratch/scratchtest": {},
	"halorun":                              {},

	"halorun/launcher/observe/progress/terminaltest": {},
	"halorun/internal/accept":                        {},
	"halorun/internal/backlog":                       {},
	"halorun/internal/files":                         {},
	"halorun/internal/keytls":                        {},
	"halorun/internal/machine":                       {},
	"halorun/internal/option":                        {},
	"halorun/internal/plaintext":                     {},
	"halorun/internal/readable":                      {},
	"halorun/internal/colour":                        {},
	"halorun/internal/secret":                        {},
	"halorun/internal/spelling":                      {},
	"halorun/internal/version":                       {},
	"halorun/internal/testaz":                        {},
	"halorun/internal/testfacts":                     {},
	"halorun/internal/testscene":                     {},
	"halorun/internal/testsample":                    {},

	"halorun/ranks/storage/remote/remotetest": {"halorun/ranks/storage", "halorun/ranks/storage/remote", "halorun/ranks/storage/web", "halorun/ranks/storage/web/webtest"},
}

// forTests lists what only the tests of a package may import.
var forTests = map[string][]string{
	"halorun/ranks/links":              {"halorun/ranks/raster/bands", "halorun/ranks/storage/anywhere", "halorun/ranks/storage/remote", "halorun/ranks/storage/remote/remotetest", "halorun/ranks/storage/web/webtest"},
	"halorun/internal/codec/tiff":      {"halorun/kernels/simd/simdtest"},
	"halorun/ranks/storage":            {"halorun/ranks/storage/local", "halorun/ranks/storage/storagetest"},
	"halorun/internal/codec/metadata":  {"halorun/ranks/raster"},
	"halorun/cmd/halorun-codec":        {"halorun/ranks/raster", "halorun/ranks/storage/local"},
	"halorun/kernels":                  {"halorun/kernels/simd/simdtest"},
	"halorun/kernels/formula":          {"halorun/kernels/simd/simdtest"},
	"halorun/kernels/dtype":            {"halorun/kernels/simd/simdtest"},
	"halorun/ranks/raster":             {"halorun/comm", "halorun/comm/commtest", "halorun/ranks", "halorun/ranks/storage/local", "halorun/ranks/storage/storagetest"},
	"halorun/internal/codec/inflate":   {"halorun/kernels/simd/simdtest"},
	"halorun/internal/codec/blosc":     {"halorun/kernels/simd/simdtest"},
	"halorun/internal/codec/hevc":      {"halorun/kernels/simd/simdtest"},
	"halorun/internal/codec/jpeg":      {"halorun/kernels/simd/simdtest"},
	"halorun/internal/codec/png":       {"halorun/kernels/simd/simdtest"},
	"halorun/internal/codec/pyramid":   {"halorun/kernels/simd/simdtest"},
	"halorun/comm":                     {"halorun/comm/commtest"},
	"halorun/ranks":                    {"halorun/ranks/storage/remote", "halorun/ranks/storage/remote/remotetest", "halorun/ranks/storage/mirror", "halorun/comm/commtest"},
	"halorun/launcher":                 {"halorun/launcher/client"},
	"halorun/launcher/observe/history": {"halorun/launcher/roster"},

	"halorun/launcher/cloud/azure": {"halorun/launcher/cloud/cloudtest", "halorun/ranks/storage/remote/remotetest", "halorun/ranks/storage/storagetest", "halorun/ranks/storage/web/webtest"},
	"halorun/launcher/cloud/s3":    {"halorun/launcher/cloud/cloudtest", "halorun/ranks/storage/remote/remotetest", "halorun/ranks/storage/storagetest", "halorun/ranks/storage/web/webtest"},
	"halorun/launcher/serve":       {"halorun/comm", "halorun/ranks/find/index/indextest"},

	"halorun/launcher/job": {"halorun/ranks/storage/remote/remotetest"},
	"halorun/ranks/folder": {"halorun/ranks/storage/remote/remotetest", "halorun/ranks/storage/storagetest", "halorun/comm/commtest"},

	"halorun/launcher/serve/tiles": {"halorun/ranks/storage/local"},

	"halorun/launcher/jobs":          {"halorun/ranks/storage/remote/remotetest"},
	"halorun/ranks/storage/mirror":   {"halorun/ranks/storage/remote/remotetest"},
	"halorun/ranks/storage/anywhere": {"halorun/ranks/storage/remote/remotetest"},
	"halorun/ranks/storage/web":      {"halorun/ranks/storage/web/webtest"},
	"halorun/ranks/storage/remote":   {"halorun/ranks/storage/mirror", "halorun/ranks/storage/remote/remotetest", "halorun/ranks/storage/storagetest", "halorun/ranks/storage/web/webtest"},

	"halorun/ranks/find/index": {"halorun/ranks/find/index/indextest"},

	"halorun/launcher/observe": {"halorun/ranks", "halorun/ranks/folder"},

	"halorun/launcher/observe/monitor":  {"halorun/launcher/observe/progress/terminaltest", "halorun/hostfiles"},
	"halorun/launcher/observe/progress": {"halorun/launcher/observe/progress/terminaltest"},
}

func TestImports(t *testing.T) {
	out, err := exec.Command("go", "list", "-json=ImportPath,Imports,TestImports,XTestImports", "./...").Output()
	if err != nil {
		t.Fatal(err)
	}
	seen := 0
	for d := json.NewDecoder(strings.NewReader(string(out))); ; seen++ {
		var p struct {
			ImportPath                         string
			Imports, TestImports, XTestImports []string
		}
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		allowed, ok := mayImport[p.ImportPath]
		if !ok {
			t.Errorf("%s is not in the table of imports", p.ImportPath)
		}
		check := func(imports, allowed []string) {
			for _, i := range imports {
				ours := i == "halorun" || strings.HasPrefix(i, "halorun/") && !strings.HasPrefix(i, "halorun/internal/") && i != "halorun/kernels/dtype"
				if ours && i != p.ImportPath && !slices.Contains(allowed, i) && !slices.Contains(allowed, "*") {
					t.Errorf("%s may not import %s", p.ImportPath, i)
				}
			}
		}
		check(p.Imports, allowed)
		check(append(p.TestImports, p.XTestImports...), slices.Concat(allowed, forTests[p.ImportPath]))
	}
	if seen != len(mayImport) {
		t.Errorf("go list found %d packages, the table has %d", seen, len(mayImport))
	}
}

// inRanks lists the third-party packages that the ranks' program may link. Each package lengthens the
// start of every process of a job, so databases, plots and command lines do not belong there.
var inRanks = []string{
	"github.com/cespare/xxhash/v2", "github.com/google/renameio/v2", "github.com/klauspost/compress", "github.com/klauspost/cpuid/v2", "github.com/pierrec/lz4/v4", "github.com/ulikunitz/xz", "github.com/zeebo/xxh3",
	"golang.org/x/image/colornames", "golang.org/x/image/vp8", "golang.org/x/image/vp8l", "golang.org/x/sync", "golang.org/x/sys", "gonum.org/v1/gonum",
}

// linked returns the packages of a program that are not in the standard library.
func linked(t *testing.T, program string) []string {
	t.Helper()
	out, err := exec.Command("go", "list", "-deps", "-f", "{{if not .Standard}}{{.ImportPath}}{{end}}", program).Output()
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
