# CONTRIBUTING.md describes the targets. Those that install and pack Halorun are in
# packaging/targets.mk, and those that measure it in bench/targets.mk.

GO      ?= go

# Linters, tests and builds share the build cache only if their flags are the same.
TAGS  := urfave_cli_no_docs,nodynamic
FLAGS := -trimpath -tags=$(TAGS)
export GOFLAGS := $(strip $(filter-out $(FLAGS),$(shell $(GO) env GOFLAGS 2>/dev/null)) $(FLAGS))
export CGO_ENABLED := 0

RELEASE := $(shell sed -n 's/^const Release = "\(.*\)"$$/\1/p' internal/version/version.go)
COMMIT  := $(shell git describe --always --exclude '*' --abbrev=12 --dirty 2>/dev/null || echo unknown)
LDFLAGS := -s -w -X halorun/internal/version.commit=$(COMMIT)
# The last line of the ranks' program names its build (internal/version).
MARK    := halorun build $(RELEASE)+$(COMMIT)

BIN     ?= bin/halorun

.PHONY: build clean lint tools service-tools generated soak test test-program test-packages test-pixels \
	test-others test-nlp test-processors test-kernels test-vectors test-services test-kubernetes test-long

# A command that prints a checksum of the sources. It needs neither Go nor git, which root often lacks.
SOURCES := find Makefile go.mod go.sum cmd internal $(sort $(dir $(wildcard */*.go))) \
	\( -name testdata -o -name '[._]*' -o -name '*_test.go' -o -name '*.md' \) -prune -o -type f -exec cksum {} + | \
	LC_ALL=C sort -u | cksum
OBSTACLE = $(shell if ! command -v $(GO) >/dev/null; then echo '$(GO) is not in PATH'; \
	elif git rev-parse 2>&1 | grep -q safe.directory; then echo 'git does not trust this folder'; fi)

# halorun; halorun-rank, the small program of its ranks; halorun-codec, which decodes HEIC and AVIF.
build:
	$(if $(OBSTACLE),$(error cannot build a current $(BIN): $(OBSTACLE); run 'make build' with Go, as the owner of this folder))
	@mkdir -p $(dir $(BIN)) && rm -f $(BIN)$(SUFFIX).sources && $(SOURCES) > $(BIN)$(SUFFIX).building
	$(GO) build -ldflags '$(LDFLAGS)' -o $(BIN)$(SUFFIX) ./cmd/halorun
	$(GO) build -ldflags '$(LDFLAGS)' -o $(BIN)-rank$(SUFFIX) ./cmd/halorun-rank
	$(GO) build -ldflags '-s -w' -o $(BIN)-codec$(SUFFIX) ./cmd/halorun-codec
	tail -c 99 $(BIN)-rank$(SUFFIX) | grep -aqF '$(MARK)' || echo '$(MARK)' >> $(BIN)-rank$(SUFFIX)
	GO='$(GO)' packaging/notices > $(BIN)$(SUFFIX).notices
	@mv $(BIN)$(SUFFIX).building $(BIN)$(SUFFIX).sources

include packaging/targets.mk bench/targets.mk

clean:
	rm -rf bin

tools:
	@.ci/tools tests

service-tools:
	@.ci/tools services

# Go's tools take a quarter less time if they collect garbage less often. The tests must not inherit this.
ROOMY := env GOGC=400 GOMEMLIMIT=2GiB

lint:
	@unformatted=$$(gofmt -l $$(git ls-files '*.go')); if [ -n "$$unformatted" ]; then echo "gofmt -w is needed for: $$unformatted"; exit 1; fi
	$(ROOMY) $(GO) vet ./...
	$(GO) -C packaging vet ./...
	$(ROOMY) GOMEMLIMIT=6GiB $(GO) tool staticcheck ./...

# Go's cache has no linked programs. $(call TEST,FOLDER) keeps them in that folder of KEPT, and Go links them
# again only after a change. The last names of the packages in one folder must therefore differ.
# 'make lint' runs 'go vet'. Results are not cached, since each run tests other random samples.
KEPT    ?= bin/kept
TIMEOUT ?= 60m
KEEP     = -toolexec='$(ROOMY)' -ldflags='-s -w' -o '$(KEPT)/$(1)/'
TEST     = $(GO) test -vet=off -count=1 -timeout $(TIMEOUT) $(KEEP)
# Tests list here what this machine cannot run. With this variable, a missing tool fails a test.
export HALORUN_TEST_SKIPPED := $(CURDIR)/bin/skipped

# The race detector makes tests several times slower. It runs only for packages whose goroutines
# share memory, and for a sample of whole jobs. test-long uses it everywhere.
JOBS   := $(addprefix halorun/,ranks ranks/folder)
RACING := $(JOBS) $(addprefix halorun/,comm launcher launcher/agent launcher/client launcher/control launcher/testcluster \
	launcher/jobs launcher/member launcher/tasks launcher/observe launcher/observe/messages launcher/observe/monitor \
	launcher/observe/progress launcher/job/listing internal/storage/head ranks/checkpoint/journal ranks/checkpoint/ledger)
# Operations and codecs only compute. Tests of the other packages also wait for processes and sockets.
ALL     = $(shell $(GO) list ./...)
PIXELS  = $(filter halorun/kernels% halorun/internal/codec/% halorun/internal/raster%,$(ALL))
OTHERS  = $(filter-out halorun/cmd/halorun halorun/cmd/halorun-codec $(RACING) $(PIXELS),$(ALL))

# Root installs the tools while the linters run. Other users learn first which tools are missing.
# The tests of the program wait most, so test-pixels computes beside them. The other tests come AFTER
# them: all at once would overload the machine, and their deadlines would pass.
test:
	$(MAKE) --no-print-directory --jobs=$$(($$(id -u) == 0 ? 2 : 1)) tools lint
	$(if $(WITH_SERVICES),@.ci/tools services)
	@: > bin/skipped
	$(MAKE) --no-print-directory --jobs AFTER=test-program test-program test-packages $(if $(WITH_SERVICES),test-services)
	@echo "$$(sort -u bin/skipped | wc -l) tests were skipped for this machine or user."; sort -u bin/skipped | sed 's/^/    /'
	@echo "Not run: make $(if $(WITH_SERVICES),,test-services )test-processors test-kubernetes test-long soak."

test-program test-services: export HALORUN_TEST_PROGRAM = $(abspath $(BIN))
test-program: build
	$(call TEST,$@) ./cmd/halorun

test-packages: test-pixels test-others test-nlp

# These packages have hundreds of properties, so each draws fewer cases than rapid's 100.
# At an even lower priority, they would starve beside other programs.
test-pixels:
	RAPID_CHECKS=$${RAPID_CHECKS:-30} nice -n 5 $(call TEST,$@) $(PIXELS)

# One package more than there are processors runs, because many wait. Slow packages come first, so that no
# processor waits for them at the end. The tests of halorun-codec put that program into their folder, where
# other tests must not find it.
test-others: $(AFTER)
	CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(call TEST,test-racing) -race -short -p $$(($$(nproc) + 1)) $(RACING)
	$(call TEST,$@) -p $$(($$(nproc) + 1)) $(JOBS) $(OTHERS)
	$(call TEST,test-codec) ./cmd/halorun-codec

# The adapter is a module of its own. A workspace replaces the package that it adapts by a stand-in.
test-nlp: $(if $(AFTER),test-others)
	GOWORK="$(CURDIR)/ranks/find/nlp/testdata/standin.work" $(call TEST,$@) -vet=all ./ranks/find/nlp

# A sample of the tests of packages with assembly runs with each other instruction set, on an old processor
# and on arm64. Without AVX-512, the tests with the best instruction set already use AVX2.
VECTORS := $(addprefix ./kernels/,. dtype features formula orient) \
	$(addprefix ./kernels/internal/,bilateral canny convolve opacity perpixel rank relief resize) \
	$(addprefix ./internal/codec/,blosc hevc inflate jpeg jpeg2000/ebcot jpeg2000/wavelet png pyramid samples)
SAMPLES := $(addprefix sample-,neon nehalem purego go $(if $(shell grep -ls avx512_vbmi2 /proc/cpuinfo),avx2))
# With -short, rapid draws a fifth of the checks, rounded down: fewer than 5 would be none.
SHORT  ?= -short
CHECKS ?= 10
FEW    ?= 5
SAMPLE  = HALORUN_TEST_SAMPLE=$(@:sample-%=%) $(call TEST,$@) $(SHORT)
.PHONY: $(SAMPLES)

test-processors: tools $(SAMPLES) generated
	GOOS=linux GOARCH=arm64 $(GO) build $(call KEEP,cross) ./cmd/halorun

test-kernels: tools
	$(MAKE) --no-print-directory --jobs=2 --output-sync=line test-vectors $(SAMPLES)

test-vectors:
	$(call TEST,$@) $(VECTORS)

sample-avx2 sample-go:
	RAPID_CHECKS=$(CHECKS) HALORUN_KERNELS=$(@:sample-%=%) $(SAMPLE) $(VECTORS)
sample-purego:
	RAPID_CHECKS=$(CHECKS) $(SAMPLE) -tags purego $(VECTORS)
# With GLib before 2.76, a process that qemu forks can wait forever for a lock of GLib's slice
# allocator (https://gitlab.com/qemu-project/qemu/-/issues/285). Tests fork to run cjpeg and djpeg.
sample-nehalem sample-neon: export G_SLICE = always-malloc
sample-nehalem:
	RAPID_CHECKS=$(FEW) GOARCH=amd64 $(SAMPLE) -exec 'qemu-x86_64 -cpu Nehalem' $(VECTORS)
sample-neon:
	RAPID_CHECKS=$(FEW) HALORUN_KERNELS=neon GOARCH=arm64 $(SAMPLE) -exec qemu-aarch64 $(VECTORS)

generated:
	@GO='$(GO)' .ci/check-assembly '$(KEPT)/$@'

# The tests in files with the build tag services use real servers, and real engines, which need root.
# They mostly wait for those. The slowest package comes first.
SERVED = $$(grep -rlE --include='*_test.go' '^//go:build services' cmd internal launcher)
test-services: build $(AFTER)
	.ci/tools services $(call TEST,$@) -vet=all -parallel $$(($$(nproc) + 4)) -tags=$(TAGS),services \
		-run "^($$(sed -n 's/^func \(Test\w*\).*/\1/p' $(SERVED) | paste -sd '|'))$$" \
		./cmd/halorun ./launcher/observe/history ./internal/storage/cloud/...
	@test "$$(id -u)" = 0 || echo "The tests under Slurm and mpirun were skipped: only root can create their hosts."

# The manifests in real pods.
test-kubernetes: image
	HALORUN_TEST_IMAGE="$(ARCHIVE)" .ci/tools kubernetes $(call TEST,$@) -v -vet=all -tags=$(TAGS),kubernetes ./cmd/halorun/podtest

# Every case instead of samples, and the race detector everywhere.
test-long: export HALORUN_TEST_LONG = 1
test-long: export GORACE = atexit_sleep_ms=0
test-long: tools
	CGO_ENABLED=1 $(GO) test -race -timeout 0 ./...
	CGO_ENABLED=1 $(GO) test -race -timeout 0 ./kernels -rapid.checks=2000
	$(MAKE) test-kernels TIMEOUT=0 SHORT= CHECKS=2000 FEW=10

# Random faults on a cluster of namespaces, and outages of MinIO and Azurite; SEED repeats the order of the faults.
SECONDS ?= 600
soak: tools
	HALORUN_SOAK_SECONDS=$(SECONDS) HALORUN_TEST_SEED=$(SEED) .ci/tools stores \
		$(GO) test -count=1 -v -timeout 0 -parallel 4 -tags=$(TAGS),services -run TestSoak ./cmd/halorun
