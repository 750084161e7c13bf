package metadata

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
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
	return nil, nil
}

func (d imageJ) zStacks(n int) (stacks [][]int, err error) {
	count := func(name string) int { return max(1, countOr(d.value(name), 1)) }
	channels, depth, frames := count("channels"), count("slices"), count("frames")
	switch all := channels * depth * frames; {
	case max(all, count("images")) > n:
		return nil, fmt.Errorf("ImageJ's description lists %d planes, but only %d can be read", max(all, count("images")), n)
	case all == 1:
		return nil, nil
	case all < n || cmp.Or(strings.ToLower(d.value("order")), "czt") != "czt":
		return nil, errors.New("the axes in ImageJ's description do not match the pages")
	}
	stacks = make([][]int, channels*frames)
	for plane := range n {
		i := plane/(channels*depth)*channels + plane%channels
		stacks[i] = append(stacks[i], plane)
	}
	return stacks, nil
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
				if taken[directory] = true; found[key] == nil {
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
