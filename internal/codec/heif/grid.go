package heif

import "math"

// Grid is the colours or the alpha of a HEIC, as tiles of equal size. A plain image has one tile.
type Grid struct {
	Tiles                          []Tile // row by row
	Columns, TileWidth, TileHeight int
	Crop                           image // of the joined tiles
	// The crop is transposed first, and then mirrored left to right and flipped upside down.
	Transposes, Mirrors, Flips bool
	HasMirror                  bool // as a property, whatever the rotations do
}

// Tile is a coded picture of H.265.
type Tile struct {
	HasMatrix bool // otherwise that of the stream counts
	Matrix    int  // as in H.273
	FullRange bool
	item      *item
}

// Grid returns the tiles that Wrapper shows to libheif. It returns nil if the image is put together
// in another way, or is inconsistent.
func (m *Image) Grid(alpha bool) *Grid {
	img := m.items.all[m.shown(alpha)]
	width, height := img.size()
	g, tiles := &Grid{Columns: 1}, []int{m.shown(alpha)}
	if img.kind == "grid" {
		b, _ := m.items.read(img, 12) // after an error, the fields are missing
		f := fields{b: b}
		version, size, rows := f.u8(), sizes[f.u8()&1 != 0], f.u8()+1
		g.Columns, tiles = f.u8()+1, img.tiles
		if version != 0 || f.number(size) != uint64(width) || f.number(size) != uint64(height) || len(tiles) != rows*g.Columns {
			return nil
		}
	}
	for i, id := range tiles {
		it := m.items.all[id]
		if it == nil || it.kind != "hvc1" || it != img && len(it.only("clap", "irot", "imir")) > 0 {
			return nil
		}
		w, h := it.size()
		if i > 0 && (w != g.TileWidth || h != g.TileHeight) {
			return nil
		}
		g.TileWidth, g.TileHeight = w, h
		colours, ok := matrix(it, img)
		if alpha {
			colours, ok = asRGB, true
		}
		f := fields{b: colours.data}
		f.take(8)
		g.Tiles = append(g.Tiles, Tile{ok, f.u16(), f.u8()&128 != 0, it})
		if ok && f.err != nil {
			return nil
		}
	}
	covers := func(n, tile, size int) bool { return (n-1)*tile < size && size <= n*tile }
	if !covers(g.Columns, g.TileWidth, width) || !covers(len(tiles)/g.Columns, g.TileHeight, height) {
		return nil
	}
	g.Crop = image{0, 0, width, height}
	if !g.arrange(img.traits) {
		return nil
	}
	if w, h := g.size(); w != m.Width || h != m.Height {
		return nil
	}
	return g
}

// size returns the size that an item declares, or zeros.
func (it *item) size() (width, height int) {
	f := fields{b: it.trait("ispe")}
	f.version()
	return int(f.u32()), int(f.u32())
}

// size returns the size after cropping and turning.
func (g *Grid) size() (width, height int) {
	if g.Transposes {
		return g.Crop.Height, g.Crop.Width
	}
	return g.Crop.Width, g.Crop.Height
}

// arrange applies the properties in their order, and reports whether it knows libheif's result.
func (g *Grid) arrange(traits []box) bool {
	for _, p := range traits {
		f := fields{b: p.data}
		switch p.kind {
		case "irot":
			for range f.u8() & 3 { // counter-clockwise
				g.Transposes, g.Mirrors, g.Flips = !g.Transposes, g.Flips, !g.Mirrors
			}
		case "imir":
			sideways := f.u8()&1 == 1
			g.Mirrors, g.Flips, g.HasMirror = g.Mirrors != sideways, g.Flips == sideways, true
		case "clap":
			if !g.crop(&f) {
				return false
			}
		}
		if f.err != nil {
			return false
		}
	}
	return true
}

// crop applies a clean aperture of whole pixels. Libheif rounds its left edge down and its top edge
// up, and loses precision with larger numbers.
func (g *Grid) crop(f *fields) bool {
	var halves [4]int // of pixels: width, height, and the distance between the centres
	for i := range halves {
		n, d := int(int32(f.u32())), int(f.u32())
		if d != 1 && (d != 2 || i < 2) {
			return false
		}
		halves[i] = 2 * n / d
	}
	width, height := g.size()
	c := image{halves[2] + width - halves[0]/2, halves[3] + height - halves[1]/2, halves[0] / 2, halves[1] / 2}
	if min(c.X, c.Y) < 0 || min(c.Width, c.Height) < 1 || max(width, height) > math.MaxInt16/2 {
		return false
	}
	c.X, c.Y = c.X/2, (c.Y+1)/2
	if c.X+c.Width > width || c.Y+c.Height > height {
		return false
	}
	g.Crop = g.Source(c.X, c.Y, c.Width, c.Height)
	return true
}

// Source returns the part of the joined tiles that becomes a part of the turned image.
func (g *Grid) Source(x, y, width, height int) image {
	wholeWidth, wholeHeight := g.size()
	if g.Mirrors {
		x = wholeWidth - x - width
	}
	if g.Flips {
		y = wholeHeight - y - height
	}
	if g.Transposes {
		x, y, width, height = y, x, height, width
	}
	return image{g.Crop.X + x, g.Crop.Y + y, width, height}
}

// Units reads the NAL units of a tile, those of its configuration first. It returns nil if they are damaged.
func (m *Image) Units(t Tile) (units [][]byte) {
	config := fields{b: append([]byte(nil), t.item.trait("hvcC")...)} // the caller may overwrite them
	config.take(22)
	for range config.u8() {
		config.u8()
		for n := config.u16(); n > 0 && config.err == nil; n-- {
			units = append(units, config.take(config.u16()))
		}
	}
	b, err := m.items.read(t.item, uint64(m.size))
	data := fields{b: b, err: err}
	for len(data.b) > 0 && len(units) < mostUnits {
		units = append(units, data.take(int(data.u32())))
	}
	if config.err != nil || data.err != nil || len(units) >= mostUnits {
		return nil
	}
	return units
}

// mostUnits limits the memory for the list of a tile's units, of which phones write fewer than ten.
const mostUnits = 100
