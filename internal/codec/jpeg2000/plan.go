package jpeg2000

import (
	"image"
	"io"
)

// Grid cuts a level into areas of Width × Height pixels that share few code-blocks. Left and Top
// say how far the first area reaches out of the image.
type Grid struct{ Width, Height, Left, Top int }

const (
	mostAreaSide, leastAreaSide = 1024, 128
	mostAreaBytes               = 8 << 20
	// areaShift moves the edges of areas off those of code-blocks. The margins of the wavelet on both sides of an edge
	// then lie in one row of code-blocks instead of two, for the three largest resolutions.
	areaShift = 32
)

// Grid returns the areas in which a level is best read.
func (m *Image) Grid(level int) (g Grid) {
	side := mostAreaSide
	for side > leastAreaSide && side*side*m.pixelBytes() > mostAreaBytes {
		side /= 2
	}
	bounds, step := m.levelBounds(level), m.unit.Mul(1<<level)
	tile, corner := m.firstTile.Size(), divideUp(m.firstTile.Min, step)
	g.Width, g.Left = axis{bounds.Min.X, bounds.Dx(), m.tiles.X, corner.X, tile.X, step.X}.cut(side)
	g.Height, g.Top = axis{bounds.Min.Y, bounds.Dy(), m.tiles.Y, corner.Y, tile.Y, step.Y}.cut(side)
	return g
}

type axis struct {
	start, length    int // in pixels of the level
	tiles, tileStart int
	tileLength, step int // on the reference grid
}

// cut returns the length of areas, near side if it can, and how far the first one starts before the image.
func (a axis) cut(side int) (length, before int) {
	most, tile := side+side/4, a.tileLength/a.step
	if a.tiles > 1 && a.tileLength%a.step == 0 {
		parts := (tile + most - 1) / most
		if tile%parts == 0 {
			length = tile / parts * max(1, side/4/tile)
			return length, (a.start - a.tileStart) % length
		}
	}
	if a.length <= most {
		return a.length, 0
	}
	return side, (a.start + areaShift) % side
}

// Work returns about how much memory one call of Read takes, whatever its area.
func (m *Image) Work(level int) int64 {
	const margins = 32
	g := m.Grid(level)
	width, height := m.Size(level)
	pixels, planes := int64(min(g.Width, width)+margins)*int64(min(g.Height, height)+margins), int64(1)
	if len(m.components) >= 3 { // any tile may have a colour transform
		planes = 3
	}
	return pixels*(4*planes+5) + min(m.size, pixels*int64(m.pixelBytes()), mostWholeBytes) + 256<<10
}

// Kept returns about how much memory all calls of Read share, for tables and for code-blocks between areas.
func (m *Image) Kept(level int) int64 { return m.plannedTables() + m.blockLimit(level) }

func (m *Image) plannedTables() int64 { return max(m.tableLimit(), m.tileTables) }

// estimateTables sets tileTables. A tile's header may override the coding, so the first one counts too.
func (m *Image) estimateTables() error {
	first, c := m.defaults.forTile(), m.src.cursor(m.body)
	parsePartStart(c)
	err := segments(c, markerSOD, func(marker int, body *cursor) error {
		if marker == markerPLT || marker == markerPPT { // they may be long
			return io.EOF
		}
		return first.parse(marker, body)
	})
	if c.err != nil && !isDamage(c.err) {
		return c.err
	}
	m.tileTables = m.tablesFor(&m.defaults)
	if err == nil || err == io.EOF { // Read reports the other errors
		m.tileTables = max(m.tileTables, m.tablesFor(&first))
	}
	return nil
}

// tablesFor estimates the memory of the tables of a tile that is coded with p.
func (m *Image) tablesFor(p *parameters) int64 {
	var precincts, blocks int
	bounds := image.Rectangle{Max: m.firstTile.Size()}.Intersect(image.Rectangle{Max: m.bounds.Size()})
	for i := range m.components {
		c := tileComponent{componentParameters: &p.components[i], component: m.components[i]}
		for r := range c.levels + 1 {
			res := c.resolution(bounds, r)
			precincts = min(precincts+min(count(res.precincts), mostPrecincts), mostPrecincts)
			blocks = min(blocks+res.blockCount(r), mostBlocks)
		}
	}
	return tableBytes(precincts, min(precincts*p.layers, mostPackets), blocks, p.layers)
}

// tableLimit is the memory for the tables of tiles: those of two rows, if they are not too large.
func (m *Image) tableLimit() int64 {
	return min(max(2*m.tileTables*int64(min(m.tiles.X+1, m.tiles.X*m.tiles.Y)), 2<<20), 32<<20)
}

// blockLimit is the memory for code-blocks that several areas need: those of a row of areas, if they are not too many.
func (m *Image) blockLimit(level int) int64 {
	g, tile := m.Grid(level), halved(shrunk(m.firstTile.Intersect(m.bounds), m.unit), level)
	if g.Width >= tile.Dx() && g.Height >= tile.Dy() {
		return 1 << 20
	}
	width, _ := m.Size(level)
	return min(int64(width+2*g.Width)*int64(len(m.components))*2<<10, 32<<20)
}

// A precinct of up to this many bytes is fetched whole, which saves the requests for its headers.
const smallPrecinctBytes = 64 << 10

// Ranges calls add with the bytes of the file that Read needs for an area. It may have to read headers for that, so it
// belongs in storage.Prefetch.Later. It leaves errors to Read.
func (m *Image) Ranges(level int, area image.Rectangle, add func(at, n int64)) {
	d, err := m.directory()
	if err != nil || area.Empty() || !m.has(level, area) {
		return
	}
	q := request{level: level, area: area.Add(m.levelBounds(level).Min)}
	for number := range m.tilesUnder(q) {
		if m.needsAll(number, q) {
			for _, part := range d.parts[number] {
				add(part.at, part.len())
			}
			continue
		}
		t, err := m.keptTile(d, number)
		if t != nil && err == nil {
			err = m.tileRanges(t, q, add)
		}
		if err != nil {
			m.tileCache.Delete(number)
			return
		}
	}
}

func (m *Image) tileRanges(t *tile, q request, add func(at, n int64)) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range t.components {
		for r, parts := range t.windows(i, q.level, m.neededOf(t.number, q, i)) {
			whole := map[*precinct]bool{}
			for _, orientation := range orientations(r) {
				w := window{i, r, orientation, parts[orientation]}
				for p := range t.precinctsUnder(w) {
					whole[p] = whole[p] || t.addPackets(p, w, add)
					if whole[p] {
						continue
					}
					if err := t.readHeaders(p, &m.tolerance); err != nil {
						return err
					}
					for b := range t.blocksUnder(w, p) {
						for _, c := range b.chunks {
							add(c.at, int64(c.length))
						}
					}
				}
			}
		}
	}
	return nil
}

// addPackets adds the packets of a precinct if PLT lists them, and they are small or all needed. It reports
// whether it added them.
func (t *tile) addPackets(p *precinct, w window, add func(at, n int64)) bool {
	var bytes int64
	for _, place := range p.places {
		bytes += place.len()
	}
	res := &t.components[w.component].resolutions[w.resolution]
	needed := cell(p.index, res.bandPrecinct).Intersect(res.band(w.orientation)).In(w.bounds)
	if bytes == 0 || bytes > smallPrecinctBytes && !needed {
		return false
	}
	for _, place := range p.places {
		add(place.at, place.len())
	}
	return true
}
