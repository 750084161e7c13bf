package worker

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"halorun/internal/codec/npy"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// This file decides which partners the code gets, and sends them after its block.

// signature says what code takes beside its block.
type signature struct {
	Block    string   `json:"block"`    // the parameter that gets the block, if a keyword can name it
	Names    []string `json:"names"`    // of the other parameters
	Required []string `json:"required"` // those without a default
	Any      bool     `json:"any"`      // it takes other names, too, as with **kwargs
	Shares   bool     `json:"shares"`   // its interpreter has opened the shared memory
}

// parse reports whether an answer of the interpreter is a signature, and then takes it.
func (s *signature) parse(answer string) bool {
	text, ok := strings.CutPrefix(answer, "signature ")
	return ok && json.Unmarshal([]byte(text), s) == nil
}

func (s signature) takes(name string) bool {
	return s.Any && name != s.Block || slices.Contains(s.Names, name)
}

func (s signature) takesInfo() bool { return slices.Contains(s.Names, "info") }

// signatureOf returns the arguments that the code takes. The code must be loaded.
func (s *slot) signatureOf(code kernels.UserCode) signature {
	if code.Op != "python" {
		return signature{Any: true}
	}
	return s.process.loaded[functionOf(code)]
}

// PartnerError says that the partners of a job do not suit its code. Its text is one line.
type PartnerError struct{ Text string }

func (e *PartnerError) Error() string { return e.Text }

// checkPartners returns a *PartnerError if a function needs a partner that it does not get, or if nothing takes one.
func (c Config) checkPartners(code []kernels.UserCode, signatures []signature) error {
	unused := slices.Clone(c.Unused)
	for i, s := range signatures {
		refuse := func(format string, name string) error {
			return &PartnerError{NameOf(code[i]) + ": " + fmt.Sprintf(format, name)}
		}
		for name := range strings.FieldsSeq(code[i].Without) {
			if !slices.Contains(c.With, name) {
				return refuse("without=%.60q: no --with has that name", name)
			}
		}
		for _, name := range s.Required {
			switch {
			case !code[i].MayTake(name):
				return refuse("the function needs its parameter %s; remove it from without=, or give it a default", name)
			case len(c.With) == 0: // the call fails, with the exit status of any failed call
			case name != "info" && !slices.Contains(c.With, name):
				return refuse("the function needs its parameter %s; add --with %[1]s=FILE, or give it a default", name)
			}
		}
		unused = slices.DeleteFunc(unused, func(name string) bool { return code[i].MayTake(name) && s.takes(name) })
	}
	if len(unused) > 0 {
		return &PartnerError{fmt.Sprintf("--with %s: no function or calc uses it; give a function a parameter %[1]s after that of the block, or remove --with %[1]s", unused[0])}
	}
	return nil
}

// planes are the samples of a partner in a Block.
type planes struct {
	kernels.Partner
	bands, alpha []byte
}

// split returns the parts of Samples.
func (b Block) split() (own []byte, with []planes) {
	rest := b.Samples
	next := func(bytesOfPixel int) (plane []byte) {
		size := b.Height * b.Width * bytesOfPixel
		plane, rest = rest[:size], rest[size:]
		return plane
	}
	own = next(b.Bands * b.Type.Bytes())
	for _, p := range b.With {
		size := p.Bands * p.Type.Bytes()
		with = append(with, planes{p, next(size), next(p.Bytes() - size)})
	}
	return own, with
}

// HasUnmarkedNaN reports whether a partner without a nodata value has NaN. The ignored ones do not count.
func (b Block) HasUnmarkedNaN(ignored []string) bool {
	_, with := b.split()
	return slices.ContainsFunc(with, func(p planes) bool {
		switch {
		case p.Nodata != "" || slices.Contains(ignored, p.Name):
			return false
		case p.Type == dtype.Float32:
			return slices.ContainsFunc(dtype.View[float32](p.bands), func(v float32) bool { return v != v })
		}
		return p.Type == dtype.Float64 && slices.ContainsFunc(dtype.View[float64](p.bands), math.IsNaN)
	})
}

// partnerArray announces an array to the interpreter.
type partnerArray struct {
	Name  string `json:"name"`
	Alpha bool   `json:"alpha"` // another array with its alpha follows
}

// arrays returns the arrays that the code gets for the blocks, in pieces, and notes the partners
// that it ignores.
func (a *answer) arrays(s signature) (message [][]byte, sent []partnerArray) {
	first := a.blocks[0]
	own, with := make([][]byte, len(a.blocks)), make([][]planes, len(a.blocks))
	for i, b := range a.blocks {
		own[i], with[i] = b.split()
	}
	add := func(t dtype.Type, bands int, samplesOf func(block int) []byte) {
		shape := a.shape()
		if bands > 1 {
			shape = append(shape, bands)
		}
		message = append(message, npy.BeginShape(t, shape))
		parts := make([][]byte, len(a.blocks))
		for i := range parts {
			parts[i] = samplesOf(i)
		}
		if s.Shares {
			parts = a.memory.offer(parts)
		}
		message = append(message, parts...)
	}
	add(first.Type, first.Bands, func(i int) []byte { return own[i] })
	a.ignored = nil
	for j, p := range first.With {
		if !s.takes(p.Name) {
			a.ignored = append(a.ignored, p.Name)
			continue
		}
		alpha := p.Alpha && s.takesInfo() // which says what is missing
		sent = append(sent, partnerArray{p.Name, alpha})
		add(p.Type, p.Bands, func(i int) []byte { return with[i][j].bands })
		if alpha {
			add(p.Type, 1, func(i int) []byte { return with[i][j].alpha })
		}
	}
	return message, sent
}

// countAnswers ends a program after its first answer, and waits for a second one. A program that knows nothing of
// partners answers each of the arrays, and later blocks would silently get those answers as their results.
func (s *slot) countAnswers(ctx context.Context, p *process, arrays int, limit time.Duration) error {
	more := p.interrupted.Load() // it has not read all arrays
	if s.process != nil {
		p.in.Close()
		_ = p.out.SetReadDeadline(time.Now().Add(limit)) // pipes have deadlines
		stop := context.AfterFunc(ctx, p.interrupt)
		first, _ := p.answers.Peek(1)
		stop()
		if more = len(first) > 0 && first[0] == npy.Magic[0]; !more {
			p.endsWithin(exitTime)
		}
		s.kill()
	}
	if more {
		return &refusal{text: fmt.Sprintf("did not read %d arrays and answer with one; a program gets the block, and then an array for each --with", arrays)}
	}
	s.counted = ctx.Err() == nil
	return context.Cause(ctx)
}
