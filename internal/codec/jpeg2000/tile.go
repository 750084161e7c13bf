package jpeg2000

import (
	"image"
	"sync"

	"halorun/internal/codec/jpeg"
)

// tile is the layout of a tile, and what has been read of its packets' headers.
type tile struct {
	parameters
	number     int
	bounds     image.Rectangle
	src        *source
	components []tileComponent
	precincts  []precinct
	blockCount int
	order      []int32 // the precinct of each packet
	short      bool    // order lacks packets for which there is no data
	cut        bool    // packets that are missing were lost, not left out by the encoder

	mu        sync.Mutex // for the headers of packets
	bodies    []body     // that are left to read in sequence; none if precincts know their packets
	next      int        // index in order
	additions []addition
	refused   error // ends all reading of headers
}

// body is the packets of one tile-part.
type body struct {
	header, data *cursor
	lengths      pieces // from PLT
}

type tileComponent struct {
	*componentParameters
	component
	resolutions []resolution // from the smallest
}

type resolution struct {
	bounds    image.Rectangle
	precinct  image.Point     // size
	precincts image.Rectangle // indices
	first     int             // index in tile.precincts
	// The sizes of precincts and code-blocks in the subbands
	bandPrecinct, block image.Point
}

type precinct struct {
	index         image.Point
	component     uint16
	resolution    uint8
	packets, read uint16      // how many it has, and of how many the header is read
	places        []span      // of the packets that are not read, if PLT lists them
	grids         []blockGrid // nil while all packets were empty
}

// orientations returns the orientations of the subbands that a resolution adds.
func orientations(r int) []int {
	all := []int{0, 1, 2, 3}
	if r == 0 {
		return all[:1]
	}
	return all[1:]
}

func (r *resolution) band(orientation int) image.Rectangle {
	if orientation == 0 {
		return r.bounds
	}
	return bandOf(r.bounds, orientation)
}

func (r *resolution) blockCount(index int) (n int) {
	for _, orientation := range orientations(index) {
		n += count(cellsUnder(r.band(orientation), r.block))
	}
	return n
}

// loadTile reads the headers of a tile's parts. Of a damaged tile it returns what can be used, which may be nil.
func (m *Image) loadTile(number int, d *directory, src *source) (*tile, error) {
	t := &tile{parameters: m.defaults.forTile(), number: number, bounds: m.tileBounds(number), src: src, cut: d.cut}
	parts, bytes := d.parts[number], int64(0)
	for _, part := range parts {
		err := t.addPart(part, len(parts))
		if err != nil {
			if err := m.tolerance.accept(jpeg.Incomplete, err); err != nil {
				return nil, err
			}
			break
		}
		last := t.bodies[len(t.bodies)-1]
		bytes += last.header.len() // each packet has at least one
	}
	if len(t.bodies) == 0 {
		return nil, m.tolerance.accept(jpeg.Incomplete, errShort)
	}
	if m.tablesFor(&t.parameters) > m.plannedTables() {
		return nil, unsupported("far more precincts or code-blocks in tile %d than in the first", number)
	}
	if err := t.layOut(m.components, m.size); err != nil {
		return nil, m.tolerance.accept(jpeg.Incomplete, err)
	}
	if err := t.orderPackets(int(min(bytes, mostPackets))); err != nil {
		return nil, err
	}
	if len(t.order) == mostPackets {
		return nil, unsupported("%d packets or more in a tile", mostPackets)
	}
	t.placePackets()
	if t.short && t.cut {
		return t, m.tolerance.accept(jpeg.Incomplete, errShort)
	}
	return t, nil
}

