# 'make help' lists the targets, and docs/contributing explains them.
# 'build', 'test' and 'install' must work with the tools of macOS: make 3.81, and BSD's commands.

GO  ?= go
BIN ?= bin/halorun
include packaging/flags.mk

.PHONY: build test generate help clean

# The programs that hosts get, too. The arguments are the go command, its system, and the end of the
# names. The empty line separates the commands of several calls.
define build-helpers
$(1) build $(BUILD_FLAGS) -ldflags '$(LDFLAGS)$(if $(filter darwin,$(2)), "-buildid=$(MARK)")' -o $(BIN)-rank$(3) ./cmd/halorun-rank
$(1) build $(BUILD_FLAGS) -ldflags '-s -w' -o $(BIN)-codec$(3) ./cmd/halorun-codec
$(if $(filter darwin,$(2)),,@tail -c 99 $(BIN)-rank$(3) | LC_ALL=C grep -aqF '$(MARK)' || echo '$(MARK)' >> $(BIN)-rank$(3))

endef

build: export GOGC = 400
build: ## build bin/halorun, halorun-rank for its ranks, and halorun-codec for HEIC, AVIF and WebP
	$(if $(OBSTACLE),$(error cannot build a current $(BIN): $(OBSTACLE)))
	@mkdir -p $(dir $(BIN)) && rm -f $(BIN)$(SUFFIX).sources && $(SOURCES) > $(BIN)$(SUFFIX).building
	$(GO) build $(BUILD_FLAGS) -ldflags '$(LDFLAGS)' -o $(BIN)$(SUFFIX) ./cmd/halorun
	$(call build-helpers,$(GO),$(SYSTEM),$(SUFFIX))
	$(foreach arch,$(HOST_ARCHS),$(call build-helpers,GOOS=linux GOARCH=$(arch) $(GO),linux,-linux-$(arch)))
	GO='$(GO)' packaging/notices > $(BIN)$(SUFFIX).notices
	@mv $(BIN)$(SUFFIX).building $(BIN)$(SUFFIX).sources

# build-commit builds a commit in the new clone OTHER.
OTHER := bin/.other
define build-commit
@git rev-parse --quiet --verify '$(1)^{commit}' || { echo '$(1) is not a commit of this clone' >&2; exit 1; }
rm -rf $(OTHER) && git clone --quiet --no-checkout . $(OTHER)
git -C $(OTHER) checkout --quiet $$(git rev-parse '$(1)^{commit}')
$(MAKE) -C $(OTHER) build BIN=bin/halorun
endef

# The seeds are fixed, so that no test fails by chance. 'make explore' tries others.
SEEDS = HALORUN_TEST_SEED=$(or $(SEED),1) RAPID_SEED=$(or $(SEED),1)

# TEST runs 'go test' on the built programs, and counts the results.
TEST = HALORUN_TEST_PROGRAM='$(abspath $(BIN))' $(GO) run ./internal/testutil/testrun

# Compiling tests takes as long as running them, so 'make test' leaves some packages to 'make check'.
QUICK := ./hostfiles ./comm ./cmd/halorun ./cmd/halorun-codec \
	$(addprefix ./cmd/internal/server/,. display preview store tiles) \
	$(addprefix ./cmd/tests/,kinds simulation) \
	$(addprefix ./job/,. listing migrations originals) \
	$(addprefix ./launcher/,. jobs observe roster sent transport) \
	$(addprefix ./ranks/,. checkpoint/... folder plan sink) \
	$(addprefix ./kernels/,. dtype formula stats) \
	$(addprefix ./internal/,raster/... recipe recipe/compute spill table files plaintext csvlist spelling worker/grid storage/... metadata/... samples codec/...)

test: build ## run the main tests, with Go alone
	@HALORUN_TEST_MODE=quick $(SEEDS) RAPID_CHECKS=50 $(TEST) "; 'make check' runs all tests" \
		-short -count=1 -vet=off -ldflags='-s -w' -timeout 30m $(QUICK)

# These tests compare files with what the declarations give. With HALORUN_UPDATE they write them.
generate: build ## write the reference and the schemas again, and pin the checksums of new outputs
	@HALORUN_UPDATE=1 $(TEST) "; 'git diff' shows what has changed" -count=1 -vet=off -ldflags='-s -w' \
		-run '^Test(Reference|IndexOfManual|Schema|OpenAPIListsAllFormats|PinnedOutputs)$$' ./cmd/halorun ./cmd/internal/server ./job

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "%-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

clean: ## remove bin
	rm -rf bin

# These files have the targets that check, install, pack and measure.
include .ci/targets.mk packaging/targets.mk bench/targets.mk
