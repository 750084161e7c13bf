package label

import (
	"slices"

	"halorun/internal/rowbuf"
)

// A sweep works on layers of nodes, in which a node touches only nodes of the layers above and below it.
// Layers are rows of runs, or summaries of bands with their open objects. Nodes are in the order of their
// first pixels. A sweep holds two layers at a time, and leaves a record of 32 bits for each node:
//
//  1. join goes down. It finds the nodes of a layer that are connected through the layers above, and
//     adds up their areas. At the last layer of an object it knows whether the object is kept.
//  2. gather goes up. It adds the connections through the layers below. Then each object has one leading
//     node in each of its layers, and gather can count the objects.
//  3. number goes down again. A leading node to which none points from above begins a new object. The
//     labels replace the records.
type sweep struct {
	layout
	// For join, of the layer above and the present one: each node's parent, which is never a later node,
	// and the area of its object so far. Finished layers have only roots as parents.
	parentAbove, parent []uint32
	areaAbove, area     []uint64
	records             []uint32 // of the layer above
	openAreas           []uint64 // by the index in the record
	hugeAreas           []uint64 // of closed objects, in their order, where the index is too small for them
	// For gather, of the layer below and the present one. The leading node of an object is its
	// first node in the layer. Its fate is the record with which the object ends further down: of
	// kind ends or dropped. The fate of another node of the object is follows with the leading
	// node's index. gather changes ends in fateBelow to continues if the object reaches up into the
	// present layer, so the remaining ends are the objects that begin in the layer below.
	fateBelow, fate []uint32
	closed          uint64   // objects that begin below the present layer
	opened          []opener // the open ones among them, from the last to the first
	// For number, by node: handed has the labels that the layer above passed to the present layer,
	// and handing those for the layer below. 1<<32 is added, to tell label 0 from no label.
	handed, handing []uint64
	count           uint32   // the latest label
	given           []uint32 // the labels of the open objects that have not begun
	ranking         *ranking // gets the closed objects
}

// A record has a kind and an index.
const (
	follows   = iota << 30 // the node belongs to the earlier node of its layer at index
	continues              // its object has the node at index in the layer below
	ends                   // its object has no node below; the index is for openAreas, or else the area
	dropped                // its object gets no label

	kindBits  = 3 << 30
	open      = 1 << 29 // the object touches another band
	indexBits = open - 1
)

// mostIndexedArea is a variable for tests.
var mostIndexedArea uint64 = indexBits

// opener is an open object, and the number of closed ones that begin after it.
type opener struct {
	index uint32
	after uint64
}

// reset prepares the sweep for a first layer.
func (s *sweep) reset() {
	s.parent, s.openAreas, s.fate, s.closed, s.opened = s.parent[:0], s.openAreas[:0], s.fate[:0], 0, s.opened[:0]
	s.hugeAreas = nil
}

// begin begins join for a layer of n nodes, and returns their areas for the caller to fill.
func (s *sweep) begin(n int) (areas []uint64) {
	s.parentAbove, s.parent = s.parent, rowbuf.Resized(s.parentAbove, n)
	s.areaAbove, s.area = s.area, rowbuf.Resized(s.areaAbove, n)
	s.records = rowbuf.Resized(s.records, len(s.parentAbove))
	clear(s.records)
	for i := range s.parent {
		s.parent[i] = uint32(i)
	}
	return s.area
}

// connect joins the nodes of runs that touch. The Label of a run is its node. marks are those of runs.
func (s *sweep) connect(above, runs []Span, marks []byte) {
	reach, first := uint32(0), 0
	if s.Diagonal {
		reach = 1
	}
	roots, records, parent := s.parentAbove, s.records, s.parent
	for _, run := range runs {
		for first < len(above) && above[first].Hi+reach <= run.Lo {
			first++
		}
		for _, other := range above[first:] {
			if other.Lo >= run.Hi+reach {
				break
			}
			if s.ByValue && !s.alike(marks, unlikeAbove, run, other) {
				continue
			}
			if record := &records[roots[other.Label]]; *record == 0 {
				*record = continues | run.Label
			} else {
				a, b := root(parent, *record&indexBits), root(parent, run.Label)
				parent[max(a, b)] = min(a, b)
			}
		}
	}
}

func root(parent []uint32, node uint32) uint32 {
	for parent[node] != node {
		parent[node] = parent[parent[node]]
		node = parent[node]
	}
	return node
}

