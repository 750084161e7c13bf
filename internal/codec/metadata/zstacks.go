package metadata

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// ZStacks sorts planes into those that differ only along the z axis, in the order of their first planes.
// Planes are directories or slices, from 0, of which the file has n. The result is nil if the description
// names no axes. bands are those of the first plane.
func ZStacks(description []byte, n, bands int) ([][]int, error) {
	switch {
	case isImageJ(description):
		return readImageJ(description).zStacks(n)
	case isOME(description):
		return omeZStacks(parseTree(description), n, bands)
	}
	return readShape(description, bands).zStacks(n)
}

// CheckPlanes returns an error if a description lists more planes in its own file than n. The arguments are
// those of ZStacks.
func CheckPlanes(description []byte, n, bands int) error {
	switch {
	case isImageJ(description):
		return lacksPlanes("ImageJ", readImageJ(description).planes(), n)
	case !isOME(description):
		return lacksPlanes("tifffile", readShape(description, bands).planes(), n)
	}
	root := parseTree(description)
	if root == nil {
		return nil
	}
	for _, m := range omeImages(root, bands) {
		for _, b := range m.blocks(root.get("UUID")) {
			if _, ok := m.planeOf(b, max(n, b.count("IFD", 0))); ok {
				return fmt.Errorf("the OME-XML lists more planes in this file than the %d that can be read", n)
			}
		}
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

func (d imageJ) count(name string) int { return max(1, countOr(d.value(name), 1)) }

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

func omeZStacks(root *node, n, bands int) (stacks [][]int, err error) {
	if root == nil {
		return nil, errors.New("the OME-XML is damaged or too large, so the axes are unknown")
	}
	if len(root.all("BinaryOnly")) > 0 {
		return nil, errors.New("the axes are in the OME-XML of another file")
	}
	taken, images := make([]bool, n), omeImages(root, bands)
	if !slices.ContainsFunc(images, func(m omeImage) bool { return m.sizes != [3]int{1, 1, 1} }) {
		return nil, nil
	}
	for _, m := range images {
		found := make(map[[2]int]map[int]int) // by channel and time, then by z
		for _, b := range m.blocks(root.get("UUID")) {
			for directory := b.count("IFD", 0); directory < n; directory++ {
				at, ok := m.planeOf(b, directory)
				if !ok {
					break
				}
				if taken[directory] {
					return nil, errors.New("the OME-XML lists several planes for one page; some may be in other files")
				}
				key := [2]int(at[1:])
				taken[directory] = true
				if found[key] == nil {
					found[key] = make(map[int]int)
				}
				found[key][at[0]] = directory
			}
		}
		for _, planes := range found {
			if len(planes) < m.sizes[0] {
				return nil, fmt.Errorf("the OME-XML lists %d planes along z, but this file lacks some", m.sizes[0])
			}
			stacks = append(stacks, slices.Sorted(maps.Values(planes)))
		}
	}
	slices.SortFunc(stacks, func(a, b []int) int { return a[0] - b[0] })
	return stacks, nil
}
