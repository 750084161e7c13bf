# The targets that check Halorun with tools beyond Go. The Makefile includes this file.

CHECKS := lint test-programs test-packages test-race test-posix test-seeds test-arm64 test-processors check-darwin
.NOTPARALLEL:
.PHONY: check tools $(CHECKS) build-posix test-nlp test-vectors test-kernels test-kubernetes test-nfs explore soak \
	cover record-release

# Results are not cached, since Go does not see the tools that tests start. 'make lint' runs 'go vet'.
TIMEOUT ?= 60m
CHECK_FLAGS = -vet=off -count=1 -ldflags='-s -w' -timeout $(TIMEOUT)
CHECK = env HALORUN_TEST_MODE=check $(SEEDS) $(TEST) '' $(CHECK_FLAGS)
# Many tests wait for processes or servers, so run one more package than there are processors.
WAITING = -p $$(($$(nproc) + 1))

# The checks that only compute use the time in which the others wait. Their output follows at the end.
COMPUTING := lint check-darwin test-processors
check: tools build ## install tools, run all linters and tests, and print the time of each part
	@log=$$(mktemp); nice -n 19 $(MAKE) $(addprefix timed-,$(COMPUTING)) >$$log 2>&1 & \
		$(MAKE) $(addprefix timed-,$(filter-out $(COMPUTING),$(CHECKS))); status=$$?; \
		wait $$! || status=$$?; cat $$log; rm $$log; exit $$status

timed-%:
	@began=$$(date +%s); $(MAKE) --no-print-directory -o build -o tools $*; status=$$?; \
		echo "$* took $$(($$(date +%s) - began)) s"; exit $$status

tools: ## install the Debian packages that tests need; without root, name them
	@.ci/tools tests

lint: tools ## run gofmt, vet, staticcheck, and the linters of scripts
	@unformatted=$$(gofmt -l $$(git ls-files '*.go')); if [ -n "$$unformatted" ]; then echo "gofmt -w is needed for: $$unformatted"; exit 1; fi
	$(GO) vet -tags=$(TAGS),services,kubernetes ./...
	$(GO) -C packaging vet ./...
	GOGC=400 GOMEMLIMIT=6GiB $(GO) tool staticcheck -tags=$(TAGS),services,kubernetes ./...
	.ci/lint-scripts

# The race detector makes tests several times slower. It runs only for packages whose goroutines
# share memory, and for a sample of whole jobs. 'make explore' uses it everywhere.
RACING := $(addprefix halorun/,comm cmd/internal/server job job/listing job/member job/monitor launcher) \
	$(addprefix halorun/launcher/,agent client control jobs observe observe/messages observe/progress tasks testcluster) \
	$(addprefix halorun/,ranks ranks/folder ranks/checkpoint/journal ranks/checkpoint/ledger) \
	$(addprefix halorun/internal/,raster/chunkrows spill storage/head storage/remote worker)
ALL     = $(shell $(GO) list ./...)
PIXELS  = $(filter halorun/kernels% halorun/internal/codec/% halorun/internal/metadata% halorun/internal/samples halorun/internal/raster%,$(ALL))
OTHERS  = $(filter-out halorun/cmd/halorun halorun/cmd/tests/% $(PIXELS),$(ALL))

# Each of these folders runs enough tests at once to fill the machine.
FOLDERS ?= ./cmd/halorun $(filter-out %/arm64,$(filter halorun/cmd/tests/%,$(ALL)))
test-programs: tools build build-posix ## run the tests in cmd/halorun and cmd/tests, or in FOLDERS
	HALORUN_TEST_POSIX_PROGRAM='$(abspath $(POSIX_BIN))' .ci/tools services $(CHECK) -p 2 -tags=$(TAGS),services $(FOLDERS)

