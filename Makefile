# make build | install PREFIX=… DESTDIR=… | dist | packages | wheel | image | lint
#      test | test-program | test-packages | test-kernels | test-nlp | test-services | test-long | soak SECONDS=…
#      test-kubernetes | benchmarks SECTIONS=… | bench | bench-peers | bench-pyramids | bench-stores | bench-functions | bench-kernels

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

# What the tests need, as PROGRAM:PACKAGE of Debian: gcc for the race detector; netpbm, libjpeg-turbo,
# libtiff, GDAL, libvips, tifffile and OpenSlide to read what Halorun writes; iproute2, nftables,
# openssh and util-linux for a cluster of this machine's namespaces; qemu for other processors;
# PostgreSQL for the history of jobs; shells for completions; curl and Python for the examples in
# docs/serve.md; NumPy, SciPy and scikit-image for functions; Chromium and npm for the web page.
NEEDS := gcc:gcc gcc:libc6-dev pngtopnm:netpbm gdal_translate:gdal-bin ip:iproute2 cjpeg:libjpeg-turbo-progs \
	djpeg:libjpeg-turbo-progs tiffcp:libtiff-tools vips:libvips-tools nft:nftables ssh:openssh-client \
	ssh-keygen:openssh-client sshd:openssh-server initdb:postgresql qemu-aarch64:qemu-user qemu-x86_64:qemu-user \
	nsenter:util-linux unshare:util-linux zstd:zstd fish:fish mandoc:mandoc zsh:zsh curl:curl python3:python3 \
	chromium-headless-shell:chromium-headless-shell npm:npm tifffile:python3-tifffile opj_compress:libopenjp2-tools \
	$(foreach m,cloudpickle openslide numpy scipy skimage,/usr/lib/python3/dist-packages/$(m)/__init__.py:python3-$(m))

# axe-core checks that people with disabilities can use the web page.
AXE := 4.14.1
# OpenSeadragon opens a Deep Zoom in 'make test-services'.
OPENSEADRAGON := 6.1.1
# Azurite and MinIO stand in for Azure Blob and S3 there.
AZURITE := 3.35.0
MINIO   := 2025.01.20.14.49.07
# A Jupyter kernel runs the Python package there.
IPYKERNEL := 7.4.0
JUPYTER   := python=3.13 ipykernel=$(IPYKERNEL) jupyter_client=8.10.0 cloudpickle=3.1.2 numpy pip
# $(call NPM,PACKAGE@VERSION,FILE,NAME) saves a file of a package as bin/NAME.
NPM = test -e bin/$(3) || { mkdir -p bin && cd bin && file=$$(npm pack --silent $(1)) && \
	tar -xzf $$file --to-stdout package/$(2) > $(3).part && mv $(3).part $(3) && rm $$file; }
# $(call CONDA,FOLDER,FILE,PACKAGES) installs packages of conda-forge into FOLDER, unless it has FILE.
CONDA = ls "$(1)"/$(2) >/dev/null 2>&1 || { command -v micromamba >/dev/null || \
	{ echo "install micromamba (https://mamba.readthedocs.io), which fetches $(3)"; exit 1; }; \
	micromamba create --yes --quiet --prefix "$(1)" --override-channels --channel conda-forge $(3); }

.PHONY: build install uninstall dist packages wheel image test-kubernetes lint generated tools cross clean \
	test test-program test-packages test-kernels test-nlp test-services test-long soak bench bench-peers bench-pyramids bench-stores bench-kernels \
	bench-functions benchmarks benchmark-tools service-tools store-tools test-in-turn test-pixels test-racing test-others test-codec test-vectors

