# The targets that measure Halorun. The Makefile includes this file.

.PHONY: benchmarks bench bench-peers bench-pyramids bench-stores bench-functions bench-kernels

# Measures docs/benchmarks.md again: all sections, or those in SECTIONS. BENCHMARKS has the flags of the script.
benchmarks: build ## measure docs/benchmarks.md again, or some of its SECTIONS; or compare with the commit BESIDE
ifdef BESIDE
	$(call build-commit,$(BESIDE))
	HALORUN_TEST_PROGRAM='$(abspath $(BIN))' HALORUN_BENCH_BESIDE='$(abspath $(OTHER))' \
		$(GO) test -vet=off -v -timeout 0 -run '^$$' -bench '^BenchmarkBeside$$' -benchtime 1x ./cmd/tests/cluster
	$(BIN) bench diff --fail-over 1.05 $(OTHER)/old.json $(OTHER)/new.json
else
	$(GO) test -vet=off -c -o bin/ -tags=$(TAGS),services ./bench ./cmd/tests/cluster ./cmd/tests/engines ./ranks/find
	.ci/tools benchmarks bench/scripts/benchmarks $(BENCHMARKS) $(SECTIONS)
endif

# Figures of this machine, for 'halorun bench diff' to compare with others.
FIGURES ?= bin/figures-$(COMMIT).json
bench: build ## measure this machine for 'halorun bench diff'
	$(BIN) bench figures --verbose --out $(FIGURES)
	@echo "$(FIGURES) is written; compare: $(BIN) bench diff OLD $(FIGURES)"

# Whole jobs, compared with other installed programs.
PEERS_SIZE ?= 16384x12288
PEERS_REPEAT ?= 5
VIPS_BENCHMARK := crop:x=100,y=100,width=-100,height=-100 resize:width=90%,height=90%,filter=linear \
	"conv:kernel=-1 -1 -1;-1 16 -1;-1 -1 -1,scale=0.125"
bench-peers: build ## compare whole jobs with other programs
	for op in invert blur edges; do $(BIN) bench peers --repeat $(PEERS_REPEAT) synthetic:$(PEERS_SIZE) $$op || exit 1; done
	for format in png jpg tif; do $(BIN) bench peers --repeat $(PEERS_REPEAT) --format $$format synthetic:4000x3000 blur || exit 1; done
	$(BIN) bench peers --repeat $(PEERS_REPEAT) --format tif synthetic:10000x10000 $(VIPS_BENCHMARK)
	$(BIN) bench peers --repeat $(PEERS_REPEAT) --format jpg synthetic:4000x3000 thumbnail:fit=400x400
	bench/scripts/folder --chain small --megapixels 12 12 --count 300

# PYRAMIDS has the flags of the script, such as the paths of current peers.
bench-pyramids: build ## compare pyramids with libvips, GDAL and ome-zarr-py
	bench/scripts/pyramids $(PYRAMIDS)

bench-stores: build ## measure a job from store to store
	bench/scripts/stores $(STORES)

bench-functions: build ## compare Python functions with SciPy and dask
	bench/scripts/functions $(FUNCTIONS)

bench-kernels: build ## compare operations with OpenCV
	bench/scripts/opencv