# Operations and codecs have hundreds of properties, so each draws fewer cases than rapid's 100.
test-packages: tools test-nlp ## test the packages outside cmd/halorun and cmd/tests
	RAPID_CHECKS=$${RAPID_CHECKS:-30} $(CHECK) $(PIXELS)
	.ci/tools services $(CHECK) $(WAITING) -tags=$(TAGS),services $(OTHERS)

test-race: tools build ## test the packages that share memory, under the race detector
	CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(CHECK) $(WAITING) -race -short $(RACING)

test-seeds: tools build ## repeat the failures in .ci/failed-seeds
	HALORUN_TEST_MODE=check HALORUN_TEST_PROGRAM='$(abspath $(BIN))' sh -ex .ci/failed-seeds

# The tag posix selects on Linux the way that macOS takes. cmd/tests/posix runs the laws with these programs.
POSIX_BIN = $(dir $(BIN))posix/halorun
build-posix: ## build bin/posix/halorun, which takes the POSIX way
	$(MAKE) build TAGS=$(TAGS),posix BIN='$(POSIX_BIN)'

test-posix: tools ## test the packages for files and processes in the POSIX way
	$(CHECK) $(WAITING) -short -tags=$(TAGS),posix ./launcher ./launcher/process \
		$(addprefix ./internal/,platform files scratch storage/local worker)

check-darwin: ## build and vet for macOS, tests included
	GOOS=darwin GOARCH=arm64 $(GO) build -ldflags='-s -w' -o /dev/null ./cmd/halorun
	GOOS=darwin GOARCH=arm64 $(GO) vet -tags=$(TAGS),services,kubernetes ./...

# The adapter is a module of its own. A workspace replaces the package that it adapts by a stand-in.
test-nlp:
	GOWORK="$(CURDIR)/ranks/find/nlp/testdata/standin.work" $(GO) test $(CHECK_FLAGS) -vet=all ./ranks/find/nlp

# A sample of the tests of packages with assembly runs with each other instruction set, on an old processor
# and on arm64. Without AVX-512, the tests with the best instruction set already use AVX2.
VECTORS  = ./kernels $(sort $(dir $(shell find . -path ./bin -prune -o -name '*.s' -print)))
SAMPLES := $(addprefix sample-,neon nehalem purego go $(if $(shell grep -ls avx512_vbmi2 /proc/cpuinfo),avx2))
# With -short, rapid draws a fifth of the checks, rounded down: fewer than 5 would be none.
SHORT ?= -short
MANY  ?= 10
FEW   ?= 5
SAMPLE = HALORUN_TEST_MODE=check $(SEEDS) HALORUN_TEST_SAMPLE=$(@:sample-%=%) $(GO) test $(CHECK_FLAGS) $(SHORT)
# AVX2 and AVX-512 are tested only on a processor that has them.
UNTESTED = $(GO) run ./internal/testutil/untested
.PHONY: $(SAMPLES)
$(SAMPLES): tools

test-processors: $(SAMPLES) ## test samples for other processors, and check the generated assembly
	GO='$(GO)' .ci/check-assembly
	HALORUN_TEST_MODE=check $(GO) -C kernels/_asm test $(CHECK_FLAGS) .
	@$(UNTESTED)

ARM64_BIN = $(dir $(BIN))arm64/halorun
test-arm64: tools build ## run whole jobs on an emulated arm64
	GOARCH=arm64 $(MAKE) build BIN='$(ARM64_BIN)'
	HALORUN_TEST_ARM64_PROGRAM='$(abspath $(ARM64_BIN))' $(CHECK) ./cmd/tests/arm64

test-kernels: test-vectors $(SAMPLES) ## test operations and codecs with every instruction set
	@$(UNTESTED)
test-vectors: tools
	$(CHECK) $(VECTORS)

sample-avx2 sample-go:
	RAPID_CHECKS=$(MANY) HALORUN_KERNELS=$(@:sample-%=%) $(SAMPLE) $(VECTORS)
