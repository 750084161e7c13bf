package polygons

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"

	"halorun/internal/table"
)

// ErrNoProperty is followed by the name of the property.
var ErrNoProperty = errors.New("no feature has the property")

// Features returns their number, with points and lines.
func (s *Set) Features() int { return s.features }

// Only returns the Set that a file with only one feature would give. Features count from 1, and 0
// stands for all.
func (s *Set) Only(feature int) *Set {
	if feature == 0 {
		return s
	}
	from := func(label int) int {
		return sort.Search(len(s.polygons), func(i int) bool { return int(s.polygons[i].label) >= label })
	}
	own := *s
	own.features, own.points, own.Last = 1, nil, Plane{}
	own.polygons = slices.Clone(s.polygons[from(feature):from(feature+1)])
	for i, p := range own.polygons {
		own.polygons[i].label, own.Last = 1, p.plane
	}
	return &own
}

// Texts returns the value of a property for each feature, or "" where it has none.
func (s *Set) Texts(name string) (table.Type, []string, error) {
	kind, texts := s.Properties.Values(name)
	if ofClass, names := s.Properties.Values(name + "_name"); name == "classification" && names != nil {
		kind, texts = ofClass, names
	}
	if texts == nil && s.features > 0 {
		return kind, nil, fmt.Errorf("%w %.80q; 'ogrinfo -al -so FILE' lists the properties", ErrNoProperty, name)
	}
	return kind, texts, nil
}

// MarkTouching sets the element of each feature that has a corner in the grid, or covers a pixel.
// For any other feature alone, Census returns ErrNoOverlap.
func (d *Drawing) MarkTouching(ctx context.Context, touches []bool) error {
	for _, strip := range d.strips {
		for _, p := range strip {
			touches[p.label-1] = touches[p.label-1] || p.hasCorner
		}
	}
	for spans := range d.Spans(d.bounds) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		for _, span := range spans {
			touches[span.label-1] = true
		}
	}
	return nil
}