// join finishes a layer, and returns the records of the layer above it until the next begin. A layer
// without nodes must follow the last one.
func (s *sweep) join() []uint32 {
	parent, area, records := s.parent, s.area, s.records
	add := func(node uint32, more uint64) { area[node] = joined(area[node], more) }
	for i, leader := range s.parentAbove {
		switch all := s.areaAbove[i]; {
		case leader != uint32(i):
			records[i] = follows | leader
		case records[i] != 0:
			add(records[i]&indexBits, all)
		case all&openArea != 0:
			records[i] = ends | open | uint32(len(s.openAreas))
			s.openAreas = append(s.openAreas, all&^openArea)
		case s.Keeps(all):
			records[i] = ends | uint32(min(all, mostIndexedArea))
			if all >= mostIndexedArea {
				s.hugeAreas = append(s.hugeAreas, all)
			}
		default:
			records[i] = dropped
		}
	}
	for i, p := range parent {
		if p != uint32(i) {
			parent[i] = parent[p]
			add(parent[i], area[i])
		}
	}
	return records
}

// gather completes the records of a layer, and counts the objects that begin in the layer below it. A layer
// without nodes must follow the uppermost one.
func (s *sweep) gather(records []uint32) {
	s.fateBelow, s.fate = s.fate, rowbuf.Resized(s.fateBelow, len(records))
	below, fate := s.fateBelow, s.fate
	for i, record := range records {
		switch node := record & indexBits; record & kindBits {
		case follows:
			if fate[node]&kindBits == follows {
				record = fate[node]
			}
			fate[i] = record
		case continues:
			if below[node]&kindBits == follows {
				node = below[node]
			}
			switch end := below[node]; end & kindBits {
			case ends: // the first node of this layer that leads there
				records[i], fate[i], below[node] = continues|end&open|node, end, continues|uint32(i)
			case continues:
				records[i], fate[i] = follows|end&indexBits, follows|end&indexBits
			default:
				records[i], fate[i] = dropped, dropped
			}
		default:
			fate[i] = record
		}
	}
	for _, end := range slices.Backward(below) {
		if end&^indexBits == ends {
			s.closed++
		} else if end&^indexBits == ends|open {
			s.opened = append(s.opened, opener{end & indexBits, s.closed})
		}
	}
}

// openObjects returns the index of each node's object in the layer that gather had last. All must be open.
func (s *sweep) openObjects() []uint32 {
	all := make([]uint32, len(s.fate))
	for i, end := range s.fate {
		if end&kindBits == follows {
			end = s.fate[end]
		}
		all[i] = end & indexBits
	}
	return all
}

// beginNumbers prepares number for layers of at most n nodes, after count objects.
func (s *sweep) beginNumbers(n int, count uint32, given []uint32) {
	s.handed, s.handing, s.count, s.given = rowbuf.Resized(s.area, n), rowbuf.Resized(s.areaAbove, n), count, given
	s.area, s.areaAbove = s.handed, s.handing // they share their memory
	clear(s.handed)
	clear(s.handing)
}

// number replaces the records of a layer by labels. gaps has the number of other objects that begin just
// before each node; it may be nil.
func (s *sweep) number(records, gaps []uint32) {
	s.handed, s.handing = s.handing, s.handed
	handed, handing, count := s.handed, s.handing, s.count
	for i, record := range records {
		if gaps != nil {
			count += gaps[i]
		}
		var label uint32
		switch kind := record & kindBits; {
		case kind == follows:
			label = records[record]
		case kind == dropped:
		case handed[i] != 0:
			label, handed[i] = uint32(handed[i]), 0
		case record&open != 0:
			label, s.given = s.given[0], s.given[1:]
			count = max(count, label) // it is new unless it began in an earlier band
		default:
			count++
			label = count
		}
		records[i] = label
		if record&kindBits == continues {
			handing[record&indexBits] = 1<<32 | uint64(label)
		} else if s.Largest > 0 && record&^indexBits == ends {
			s.rank(label, uint64(record&indexBits))
		}
	}
	s.count = count
}

// rank passes on a closed object, with the area that its last record has.
func (s *sweep) rank(label uint32, area uint64) {
	if area == mostIndexedArea {
		area, s.hugeAreas = s.hugeAreas[0], s.hugeAreas[1:]
	}
	s.ranking.offer(label, area)
}