sample-purego:
	RAPID_CHECKS=$(MANY) $(SAMPLE) -tags purego $(VECTORS)
# With GLib before 2.76, a process that qemu forks can wait forever for a lock of GLib's slice
# allocator (https://gitlab.com/qemu-project/qemu/-/issues/285). Tests fork to run cjpeg and djpeg.
sample-nehalem sample-neon test-arm64: export G_SLICE = always-malloc
sample-nehalem:
	RAPID_CHECKS=$(FEW) GOARCH=amd64 $(SAMPLE) -exec 'qemu-x86_64 -cpu Nehalem' $(VECTORS)
sample-neon:
	RAPID_CHECKS=$(FEW) HALORUN_KERNELS=neon GOARCH=arm64 $(SAMPLE) -exec qemu-aarch64 $(VECTORS)

# 'make check' leaves out the targets below.

MINUTES ?= 60
explore: build ## spend some MINUTES on fuzzing, new seeds and the race detector; ONLY chooses tests
	@HALORUN_TEST_PROGRAM='$(abspath $(BIN))' .ci/tools services $(GO) run ./internal/testutil/explore -minutes '$(MINUTES)' -only '$(subst ','\'',$(value ONLY))'

# Processes on other hosts and programs of other builds cannot write their counts, so their tests are left out.
COVER    := bin/cover
COUNTING := -cover -coverpkg=halorun/...
COVERED  ?= $(filter-out $(addprefix halorun/cmd/tests/,arm64 cluster engines packages posix),$(ALL))
cover: tools ## report the coverage by group of packages, of all tests or those in COVERED
	rm -rf $(COVER) && mkdir -p $(COVER) && touch $(COVER)/python.txt
	$(MAKE) build BIN=$(COVER)/halorun BUILD_FLAGS='$(COUNTING)'
	-HALORUN_TEST_PROGRAM='$(abspath $(COVER))/halorun' PYTHONPATH='$(abspath .ci/cover)' $(SEEDS) RAPID_CHECKS=30 \
		.ci/tools services $(GO) run ./internal/testutil/testrun '' $(CHECK_FLAGS) $(COUNTING) -tags=$(TAGS),services \
		-exec 'env "GOCOVERDIR=$(abspath $(COVER))"' $(COVERED) -args -test.gocoverdir='$(abspath $(COVER))'
	$(GO) tool covdata textfmt -i $(COVER) -o $(COVER)/go.txt
	@find $(COVER) -name 'cov*.*' -delete
	@python3 -S -B .ci/cover/report.py $(COVER)

REV ?= HEAD
record-release: tools build ## record what the commit REV promises and stores, in cmd/tests/releases
	$(call build-commit,$(REV))
	.ci/tools stores $(CHECK) ./cmd/tests/releases -run TestRecord -record '$(abspath $(OTHER))'
	.ci/tools stores $(CHECK) ./cmd/tests/releases

test-kubernetes: image ## apply the manifests with real pods, as root
	HALORUN_TEST_IMAGE="$(ARCHIVE)" .ci/tools kubernetes $(CHECK) -tags=$(TAGS),kubernetes ./cmd/tests/kubernetes

test-nfs: build ## run cases and 100 random JOBS on real NFS clients, in an emulator; SEED repeats them
	.ci/tools nfs cmd/tests/nfs/boot $(BIN) cases drawn

SECONDS ?= 600
soak: tools build ## cause random faults on a cluster for some SECONDS, as root; SEED repeats them
	HALORUN_SOAK_SECONDS=$(SECONDS) HALORUN_TEST_SEED=$(SEED) HALORUN_TEST_MODE=check HALORUN_TEST_PROGRAM='$(abspath $(BIN))' .ci/tools stores \
		$(GO) test $(CHECK_FLAGS) -v -timeout 0 -tags=$(TAGS),services -run TestSoak ./cmd/tests/cluster ./cmd/tests/stores
