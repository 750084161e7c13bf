package kernels

import (
	"slices"

	"halorun/internal/codec/alpha"
	"halorun/internal/colour"
)

// AddsTransparency reports whether the chain adds pixels that are not opaque to a picture with alpha.
func (c Chain) AddsTransparency() bool {
	return slices.ContainsFunc(c, func(call Call) bool {
		s := call.filling()
		return len(s) != 0 && len(s) != 3 && s[len(s)-1] < white // see pixelWithAlpha
	})
}

// Flattened returns stages that put the result of StagesWithAlpha in front of the background, if there
// is one. A grey result becomes RGB if the background is coloured, unless KeepsGrey is set.
func (c Canvas) Flattened(stages []Stage) []Stage {
	if c.Background == nil {
		return stages
	}
	list, back := stageList(slices.Clone(stages)), *c.Background
	colours := list.out().Channels - 1
	if c.KeepsGrey && colours == 1 {
		v := grayOf(back[0], back[1], back[2])
		back = colour.RGB{v, v, v}
	}
	n := alpha.Use{Background: &back}.Channels(colours)
	list.add(bytewise(n, func(dst, src []byte) {
		for ; len(dst) >= n; dst, src = dst[n:], src[colours+1:] {
			for i := range n {
				dst[i] = byte(alpha.Blend(uint32(src[min(i, colours-1)]), uint32(src[colours]), uint32(back[i]), white))
			}
		}
	}))
	list[len(list)-1].OutPixel.Alpha = false
	return list
}
