package pythonenv

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"halorun/internal/notice"
)

// Platform decides which wheels a host can use.
type Platform struct {
	System string `json:"system"` // with the processor, as uv names them
	Glibc  int    `json:"glibc"`  // the minor version; 0 for another C library
	Python [3]int `json:"python"`
}

// Interpreter is a Python of this host.
type Interpreter struct {
	Platform
	Path     string // outside any venv
	Standard bool   // CPython with its global lock
}

//go:embed probe.py
var probeScript string

// Probe describes the first of the choices that runs on this host. Colons separate them.
func Probe(ctx context.Context, choices string) (found Interpreter, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for python := range strings.SplitSeq(choices, ":") {
		probe := exec.CommandContext(ctx, python, "-I", "-S", "-c", probeScript)
		probe.WaitDelay = time.Second // a wrapper's child may keep the pipes open
		var out []byte
		if out, err = probe.Output(); err == nil || errors.Is(err, exec.ErrWaitDelay) {
			err = json.Unmarshal(out[max(0, bytes.LastIndexByte(out, '{')):], &found) // a wrapper may print, too
			break
		}
	}
	if err != nil && ctx.Err() != nil {
		return Interpreter{}, fmt.Errorf("%s did not answer: %w", choices, context.Cause(ctx))
	}
	if err != nil || !found.Standard {
		return Interpreter{}, notice.Errorf("%s is missing, or is not a standard CPython; install it, or name another with option python, or use conda-pack", choices)
	}
	return found, nil
}

func (p Platform) release() string { return fmt.Sprintf("%d.%d", p.Python[0], p.Python[1]) }
func (p Platform) version() string { return fmt.Sprintf("%s.%d", p.release(), p.Python[2]) }
func (p Platform) String() string  { return "Python " + p.release() + " on " + p.target() }

// Kind is the same for hosts that can share wheels.
func (p Platform) Kind() string { return p.System + "-" + p.release() }

// Runs reports whether wheels for another platform run on p.
func (p Platform) Runs(wheels Platform) bool {
	return p.Kind() == wheels.Kind() && p.Glibc >= wheels.Glibc
}

// target returns the newest --python-platform of uv that p runs.
func (p Platform) target() string {
	switch {
	case p.Glibc == 0:
		return p.System
	case p.Glibc < 28:
		return p.System + "_2_17"
	case p.Glibc < 31:
		return p.System + "_2_28"
	}
	return fmt.Sprintf("%s_2_%d", p.System, min(p.Glibc, 40))
}

// Common returns the platform whose wheels run on the most hosts. The first wins a tie.
func Common(hosts []Platform) Platform {
	count := make(map[string]int)
	for _, h := range hosts {
		count[h.Kind()]++
	}
	p := slices.MaxFunc(hosts, func(a, b Platform) int { return cmp.Compare(count[a.Kind()], count[b.Kind()]) })
	for _, h := range hosts {
		if h.Kind() == p.Kind() {
			p.Glibc, p.Python[2] = min(p.Glibc, h.Glibc), min(p.Python[2], h.Python[2])
		}
	}
	return p
}
