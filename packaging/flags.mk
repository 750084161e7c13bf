# How the programs are compiled and marked. The Makefile includes this file.

# These are exported, because builds, tests and linters share the cache only with the same flags.
TAGS := urfave_cli_no_docs,nodynamic
export CGO_ENABLED := 0
export GOFLAGS := $(shell $(GO) env GOFLAGS 2>/dev/null) -buildvcs=false -trimpath -tags=$(TAGS)

# The compiler is faster without debug information, which the linker would drop.
GOFLAGS += -gcflags=all=-dwarf=false
# Inlining takes time too. It is off in code that touches no pixels: command lines, databases,
# logins, plots, and what is never called.
NOT_INLINED := halorun/cmd/halorun halorun/job halorun/launcher/observe halorun/bench/scaling \
	modernc.org go.mongodb.org github.com/jackc github.com/Azure github.com/AzureAD golang.org/x/net go.yaml.in \
	gonum.org/v1/plot codeberg.org golang.org/x/image/draw google.golang.org/protobuf github.com/andybalholm/brotli \
	github.com/apache/arrow-go github.com/goccy/go-json github.com/google/flatbuffers \
	github.com/twpayne/go-geom github.com/tetratelabs/wazero/internal/engine/interpreter
GOFLAGS += $(foreach path,$(NOT_INLINED),'-gcflags=$(path)/...=-dwarf=false -l')
# The encoder of WebP compares costs as floats. Fused multiply-adds would give other bytes on arm64.
GOFLAGS += $(foreach path,math github.com/gen2brain/vpx/...,'-gcflags=$(path)=-dwarf=false -d=fmahash=qn')
# Each compiler collects less garbage and uses fewer threads, since Go runs one for each core.
GOFLAGS += '-toolexec=env GOGC=400 GOMAXPROCS=$(shell expr \( $$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN) + 3 \) / 4)'

RELEASE := $(shell sed -n 's/^const Release = "\(.*\)"$$/\1/p' internal/version/version.go)
COMMIT  := $(shell git describe --always --exclude '*' --abbrev=12 --dirty 2>/dev/null || echo unknown)
LDFLAGS := -s -w -X halorun/internal/version.commit=$(COMMIT)
# The last line of the ranks' program names its build (internal/version). On Darwin that would break
# the signature, so the build ID has this text.
MARK    := halorun build $(RELEASE)+$(COMMIT)

# Linux hosts cannot run the programs of a Mac, so it builds theirs, too. 'make install' may lack Go.
SYSTEM     := $(or $(GOOS),$(shell $(GO) env GOOS 2>/dev/null || uname -s | tr A-Z a-z))
ARCHS      ?= amd64 arm64
HOST_ARCHS := $(if $(filter darwin,$(SYSTEM)),$(ARCHS))
FOR_HOSTS  := $(foreach arch,$(HOST_ARCHS),rank-linux-$(arch) codec-linux-$(arch))

# BusyBox may lack cksum, and macOS md5sum.
CHECKSUM := $(shell command -v cksum || echo md5sum)
# A command that prints a checksum of the sources. It needs neither Go nor git, which root often lacks.
SOURCES := find Makefile go.mod go.sum cmd internal $(sort $(dir $(wildcard */*.go))) \
	\( -name testdata -o -name '[._]*' -o -name '*_test.go' -o -name '*.md' \) -prune -o -type f -exec $(CHECKSUM) {} + | \
	LC_ALL=C sort -u | $(CHECKSUM)
OBSTACLE = $(shell if ! command -v $(GO) >/dev/null; then echo "$(GO) is not in PATH; add it, or install Go, and run 'make build'"; \
	elif git rev-parse 2>&1 | grep -q safe.directory; then echo "git does not trust this folder; run 'make build' as its owner"; fi)
