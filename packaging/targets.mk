# The targets that install and pack Halorun. The Makefile includes this file.

.PHONY: install uninstall dist packages wheel sdist-metadata image

# The programs, their licences and man page, the completions of three shells, and the scripts for Azure.
# A current build is installed as it is.
PREFIX  ?= /usr/local
DESTDIR ?=
TO      := $(DESTDIR)$(PREFIX)
CURRENT  = $(shell test -e $(BIN)$(SUFFIX).notices -a -x $(BIN)-rank$(SUFFIX) -a -x $(BIN)-codec$(SUFFIX) && "$(abspath $(BIN))" man >/dev/null 2>&1 && \
	$(foreach name,$(FOR_HOSTS),test -x $(BIN)-$(name) &&) test "$$($(SOURCES))" = "$$(cat $(BIN)$(SUFFIX).sources 2>/dev/null)" && echo yes)
ifneq ($(filter install,$(MAKECMDGOALS)),)
install: $(if $(CURRENT),$(if $(filter build clean,$(MAKECMDGOALS)),build),build)
endif
install: ## install the programs and their manual under PREFIX
	umask 022 && mkdir -p "$(TO)"/bin
	install -d "$(TO)"/share/doc/halorun "$(TO)"/share/halorun/azure
	install -m 755 $(BIN)$(SUFFIX) "$(TO)"/bin/halorun
	install -m 755 $(BIN)-rank$(SUFFIX) "$(TO)"/bin/halorun-rank
	install -m 755 $(BIN)-codec$(SUFFIX) "$(TO)"/bin/halorun-codec
	$(foreach name,$(FOR_HOSTS),install -m 755 $(BIN)-$(name) "$(TO)"/bin/halorun-$(name) &&) true
	install -m 644 LICENSE "$(TO)"/share/doc/halorun/copyright
	install -m 644 $(BIN)$(SUFFIX).notices "$(TO)"/share/doc/halorun/THIRD-PARTY-NOTICES
	install -m 755 packaging/azure/azure-* "$(TO)"/share/halorun/azure
	install -d "$(TO)"/share/man/man1 "$(TO)"/share/bash-completion/completions \
		"$(TO)"/share/zsh/site-functions "$(TO)"/share/fish/vendor_completions.d
	"$(abspath $(BIN))" man > "$(TO)"/share/man/man1/halorun.1
	"$(abspath $(BIN))" completion bash > "$(TO)"/share/bash-completion/completions/halorun
	"$(abspath $(BIN))" completion zsh > "$(TO)"/share/zsh/site-functions/_halorun
	"$(abspath $(BIN))" completion fish > "$(TO)"/share/fish/vendor_completions.d/halorun.fish

uninstall: ## remove the installed files
	cd "$(TO)" && rm -f bin/halorun bin/halorun-rank bin/halorun-codec share/man/man1/halorun.1 \
		share/bash-completion/completions/halorun share/zsh/site-functions/_halorun \
		share/fish/vendor_completions.d/halorun.fish share/doc/halorun/copyright share/doc/halorun/THIRD-PARTY-NOTICES \
		$(FOR_HOSTS:%=bin/halorun-%) $(patsubst packaging/%,share/halorun/%,$(wildcard packaging/azure/azure-*))

# Programs for all architectures, in one folder, so that a job can send each host its own.
dist: build ## build the programs for all ARCHS
	for arch in $(ARCHS); do \
		$(MAKE) build GOOS=linux GOARCH=$$arch BIN=bin/halorun SUFFIX=-linux-$$arch || exit 1; \
	done

# What 'make install' installs and a systemd unit, as packages in the folder PACKAGES.
PACKAGES    ?= bin
FORMATS     ?= deb rpm
COMPRESSION ?= gzip
MAINTAINER  ?= Halorun maintainers
REVISION    ?= $(shell git rev-list --count HEAD 2>/dev/null || echo 1)
packages: build ## build .deb and .rpm packages
	set -e; umask 022; mkdir -p "$(PACKAGES)"; roots=$$(mktemp -d); trap 'rm -r "$$roots"' EXIT; \
	for arch in $(ARCHS); do \
		root=$$roots/$$arch; suffix=; \
		if [ linux-$$arch != $(SYSTEM)-$$($(GO) env GOHOSTARCH) ]; then \
			suffix=-linux-$$arch; $(MAKE) build GOOS=linux GOARCH=$$arch SUFFIX=$$suffix; \
		fi; \
		$(MAKE) -o build install GOOS=linux DESTDIR="$$root" PREFIX=/usr SUFFIX=$$suffix; \
		gzip -9n "$$root"/usr/share/man/man1/halorun.1; \
		install -D -m 644 packaging/halorun.service "$$root"/usr/lib/systemd/system/halorun.service; \
		for format in $(FORMATS); do \
			$(GO) -C packaging run . -format $$format -arch $$arch -version $(RELEASE) -revision $(REVISION) \
				-maintainer "$(MAINTAINER)" -compression $(COMPRESSION) -root "$$root" -out "$$(realpath "$(PACKAGES)")"; \
		done; \
	done

# The Python package with the programs, as a wheel for each of ARCHS in the folder PACKAGES.
wheel: build ## build wheels of the Python package
	set -e; mkdir -p "$(PACKAGES)"; \
	for arch in $(ARCHS); do \
		suffix=; \
		if [ linux-$$arch != $(SYSTEM)-$$($(GO) env GOHOSTARCH) ]; then \
			suffix=-linux-$$arch; $(MAKE) build GOOS=linux GOARCH=$$arch SUFFIX=$$suffix; \
		fi; \
		$(GO) -C packaging run ./wheel $(WHEEL_FLAGS) -arch $$arch -version $(RELEASE) -source "$(CURDIR)" \
			-program "$(abspath $(BIN))" -suffix "$$suffix" -out "$$(realpath "$(PACKAGES)")"; \
	done

# What python/halorun_build.py adds to a source archive.
sdist-metadata:
	$(GO) -C packaging run ./wheel -sdist -version $(RELEASE) -out "$(abspath $(PACKAGES))"
	GO='$(GO)' packaging/notices > "$(PACKAGES)"/THIRD-PARTY-NOTICES
	cp LICENSE "$(PACKAGES)"
	echo $(COMMIT) > "$(PACKAGES)"/COMMIT

# The programs and their licences as a container image for GOARCH, in an OCI archive.
IMAGE   ?= localhost/halorun:latest
ARCHIVE ?= bin/halorun-image-$(shell GOARCH=$(GOARCH) $(GO) env GOARCH).tar
image: ## build a container image
	set -e; work=$$(mktemp -d); trap 'rm -r "$$work"' EXIT; root=$$work/root; arch=$$($(GO) env GOARCH); \
	$(MAKE) build GOOS=linux BIN="$$work"/halorun SUFFIX=; \
	install -D -t "$$root"/usr/bin "$$work"/halorun "$$work"/halorun-rank "$$work"/halorun-codec; \
	install -D -m 644 LICENSE "$$root"/usr/share/doc/halorun/copyright; \
	install -m 644 "$$work"/halorun.notices "$$root"/usr/share/doc/halorun/THIRD-PARTY-NOTICES; \
	install -d -m 1777 "$$root"/tmp "$$root"/data; mkdir -p "$$(dirname "$(ARCHIVE)")"; \
	GOOS= GOARCH= $(GO) -C packaging run ./image -arch $$arch -name "$(IMAGE)" -root "$$root" -out "$$(realpath "$(ARCHIVE)")" /usr/bin/halorun
