package compute

import (
	"fmt"
	"image"
	"math"
	"slices"

	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/kernels"
)

// mostMasked limits the blocks in all Skips.Sets, each of which takes a byte in every rank.
const mostMasked = 1 << 26

// readMask returns the blocks that the input's mask leaves out, or nil if it has none. p describes the input, and may be
// Untried.
func readMask(r recipe.Recipe, p *recipe.Image, in *raster.Reader) (_ *recipe.Skips, notices notice.List, err error) {
	mask, err := in.OpenMask(raster.MaskName)
	if mask == nil {
		return nil, nil, err
	}
	defer mask.Close()

	// Planes with the same form and the same part of the mask are sifted once.
	type variant struct {
		mask string
		form *recipe.Image
	}
	s := sifter{mask: mask, calls: len(r.Chain().UserCode()), sets: map[string]int{}}
	known := map[variant]sifted{}
	var byPlane []sifted
	for plane, form := range p.Planes {
		own, found, err := mask.Of(plane)
		if err != nil {
			return nil, nil, err
		}
		notices.Add(slices.DeleteFunc(found, func(n notice.Notice) bool { return slices.Contains(notices, n) })...)

		v := variant{fmt.Sprint(own), form}
		if _, ok := known[v]; !ok {
			if known[v], err = s.plane(form, own); err != nil {
				return nil, nil, err
			}
		}
		byPlane = append(byPlane, known[v])
		s.Of = append(s.Of, known[v].set)
	}

	s.Volumes = p.SkipsByShare(func(plane, call int) []float64 { return byPlane[plane].sieves[call].covered })
	s.Corrections = mask.Corrections
	if len(s.Sets) == 1 {
		s.Of = nil
	}

	if !s.overlaps {
		notices.Add(mask.Notices(notice.Of("it does not overlap the blocks of INPUT, so none is computed").
			Advise("compare their places with 'halorun info'"))...)
	} else if !s.computes {
		notices.Add(mask.Notices(notice.Of("it is 0 or missing under all blocks, or covers less than min-mask, so none is computed"))...)
	}
	return &s.Skips, notices, nil
}

// sifter collects the Skips of a mask, plane by plane.
type sifter struct {
	recipe.Skips
	mask   *raster.Mask
	calls  int            // of user code
	sets   map[string]int // the index of each of the Sets
	blocks int            // in all of them

	overlaps, computes bool // the mask lies under some block, and some block is computed
}

// sifted is what a mask says about a plane.
type sifted struct {
	set    int      // in Skips.Sets
	sieves []*sieve // by call
}

// plane reads the mask of a plane with the given form.
func (s *sifter) plane(form *recipe.Image, own raster.MaskPlane) (sifted, error) {
	if len(form.Transforms) < s.calls {
		return sifted{}, option.Errorf("mask", ": the blocks of a later python or exec are unknown until a trial call; give type and bands of the first one")
	}
	sieves, err := sievesOf(form, own, &s.blocks)
	if err == nil {
		err = sift(s.mask, own, sieves)
	}
	if err != nil {
		return sifted{}, err
	}

	var set [][]byte
	for _, one := range sieves {
		set = append(set, recipe.PackRuns(one.skipped))
		s.computes = s.computes || slices.Contains(one.skipped, false)
		s.overlaps = s.overlaps || !one.area.Empty()
	}
	if form.Output.Cut != nil {
		patches := sieves[len(sieves)-1]
		for i, share := range patches.covered {
			if !patches.skipped[i] {
				s.Shares = append(s.Shares, uint16(math.Round(1e4*share)))
			}
		}
	}
	key := fmt.Sprint(set)
	if _, known := s.sets[key]; !known {
		s.sets[key] = len(s.Sets)
		s.Sets = append(s.Sets, set)
	}
	return sifted{s.sets[key], sieves}, nil
}

// sievesOf returns a sieve for each Grid of p and for its patches, and adds the number of blocks to
// *blocks.
func sievesOf(p *recipe.Image, on raster.MaskPlane, blocks *int) (all []*sieve, _ error) {
	for i, g := range p.Grids() {
		*blocks += g.Across() * g.Down()
		if *blocks > mostMasked {
			return nil, option.Errorf("mask", ": %s has more than %d blocks; use a larger block", g.Code.Op, mostMasked)
		}
		s, ok := newSieve(g, 0, p.Transforms[i].Place, on)
		if !ok {
			return nil, option.Errorf("mask", ": the blocks of %s have no area on INPUT; leave out the operation that flattens it", g.Code.Op)
		}
		all = append(all, s)
	}

	cut := p.Output.Cut
	if cut == nil {
		return all, nil
	}
	covered := kernels.Shape{Width: cut.Across * cut.Stride, Height: cut.Down * cut.Stride}
	cells := &kernels.Grid{Width: cut.Stride, Height: cut.Stride, In: covered}
	s, ok := newSieve(cells, cut.Side-cut.Stride, p.Place(), on)
	if !ok || p.AssumesSize() {
		return nil, option.Errorf("mask", ": the places of the patches on INPUT are unknown in advance; cut them in a job of their own")
	}
	s.covered, s.planes = make([]float64, len(s.skipped)), len(on.Planes)
	return append(all, s), nil
}

// sift reads the part of a mask that lies under the blocks.
func sift(mask *raster.Mask, own raster.MaskPlane, sieves []*sieve) error {
	var area image.Rectangle
	for _, s := range sieves {
		area = area.Union(s.area)
	}
	if area.Empty() {
		return nil
	}
	for _, plane := range own.Planes {
		err := mask.Read(plane, area, func(y int, row raster.MaskRow) {
			for _, s := range sieves {
				s.add(y, row)
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}