# A command that prints a checksum of the sources. It needs neither Go nor git, which root often lacks.
SOURCES := find Makefile go.mod go.sum cmd internal $(sort $(dir $(wildcard */*.go))) \
	\( -name testdata -o -name '[._]*' -o -name '*_test.go' -o -name '*.md' \) -prune -o -type f -exec cksum {} + | \
	LC_ALL=C sort -u | cksum
CURRENT  = $(shell test -e $(BIN)$(SUFFIX).notices -a -x $(BIN)-rank$(SUFFIX) -a -x $(BIN)-codec$(SUFFIX) && $(abspath $(BIN)) man >/dev/null 2>&1 && \
	test "$$($(SOURCES))" = "$$(cat $(BIN)$(SUFFIX).sources 2>/dev/null)" && echo yes)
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

# The programs, their licences and man page, the completions of three shells, and the scripts for Azure.
# A current build is installed as it is.
PREFIX  ?= /usr/local
DESTDIR ?=
TO      := $(DESTDIR)$(PREFIX)
ifneq ($(filter install,$(MAKECMDGOALS)),)
install: $(if $(CURRENT),$(if $(filter build clean,$(MAKECMDGOALS)),build),build)
endif
install:
	install -D -m 755 $(BIN)$(SUFFIX) "$(TO)"/bin/halorun
	install -m 755 $(BIN)-rank$(SUFFIX) "$(TO)"/bin/halorun-rank
	install -m 755 $(BIN)-codec$(SUFFIX) "$(TO)"/bin/halorun-codec
	install -D -m 644 LICENSE "$(TO)"/share/doc/halorun/copyright
	install -m 644 $(BIN)$(SUFFIX).notices "$(TO)"/share/doc/halorun/THIRD-PARTY-NOTICES
	install -D -m 755 -t "$(TO)"/share/halorun/azure packaging/azure/*
	install -d "$(TO)"/share/man/man1 "$(TO)"/share/bash-completion/completions \
		"$(TO)"/share/zsh/site-functions "$(TO)"/share/fish/vendor_completions.d
	$(abspath $(BIN)) man > "$(TO)"/share/man/man1/halorun.1
	$(abspath $(BIN)) completion bash > "$(TO)"/share/bash-completion/completions/halorun
	$(abspath $(BIN)) completion zsh > "$(TO)"/share/zsh/site-functions/_halorun
	$(abspath $(BIN)) completion fish > "$(TO)"/share/fish/vendor_completions.d/halorun.fish

uninstall:
	cd "$(TO)" && rm -f bin/halorun bin/halorun-rank bin/halorun-codec share/man/man1/halorun.1 \
		share/bash-completion/completions/halorun share/zsh/site-functions/_halorun \
		share/fish/vendor_completions.d/halorun.fish share/doc/halorun/copyright share/doc/halorun/THIRD-PARTY-NOTICES \
		$(patsubst packaging/%,share/halorun/%,$(wildcard packaging/azure/*))

# Programs for all architectures, in one folder, so that a job can send each host its own.
ARCHS ?= amd64 arm64
dist: build
	for arch in $(ARCHS); do \
		$(MAKE) build GOOS=linux GOARCH=$$arch BIN=bin/halorun SUFFIX=-linux-$$arch || exit 1; \
	done

# What 'make install' installs and a systemd unit, as packages in the folder PACKAGES.
PACKAGES    ?= bin
FORMATS     ?= deb rpm
COMPRESSION ?= gzip
MAINTAINER  ?= Halorun maintainers
REVISION    ?= $(shell git rev-list --count HEAD 2>/dev/null || echo 1)
packages: build
	set -e; umask 022; mkdir -p "$(PACKAGES)"; roots=$$(mktemp -d); trap 'rm -r "$$roots"' EXIT; \
	for arch in $(ARCHS); do \
		root=$$roots/$$arch; suffix=; \
		if [ $$arch != $$($(GO) env GOHOSTARCH) ]; then \
			suffix=-linux-$$arch; $(MAKE) build GOARCH=$$arch SUFFIX=$$suffix; \
		fi; \
		$(MAKE) -o build install DESTDIR="$$root" PREFIX=/usr SUFFIX=$$suffix; \
		gzip -9n "$$root"/usr/share/man/man1/halorun.1; \
		install -D -m 644 packaging/halorun.service "$$root"/usr/lib/systemd/system/halorun.service; \
		for format in $(FORMATS); do \
			$(GO) -C packaging run . -format $$format -arch $$arch -version $(RELEASE) -revision $(REVISION) \
				-maintainer "$(MAINTAINER)" -compression $(COMPRESSION) -root "$$root" -out "$$(realpath "$(PACKAGES)")"; \
		done; \
	done

# The Python package with the programs, as a wheel for each of ARCHS in the folder PACKAGES.
wheel: build
	set -e; mkdir -p "$(PACKAGES)"; \
	for arch in $(ARCHS); do \
		suffix=; \
		if [ $$arch != $$($(GO) env GOHOSTARCH) ]; then \
			suffix=-linux-$$arch; $(MAKE) build GOARCH=$$arch SUFFIX=$$suffix; \
		fi; \
		$(GO) -C packaging run ./wheel -arch $$arch -version $(RELEASE) -source "$(CURDIR)" \
			-program "$(abspath $(BIN))" -suffix "$$suffix" -out "$$(realpath "$(PACKAGES)")"; \
	done

# The programs and their licences as a container image for GOARCH, in an OCI archive.
IMAGE   ?= localhost/halorun:latest
ARCHIVE ?= bin/halorun-image-$(shell GOARCH=$(GOARCH) $(GO) env GOARCH).tar
image:
	set -e; work=$$(mktemp -d); trap 'rm -r "$$work"' EXIT; root=$$work/root; arch=$$($(GO) env GOARCH); \
	$(MAKE) build GOOS=linux BIN="$$work"/halorun SUFFIX=; \
	install -D -t "$$root"/usr/bin "$$work"/halorun "$$work"/halorun-rank "$$work"/halorun-codec; \
	install -D -m 644 LICENSE "$$root"/usr/share/doc/halorun/copyright; \
	install -m 644 "$$work"/halorun.notices "$$root"/usr/share/doc/halorun/THIRD-PARTY-NOTICES; \
	install -d -m 1777 "$$root"/tmp "$$root"/data; mkdir -p "$$(dirname "$(ARCHIVE)")"; \
	GOOS= GOARCH= $(GO) -C packaging run ./image -arch $$arch -name "$(IMAGE)" -root "$$root" -out "$$(realpath "$(ARCHIVE)")" /usr/bin/halorun

# 'make lint' runs 'go vet'. Results are not cached, since each run tests other random samples.
TIMEOUT  ?= 60m
# Go's cache has no linked programs. Each target keeps its own in a folder of KEPT, and Go links them again only
# after a change. The last names of a target's packages must therefore differ.
KEPT     ?= bin/kept
# Go's tools take a quarter less time if they collect garbage less often. The tests must not inherit this.
ROOMY    := env GOGC=400 GOMEMLIMIT=2GiB
KEEP      = -toolexec='$(ROOMY)' -ldflags='-s -w' -o '$(KEPT)/$@/'
TEST      = $(GO) test -vet=off -count=1 -timeout $(TIMEOUT) $(KEEP)
# The race detector makes tests several times slower. It runs only for packages whose goroutines
# share memory, and for a sample of whole jobs. test-long uses it everywhere.
RACING   := $(addprefix halorun/,comm launcher launcher/agent launcher/client launcher/control launcher/testcluster launcher/jobs \
	launcher/member launcher/tasks launcher/observe launcher/observe/messages launcher/observe/monitor \
	launcher/observe/progress internal/storage/head ranks ranks/folder ranks/checkpoint/journal ranks/checkpoint/ledger)
RACE      = CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(TEST) -race -short
# Whole jobs also run without the detector. The tests in BULKY run only there: they vary sizes and formats, and
# smaller tests start the same goroutines.
JOBS     := $(addprefix halorun/,ranks ranks/folder)
BULKY    := AnyChain|RemoteBytes|EqualSciPy|Formats|Outline|OwnUsage|PassesOnCompressed|QuarterTurns|RealUnit|SameBytes
VECTORS  := $(addprefix halorun/,kernels kernels/dtype kernels/features kernels/formula kernels/orient internal/codec/hevc internal/codec/inflate internal/codec/jpeg internal/codec/jpeg2000/ebcot internal/codec/jpeg2000/wavelet internal/codec/png internal/codec/pyramid internal/codec/samples)
ALL       = $(shell $(GO) list ./...)
# Operations and codecs only compute. Tests of the other packages also wait for processes and sockets.
PIXELS    = $(filter halorun/kernels% halorun/internal/codec/% halorun/internal/raster%,$(filter-out $(RACING),$(ALL)))
OTHERS    = $(filter-out halorun/cmd/halorun halorun/cmd/halorun-codec $(RACING) $(PIXELS),$(ALL))
# Without AVX-512, the tests with the best instruction set already use AVX2.
SAMPLES  := $(addprefix sample-,neon nehalem purego go $(if $(shell grep -ls avx512_vbmi2 /proc/cpuinfo),avx2))
.PHONY: $(SAMPLES)

# Tests that only compute run at a low priority while the other tests wait for processes and sockets.
# At an even lower one, they would starve beside other programs.
COMMA := ,
test: export NICE = nice -n 5
test: export HALORUN_TEST_SKIPPED = $(CURDIR)/bin/skipped
test: tools lint
	@: > bin/skipped
	$(MAKE) --no-print-directory --jobs=3 --output-sync=line test-in-turn test-pixels $(SAMPLES) generated cross
	@echo "$$(sort -u bin/skipped | wc -l) tests were skipped for this machine or user."; sort -u bin/skipped | sed 's/^/    /'
	@echo "Not run: $(if $(WITH_SERVICES),,make test-services (real servers)$(COMMA) )make test-kubernetes (real pods), make test-long (every case), make soak."

# Together, these would overload the machine, and their deadlines would pass. The tests of the program wait
# most, so they come first, while there is something else to compute. WITH_SERVICES=1 adds test-services. Its
# tests mostly wait for servers, so one other target runs beside it.
OWN_JOBS = MAKEFLAGS='$(filter-out -j% --jobserver% -O%,$(MAKEFLAGS))'
BESIDE  := --jobs=2 --output-sync=line --assume-old=build --assume-old=service-tools test-services
test-in-turn:
	$(OWN_JOBS) $(MAKE) test-program $(if $(WITH_SERVICES),service-tools)
	$(OWN_JOBS) $(MAKE) $(if $(WITH_SERVICES),$(BESIDE)) test-racing test-others test-codec test-nlp

# Tests against real servers, which micromamba and npm install into folders that begin with SERVICES,
# and under real engines, which need root. Debian starts the DAEMONS that it installs. The tests
# start their own, so the target stops and disables those that were not installed before.
SERVICES ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/halorun/services
# The slowest package comes first.
SERVED   := -tags=$(TAGS),services ./cmd/halorun ./launcher/observe/history ./internal/storage/cloud/...
DAEMONS  := slurmctld:slurmctld slurmd:slurmd munged:munge
ENGINES  := $(DAEMONS) srun:slurm-client mpirun.openmpi:openmpi-bin mpirun.mpich:mpich strace:strace
test-services: service-tools build
	PATH="$(STORE_PATH):$$PATH:$(SERVICES)/bin" \
		HALORUN_TEST_JUPYTER_PYTHON="$(SERVICES)-jupyter-$(IPYKERNEL)/bin/python" \
		HALORUN_TEST_PYTHON="$(SERVICES)-zarr/bin/python" HALORUN_TEST_READERS_PYTHON="$(SERVICES)-readers/bin/python" $(TEST) -vet=all -parallel $$(($$(nproc) + 4)) -run '^TestService' $(SERVED)
	@test "$$(id -u)" = 0 || echo "The tests under Slurm and mpirun were skipped: only root can create their hosts."

service-tools: store-tools
	@test "$$(id -u)" = 0 || exit 0; PATH="$$PATH:/usr/sbin:/sbin"; new=; \
	for d in $(DAEMONS); do command -v $${d%%:*} >/dev/null || new="$$new $${d#*:}"; done; \
	$(MAKE) --no-print-directory tools NEEDS='$(NEEDS) $(ENGINES)' || exit 1; \
	for d in $$new; do invoke-rc.d $$d stop; update-rc.d $$d disable; done; true
	@$(call NPM,openseadragon@$(OPENSEADRAGON),build/openseadragon/openseadragon.min.js,openseadragon-$(OPENSEADRAGON).js)
	@$(call CONDA,$(SERVICES)-jupyter-$(IPYKERNEL),conda-meta/ipykernel-*,$(JUPYTER))
	@test -x "$(SERVICES)/bin/mongod" || { command -v micromamba >/dev/null || \
		{ echo "install micromamba (https://mamba.readthedocs.io), or set SERVICES to a folder with bin/mongod"; exit 1; }; \
		micromamba create --yes --quiet --prefix "$(SERVICES)" --override-channels --channel conda-forge mongodb; }

STORE_PATH := $(SERVICES)-minio-$(MINIO)/bin:$(SERVICES)-azurite-$(AZURITE)/node_modules/.bin
store-tools:
	@$(call CONDA,$(SERVICES)-zarr,conda-meta/libparquet-*,'zarr>=3' 'ome-zarr>=0.12' tensorstore tifffile pyarrow)
	@$(call CONDA,$(SERVICES)-readers,conda-meta/openslide-python-*,h5py openslide-python 'openslide>=4' pydicom rasterio libgdal-netcdf)
	@$(call CONDA,$(SERVICES)-minio-$(MINIO),bin/minio,minio-server=$(MINIO))
	@test -x "$(SERVICES)-azurite-$(AZURITE)/node_modules/.bin/azurite-blob" || \
		npm install --loglevel=error --ignore-scripts --no-audit --no-fund --prefix "$(SERVICES)-azurite-$(AZURITE)" azurite@$(AZURITE)

# The tests of the program often wait for real processes, so more of them run than there are processors.
test-program test-services: export HALORUN_TEST_PROGRAM = $(abspath $(BIN))
test-program: build
	$(TEST) -parallel $$(($$(nproc) + 2)) ./cmd/halorun

test-packages: test-pixels test-racing test-others test-codec test-nlp

# These packages have hundreds of properties, so each draws fewer cases than rapid's 100.
test-pixels:
	RAPID_CHECKS=$${RAPID_CHECKS:-30} $(NICE) $(TEST) $(PIXELS)

# One package more than there are processors runs, because many wait. Slow packages come first, so that no
# processor waits for them at the end.
test-racing:
	$(RACE) -p $$(($$(nproc) + 1)) $(filter-out $(JOBS),$(RACING))
	$(RACE) -skip '$(BULKY)' $(JOBS)
test-others:
	$(TEST) -p $$(($$(nproc) + 1)) $(JOBS) $(OTHERS)

# These tests put a halorun-codec into their folder, where other tests must not find it.
test-codec:
	$(TEST) ./cmd/halorun-codec

# The adapter is a module of its own. A workspace replaces the package that it adapts by a stand-in.
test-nlp:
	GOWORK="$(CURDIR)/ranks/find/nlp/testdata/standin.work" $(TEST) -vet=all ./ranks/find/nlp

# The operations and the codecs: all tests with this machine's best instruction set; a sample with
# each other set, on an old processor and on arm64. The sample has only tests that depend on the
# instruction set.
# With -short, rapid draws a fifth of the checks, rounded down: fewer than 5 would be none.
SHORT  ?= -short
CHECKS ?= 10
FEW    ?= 5
ALIKE  := ^TestAlpha$$|Bombs|Bounded|Cost|Cut|Definitions|Fineness|Flipped|Hysteresis$$|InPieces|Memory|Netpbm|Pages|Parse|Reduced|Size|StreamUse|Text
# These tests run every path of the processor, or at least the portable one, so a sample of it would repeat them.
EVERY  ?= |DeepRows|FloatRow|GaussLarge|LongRows|OrderBits|RowTable
BOTH   ?= $(EVERY)|FilterRoundTrip
SAMPLE  = $(NICE) $(TEST) $(SHORT) $(VECTORS)
test-kernels: tools
	$(MAKE) --no-print-directory --jobs=2 --output-sync=line test-vectors $(SAMPLES)
test-vectors:
	$(TEST) $(VECTORS)
sample-avx2:
	HALORUN_KERNELS=avx2 $(SAMPLE) -rapid.checks=$(CHECKS) -skip '$(ALIKE)$(EVERY)'
sample-go:
	HALORUN_KERNELS=go $(SAMPLE) -rapid.checks=$(CHECKS) -skip '$(ALIKE)$(BOTH)'
sample-purego:
	$(SAMPLE) -rapid.checks=$(CHECKS) -skip '$(ALIKE)$(BOTH)' -tags purego
# With GLib before 2.76, a process that qemu forks can wait forever for a lock of GLib's slice
# allocator (https://gitlab.com/qemu-project/qemu/-/issues/285). Tests fork to run cjpeg and djpeg.
sample-nehalem sample-neon: export G_SLICE = always-malloc
sample-nehalem:
	GOARCH=amd64 $(SAMPLE) -rapid.checks=$(FEW) -skip '$(ALIKE)$(BOTH)|FloatRow|LongRows|OrderBits|Tally' -exec 'qemu-x86_64 -cpu Nehalem'
# PNG has no assembly for arm64, so its filters are the same integer code there.
sample-neon:
	HALORUN_KERNELS=neon GOARCH=arm64 $(SAMPLE) -rapid.checks=$(FEW) -skip '$(ALIKE)|FilterRoundTrip' -exec qemu-aarch64

# The manifests in real pods. micromamba installs Kubernetes from conda-forge into the folder KUBERNETES.
KUBERNETES ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/halorun/kubernetes
test-kubernetes: NEEDS += containerd:containerd runc:runc /usr/lib/cni/ptp:containernetworking-plugins openssl:openssl
test-kubernetes: NEEDS += $(if $(shell ldd /bin/busybox 2>/dev/null | grep libc),busybox-static,busybox):busybox-static
test-kubernetes: tools image
	@test "$$(id -u)" = 0 || { echo "only root can start the nodes; run this target as root"; exit 1; }
	@test -x "$(KUBERNETES)/bin/kubelet" || { command -v micromamba >/dev/null || \
		{ echo "install micromamba (https://mamba.readthedocs.io), which fetches Kubernetes"; exit 1; }; \
		micromamba create --yes --quiet --prefix "$(KUBERNETES)" --override-channels --channel conda-forge \
			kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 etcd coredns; }
	PATH="$(KUBERNETES)/bin:$$PATH" HALORUN_TEST_IMAGE="$(ARCHIVE)" $(TEST) -v -vet=all -tags=$(TAGS),kubernetes ./cmd/halorun/podtest

# Every case instead of samples, and the race detector everywhere.
test-long: export HALORUN_TEST_LONG = 1
test-long: tools
	CGO_ENABLED=1 $(GO) test -race -timeout 0 ./...
	CGO_ENABLED=1 $(GO) test -race -timeout 0 ./kernels -rapid.checks=2000
	$(MAKE) test-kernels TIMEOUT=0 SHORT= EVERY= BOTH= CHECKS=2000 FEW=10

# Random faults on a cluster of namespaces, and outages of MinIO and Azurite; SEED repeats the order of the faults.
SECONDS ?= 600
soak: tools store-tools
	PATH="$(STORE_PATH):$$PATH" HALORUN_SOAK_SECONDS=$(SECONDS) HALORUN_TEST_SEED=$(SEED) \
		$(GO) test -count=1 -v -timeout 0 -parallel 4 -tags=$(TAGS),services -run TestSoak ./cmd/halorun

# Measures docs/benchmarks.md again: all sections, or those in SECTIONS. BENCHMARKS has the flags of the
# script. The PEER_ variables name the folders of the peers; delete one to get its current version.
PEERS ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/halorun/peers
export PEER_VIPS   ?= $(PEERS)-vips
export PEER_OPENCV ?= $(PEERS)-opencv
export PEER_DASK   ?= $(PEERS)-dask
export PEER_ZARR   ?= $(SERVICES)-zarr
export PEER_IPX    ?= $(PEERS)-ipx
benchmarks: benchmark-tools
	PATH="$(STORE_PATH):$$PATH" bench/benchmarks $(BENCHMARKS) $(SECTIONS)

benchmark-tools: NEEDS = $(foreach m,cv2*:opencv osgeo:gdal tifffile:tifffile,/usr/lib/python3/dist-packages/$(subst :,:python3-,$(m))) \
	heif-enc:libheif-examples mpirun.mpich:mpich mpirun.openmpi:openmpi-bin mpicc.openmpi:libopenmpi-dev gcc:gcc curl:curl npm:npm \
	ip:iproute2 nft:nftables ssh:openssh-client sshd:openssh-server
benchmark-tools: tools store-tools build
	@$(call CONDA,$(PEER_VIPS),bin/vips,libvips gdal)
	@$(call CONDA,$(PEER_OPENCV),conda-meta/py-opencv-*,'py-opencv>=5')
	@$(call CONDA,$(PEER_DASK),conda-meta/scikit-image-*,dask-image 'zarr>=3' scikit-image)
	@test -e "$(PEER_IPX)/node_modules/ipx" || npm install --loglevel=error --ignore-scripts --no-audit --no-fund --prefix "$(PEER_IPX)" ipx@3 sharp
	$(GO) test -vet=off -c -o bin/ -tags=$(TAGS),services ./cmd/halorun ./ranks/find

# Figures of this machine, for 'halorun bench diff' to compare with others.
FIGURES ?= bin/figures-$(COMMIT).json
bench: build
	$(BIN) bench figures --verbose --out $(FIGURES)
	@echo "$(FIGURES) is written; compare: $(BIN) bench diff OLD $(FIGURES)"

# Whole jobs, compared with other installed programs.
PEERS_SIZE ?= 16384x12288
PEERS_REPEAT ?= 5
VIPS_BENCHMARK := crop:x=100,y=100,width=-100,height=-100 resize:width=90%,height=90%,filter=linear \
	"conv:kernel=-1 -1 -1;-1 16 -1;-1 -1 -1,scale=0.125"
bench-peers: build
	for op in invert blur edges; do $(BIN) bench peers --repeat $(PEERS_REPEAT) synthetic:$(PEERS_SIZE) $$op || exit 1; done
	for format in png jpg tif; do $(BIN) bench peers --repeat $(PEERS_REPEAT) --format $$format synthetic:4000x3000 blur || exit 1; done
	$(BIN) bench peers --repeat $(PEERS_REPEAT) --format tif synthetic:10000x10000 $(VIPS_BENCHMARK)
	$(BIN) bench peers --repeat $(PEERS_REPEAT) --format jpg synthetic:4000x3000 thumbnail:fit=400x400
	bench/folder --chain small --megapixels 12 12 --count 300

# PYRAMIDS has the flags of the script, such as the paths of current peers.
bench-pyramids: build
	bench/pyramids $(PYRAMIDS)

bench-stores: build
	bench/stores $(STORES)

bench-functions: build
	bench/functions $(FUNCTIONS)

bench-kernels: build
	bench/opencv

lint:
	@unformatted=$$(gofmt -l $$(git ls-files '*.go')); if [ -n "$$unformatted" ]; then echo "gofmt -w is needed for: $$unformatted"; exit 1; fi
	$(ROOMY) $(GO) vet ./...
	$(GO) -C packaging vet ./...
	$(ROOMY) GOMEMLIMIT=6GiB $(GO) tool staticcheck ./...

# Checks that the committed assembly is what its generator writes, unless the same files have passed before.
ASSEMBLED = $(shell sed -n 's,^\t"\([a-z0-9/]*\)": {$$,\1,p' kernels/_asm/main.go)
generated:
	@sum=$$({ $(GO) version; sha256sum kernels/_asm/* $(wildcard $(ASSEMBLED:=/*_amd64.*) $(ASSEMBLED:=/assembly_other.go)); } | sha256sum); \
	test "$$sum" != "$$(cat '$(KEPT)/$@' 2>/dev/null)" || exit 0; \
	for folder in $(ASSEMBLED); do \
		out=$$(mktemp -d) && OUT=$$out sh kernels/_asm/generate $$folder && for f in $$out/*; do \
			cmp $$f $$folder/$$(basename $$f) || { echo "run: sh kernels/_asm/generate $$folder"; exit 1; }; done && rm -r $$out || exit 1; \
	done; \
	mkdir -p '$(KEPT)' && echo "$$sum" > '$(KEPT)/$@'

# Checks that the program builds for arm64.
cross:
	GOOS=linux GOARCH=arm64 $(GO) build $(KEEP) ./cmd/halorun

tools:
	@PATH="$$PATH:/usr/sbin:/sbin:$$(echo /usr/lib/postgresql/*/bin | tr ' ' ':')"; missing=; \
	for n in $(NEEDS); do command -v $${n%%:*} >/dev/null || test -e $${n%%:*} || missing="$$missing $${n#*:}"; done; \
	if [ -n "$$missing" ]; then \
		if [ "$$(id -u)" != 0 ]; then echo "the tests need more programs; as root: apt-get install$$missing"; exit 1; fi; \
		apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends $$missing; \
	fi
	@$(call NPM,axe-core@$(AXE),axe.min.js,axe-$(AXE).js)

clean:
	rm -rf bin
