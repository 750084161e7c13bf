package metadata

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"halorun/internal/metadata/xmltext"
)

// ZStacks sorts directories into those that differ only along the z axis, in the order of their first ones. The result
// is nil if the description names no axes.
func (c *Contents) ZStacks() ([][]int, error) {
	switch {
	case isImageJ(c.text):
		return readImageJ(c.text).zStacks(c.stored)
	case c.isOME:
		return c.ome.zStacks()
	}
	return readShape(c.text, c.bands(0)).zStacks(c.stored)
}

// CheckPlanes returns an error if the description lists more planes in its own file than that has.
func (c *Contents) CheckPlanes() error {
	switch {
	case isImageJ(c.text):
		return lacksPlanes("ImageJ", readImageJ(c.text).planes(), c.stored)
	case !c.isOME:
		return lacksPlanes("tifffile", readShape(c.text, c.bands(0)).planes(), c.stored)
	case c.ome != nil && slices.Contains(c.ome.beyond, true):
		return fmt.Errorf("the OME-XML lists more planes in this file than the %d that can be read", c.stored)
	}
	return nil
}

func lacksPlanes(program string, listed, n int) error {
	if listed > n {
		return fmt.Errorf("%s's description lists %d planes, but only %d can be read", program, listed, n)
	}
	return nil
}

// shape holds those axes of tifffile's description along which the pages lie, the slowest first.
type shape struct {
	Shape []int
	Axes  string
}

// readShape returns no axes unless the description names them.
func readShape(description []byte, bands int) (s shape) {
	if json.Unmarshal(description, &s) != nil || len(s.Axes) != len(s.Shape) || slices.ContainsFunc(s.Shape, func(n int) bool { return n < 1 }) {
		return shape{}
	}
	n := max(0, strings.Index(s.Axes, "YX"))
	if n > 0 && n == len(s.Axes)-2 && bands > 1 && s.Shape[n-1] == bands { // the bands are stored in planes
		n--
	}
	return shape{s.Shape[:n], s.Axes[:n]}
}

func (s shape) planes() int {
	n := 1.
	for _, size := range s.Shape {
		n *= float64(size)
	}
	return int(min(n, math.MaxInt32))
}

func (s shape) zStacks(n int) (stacks [][]int, err error) {
	switch all := s.planes(); {
	case all > n:
		return nil, lacksPlanes("tifffile", all, n)
	case all == 1 || strings.Trim(s.Axes, "QI") == "": // these letters stand for unknown axes
		return nil, nil
	case all < n:
		return nil, errors.New("the axes in tifffile's description do not match the pages")
	}
	z := strings.Index(s.Axes, "Z")
	if z < 0 {
		return alongZ(n, 1, 1), nil
	}
	return alongZ(n, s.Shape[z], shape{Shape: s.Shape[z+1:]}.planes()), nil
}

// alongZ sorts n planes into stacks of a depth, whose planes lie step apart.
func alongZ(n, depth, step int) [][]int {
	stacks := make([][]int, n/depth)
	for plane := range n {
		i := plane/(step*depth)*step + plane%step
		stacks[i] = append(stacks[i], plane)
	}
	return stacks
}

func (d imageJ) count(name string) int { return max(1, xmltext.CountOr(d.value(name), 1)) }

func (d imageJ) planes() int {
	return max(d.count("images"), shape{Shape: []int{d.count("channels"), d.count("slices"), d.count("frames")}}.planes())
}

func (d imageJ) zStacks(n int) (stacks [][]int, err error) {
	channels, depth, frames := d.count("channels"), d.count("slices"), d.count("frames")
	switch all := channels * depth * frames; {
	case d.planes() > n:
		return nil, lacksPlanes("ImageJ", d.planes(), n)
	case all == 1:
		return nil, nil
	case all < n || cmp.Or(strings.ToLower(d.value("order")), "czt") != "czt":
		return nil, errors.New("the axes in ImageJ's description do not match the pages")
	}
	return alongZ(n, depth, channels), nil
}

func (x *omeIndex) zStacks() (stacks [][]int, err error) {
	switch {
	case x == nil:
		return nil, errDamagedOME
	case len(x.root.ChildrenNamed("BinaryOnly")) > 0:
		return nil, errAxesAway
	case !slices.ContainsFunc(x.images, func(m omeImage) bool { return m.sizes != [3]int{1, 1, 1} }):
		return nil, nil
	case x.shared:
		return nil, errors.New("the OME-XML lists several planes for one page; some may be in other files")
	}
	last := make(map[omeClaim]int) // a plane may be listed twice
	for directory, claim := range x.claims {
		last[claim] = directory
	}
	numbers := make(map[omeClaim]int) // of the stacks, by their planes at z 0
	for directory, claim := range x.claims {
		if claim.image == 0 || last[claim] != directory {
			continue
		}
		claim.plane[0] = 0
		if _, known := numbers[claim]; !known {
			numbers[claim], stacks = len(stacks), append(stacks, nil)
		}
		stacks[numbers[claim]] = append(stacks[numbers[claim]], directory)
	}
	for _, stack := range stacks {
		if depth := x.images[x.claims[stack[0]].image-1].sizes[0]; len(stack) < depth {
			return nil, fmt.Errorf("the OME-XML lists %d planes along z, but this file lacks some", depth)
		}
	}
	return stacks, nil
}
