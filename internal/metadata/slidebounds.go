package metadata

// SlideBounds names the correction for polygons on an image that HasSlideBounds.
const SlideBounds = "bounds of slides"

// HasSlideBounds reports whether polygons count from another corner than the pixels do.
func (m Image) HasSlideBounds() bool { return m.SlideCorner != [2]float64{} }

// FromSlideCorner returns how pixels lie in the coordinates of polygons, given how they lie on level 0.
func (m Image) FromSlideCorner(onFull Placement) Placement {
	onFull[2] -= m.SlideCorner[0]
	onFull[5] -= m.SlideCorner[1]
	return onFull
}
