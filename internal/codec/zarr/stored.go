package zarr

import (
	"image"
	"path"
	"slices"
	"strings"
)

const (
	// manyFiles is the number of a page's files from which a listing is worth its cost, even if it takes requests or
	// has the names of many other pages.
	manyFiles = 1 << 10
	// otherPages is the most names that are listed for each file that a page may have.
	otherPages = 16
	// mostRemoteNames limits a listing whose requests follow each other.
	mostRemoteNames = 1 << 17
	// mostIndexed limits the entries of the shards' indexes that are looked at.
	mostIndexed = 1 << 20
)

// Stored returns areas outside of which the page has only the fill value. It lists the array's folder, and gives up on
// any doubt. The listing must end with an error if it leaves out a name, such as that of a broken link.
func (p *Plane) Stored(list Lister) (areas []image.Rectangle, known bool) {
	files, known := p.storedFiles(list)
	if !known {
		return nil, false
	}
	c, m := p.files, p.image
	_, across := c.files(m.x)
	_, down := c.files(m.y)
	if c.shards != nil && m.remote == nil && len(files) <= mostIndexed/(c.shards.indexBytes()/indexEntryBytes) {
		return p.storedInShards(files)
	}
	for _, first := range files {
		areas = append(areas, p.areaOf(first, across, down))
	}
	return areas, true
}

// areaOf returns the pixels of some chunks, from the given one on.
func (p *Plane) areaOf(chunk []int, across, down int) image.Rectangle {
	x, y := chunk[p.image.x], chunk[p.image.y]
	return image.Rect(x*p.x.size, y*p.y.size, (x+across)*p.x.size, (y+down)*p.y.size)
}

// inPage reports whether a page has all values along an axis.
func (m *Image) inPage(axis int) bool { return axis == m.x || axis == m.y || axis == m.band }

// storedFiles returns the page's first chunk in each of its files.
func (p *Plane) storedFiles(list Lister) (files [][]int, known bool) {
	most := p.mostNames()
	if most == 0 {
		return nil, false
	}
	c, described := p.files, false // a listing without the metadata is not that of the array
	for name, err := range list(c.folder) {
		most--
		if err != nil || most < 0 {
			return nil, false
		}
		if path.Base(name) == "zarr.json" || strings.HasPrefix(path.Base(name), ".z") {
			described = true
			continue
		}
		chunk, _ := c.chunkNamed(name)
		if chunk == nil {
			return nil, false
		}
		if p.moveToPage(chunk) {
			files = append(files, chunk)
		}
	}
	return files, described
}

// mostNames returns how long a listing may be, or 0 if none is worth its time.
func (p *Plane) mostNames() int {
	const probes, metadataFiles = 16, 4
	c, m, own := p.files, p.image, 1
	if c.flat != nil {
		return 0
	}
	for axis := range c.shape {
		if m.inPage(axis) {
			count, _ := c.files(axis)
			own *= count
		}
	}
	isMissing := func(chunk []int) bool { return c.probe(chunk) == NoChunk }
	switch {
	case own < manyFiles && (m.remote != nil || c.fileCount() > otherPages*own):
		return 0
	case own >= manyFiles && !slices.ContainsFunc(c.sample()[:probes], isMissing):
		return 0
	case m.remote != nil:
		return min(otherPages*own, mostRemoteNames)
	}
	return otherPages*own + metadataFiles*m.Bands
}

// moveToPage turns the first chunk of a file into the page's first chunk in it, and reports whether there is one.
func (p *Plane) moveToPage(chunk []int) bool {
	for axis, first := range chunk {
		if p.image.inPage(axis) {
			continue
		}
		_, chunks := p.files.files(axis)
		if p.chunkAt[axis]/chunks != first/chunks {
			return false
		}
		chunk[axis] = p.chunkAt[axis]
	}
	return true
}

// storedInShards returns the areas of the chunks that the given shards store. It reads the index of
// each shard.
func (p *Plane) storedInShards(shards [][]int) (areas []image.Rectangle, known bool) {
	var open openFiles
	defer open.keep(0)
	m, within := p.image, p.files.shards.chunks
	across, down, bands := within[m.x], within[m.y], 1
	if m.band >= 0 {
		bands = within[m.band]
	}
	for _, first := range shards {
		chunk := slices.Clone(first)
		for i := range across * down * bands {
			chunk[m.x], chunk[m.y] = first[m.x]+i%across, first[m.y]+i/across%down
			if m.band >= 0 {
				chunk[m.band] = first[m.band] + i/across/down
			}
			_, stored, err := p.files.find(chunk, &open)
			if err != nil {
				return nil, false
			}
			if stored != nil {
				areas = append(areas, p.areaOf(chunk, 1, 1))
			}
		}
	}
	return areas, true
}