func (t *tile) addPart(part tilePart, parts int) error {
	c := t.src.cursor(part.span)
	start := parsePartStart(c)
	if start.tile != t.number || start.index != len(t.bodies)%256 { // OpenJPEG may write more than 256
		c.fail(damaged("part %d of tile %d is not at byte %d", len(t.bodies), t.number, part.at))
	}
	if part.lost {
		c.fail(damaged("its PPM marker is too short for tile %d", t.number))
	}
	t.cut = t.cut || start.count > parts
	next := body{header: c, data: c}
	var ppt pieces
	err := segments(c, markerSOD, func(marker int, body *cursor) error {
		switch marker {
		case markerPLT:
			next.lengths.add(body)
		case markerPPT:
			ppt.add(body)
		}
		return t.parse(marker, body)
	})
	if err != nil {
		return err
	}
	if ppt != nil {
		part.headers = ppt.joined()
	}
	if part.headers != nil {
		next.header = over(part.headers)
	}
	t.bodies = append(t.bodies, next)
	return nil
}

// The tables of a tile may take some memory whatever the size of the file, since plain areas need almost no bytes.
const (
	freePrecincts, mostPrecincts = 1 << 17, 1 << 23
	freeBlocks, mostBlocks       = 1 << 21, 1 << 25
	mostPackets                  = 1 << 26
)

// layOut divides the tile into resolutions and precincts.
func (t *tile) layOut(components []component, fileSize int64) error {
	precinctLimit := int(min(freePrecincts+fileSize, mostPrecincts))
	blockLimit := int(min(freeBlocks+fileSize/4, mostBlocks))
	t.components = make([]tileComponent, len(components))
	precincts, resolutions := 0, 0
	for i := range t.components {
		c := &t.components[i]
		c.componentParameters, c.component = &t.parameters.components[i], components[i]
		if len(c.steps) == 0 || !c.derived && len(c.steps) <= 3*c.levels {
			return damaged("its quantisation lacks subbands")
		}
		if t.colours && i < 3 && (c.step != components[0].step || c.reversible != t.components[0].reversible) {
			return damaged("its colour transform joins components that differ")
		}
		c.resolutions = make([]resolution, c.levels+1)
		for r := range c.resolutions {
			res := c.resolution(t.bounds, r)
			res.first = precincts
			c.resolutions[r] = res
			precincts, resolutions = precincts+count(res.precincts), resolutions+1
			t.blockCount += res.blockCount(r)
			if precincts+resolutions > precinctLimit || t.blockCount > blockLimit {
				return unsupported("more than %d precincts or %d code-blocks in a tile", precinctLimit, blockLimit)
			}
		}
	}
	t.precincts = make([]precinct, 0, precincts)
	for i, c := range t.components {
		for r, res := range c.resolutions {
			for index := range points(res.precincts) {
				t.precincts = append(t.precincts, precinct{index: index, component: uint16(i), resolution: uint8(r)})
			}
		}
	}
	return nil
}

func (c *tileComponent) resolution(tile image.Rectangle, r int) resolution {
	res := resolution{bounds: halved(shrunk(tile, c.step), c.levels-r), precinct: image.Pt(1<<15, 1<<15)}
	if c.precincts != nil {
		res.precinct = powers(image.Pt(int(c.precincts[r]&15), int(c.precincts[r]>>4)))
	}
	res.precincts, res.bandPrecinct = cellsUnder(res.bounds, res.precinct), res.precinct
	if r > 0 {
		res.bandPrecinct = res.precinct.Div(2)
	}
	res.block = image.Pt(min(1<<c.block.X, res.bandPrecinct.X), min(1<<c.block.Y, res.bandPrecinct.Y))
	return res
}

func (t *tile) makeGrids(p *precinct) {
	res := &t.components[p.component].resolutions[p.resolution]
	all := orientations(int(p.resolution))
	p.grids = make([]blockGrid, len(all))
	for i, orientation := range all {
		indices := cellsUnder(cell(p.index, res.bandPrecinct).Intersect(res.band(orientation)), res.block)
		if !indices.Empty() {
			size := indices.Size()
			p.grids[i] = blockGrid{indices, make([]block, count(indices)), newTagTree(size), newTagTree(size)}
		}
	}
}

// tableBytes estimates the memory of the tables of a tile, once all headers are read.
func tableBytes(precincts, packets, blocks, layers int) int64 {
	return int64(4096 + 500*precincts + 20*packets + blocks*(48+16*min(layers, 16)))
}
