package compute

import (
	"fmt"

	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// MemoryOfAll returns the approximate number of bytes that All needs, including an encoder for
// the result, also if that is another program.
func MemoryOfAll(p *recipe.Image) int64 {
	var most, kept int64
	if p.Stack != nil {
		for _, form := range p.Stack.Forms {
			most = max(most, MemoryOfAll(form.InOrder())+form.BatchBytes())
		}
		for _, v := range p.Stack.Volumes {
			kept = max(kept, int64(len(v.Passes)-1))
		}
		most += kept*min(mostHeld, 4*p.ResultPixels()) + min(inWholeRows(p).Memory(1).Held, mostHeld)
		return most + p.ZWindowBytes + min(raster.ChunksBudget, 2*p.ResultBytes()) + p.Stack.Forms[0].Least
	}
	for _, s := range p.Stages {
		most = max(most, s.Memory()+max(tilesize.Bytes, int64(min(tilesize.Rows(s), s.Out.Height)*s.Out.RowBytes())))
		if g := s.Global(); g != nil {
			kept += g.DecisionBytes(s.Out)
		}
	}
	if e := p.Output.Encoder(); e != nil {
		most += int64(e.SegmentRows())*int64(p.Output.Width)*int64(p.Output.PixelBytes()) + 2*int64(e.Bound())
	}
	if p.Output.InChunks() {
		b := p.Output.Chunks()
		most += b.ChunkRowBytes() + b.ThreadBytes() + min(raster.ChunksBudget, 2*int64(p.Output.Height)*int64(p.Output.Width)*int64(b.PixelBytes()))
	}
	if p.HasTable() {
		most += p.TableBytes(1) + linesBudget
	}
	return most + kept + p.Output.Beside()
}

// CheckHostMemory refuses blocks, or the halos along z of some threads, that are larger than all memory of this host.
func CheckHostMemory(p *recipe.Image, threads int) error {
	all, _ := machine.Memory()
	need := int64(threads) * p.ZWindowBytes
	if need > all {
		return &recipe.UsageError{Err: notice.Errorf("the halos along z need %d MiB, and a host has only %d MiB; use smaller sizes along z, a smaller option block, or fewer threads",
			need>>20, all>>20)}
	}
	for _, s := range p.Stages {
		if s.Grid() == nil {
			continue
		}
		if err := checkCall(s.Grid().Code, s.Memory()); err != nil {
			return err
		}
	}
	return nil
}

// checkCall refuses code whose calls need more bytes than this host has.
func checkCall(code kernels.UserCode, need int64) error {
	all, _ := machine.Memory()
	if need <= all {
		return nil
	}
	sizes := "block, halo"
	if code.AlongZ() {
		sizes += ", block-z, halo-z"
	} else if code.Frames > 0 {
		sizes += ", halo-t"
	}
	return &recipe.UsageError{Err: fmt.Errorf("%s: a call needs %d MiB, and a host has only %d MiB; use a smaller %s or batch", code.Op, need>>20, all>>20, sizes)}
}

// HasSmallPlanes reports whether a job is a stack that a thread computes in little memory.
func HasSmallPlanes(p *recipe.Image) bool {
	const small = 4 << 20
	if p.RunsCode() && p.Input.Width*p.Input.Height*p.Input.Channels*p.Input.Type.Bytes() > small {
		return false // a call may hold the whole plane
	}
	return p.Stack != nil && inWholeRows(p).Memory(1).Held+p.ZWindowBytes <= 2*small && p.Stack.Out.ChunkRowBytes() <= small
}
