package zarr

import (
	"errors"
	"io/fs"
	"iter"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Lister yields the files at any depth below a folder of a Zarr, by their paths within that folder. An error is
// its last value.
type Lister func(folder string) iter.Seq2[string, error]

// Found is the result of a search for any chunk of an array.
type Found byte

// Results of a search.
const (
	Unsearched Found = iota
	NoChunk
	NoneInSample // none of a sample; the array is large and cannot be listed
	Chunk        // named as the metadata says
	NestedChunk  // in folders, although the metadata does not say so
	Unreadable   // reading will report why
)

// mostProbes is how many files are tried in an array that cannot be listed.
const mostProbes = 256

// searches has the results for distant arrays, since a stack opens its input again for each page.
var searches cache[[2]any]

// Search looks for a chunk of a level. Missing chunks have the fill value, so nothing else tells an empty image
// from a Zarr whose chunks are absent or have other names. It must be called before the level is read. known is
// the result of an earlier search, or Unsearched.
func (m *Image) Search(level int, list Lister, known Found) Found {
	c := m.Levels[level].files
	c.searched.Do(func() {
		c.found = known
		if known == Unsearched {
			c.found = m.search(c, list)
		}
		if m.Plain && c.found == Chunk {
			c.otherSeparator = ""
		}
	})
	return c.found
}

func (m *Image) search(c *chunkFiles, list Lister) Found {
	if m.remote == nil {
		return c.search(list, func(string) {})
	}
	const searchesBytes = 1 << 20
	key := [2]any{m.remote.Version, c.folder}
	if known := searches.get(key); known != nil {
		return Found(known[0])
	}
	found := c.search(list, m.remote.Expect)
	if found != Unreadable {
		searches.put(key, []byte{byte(found)}, math.MaxInt, searchesBytes)
	}
	return found
}

// search tries the first file, then a listing, and then a sample of files, which it announces with expect.
func (c *chunkFiles) search(list Lister, expect func(name string)) Found {
	sample := c.sample()
	if found := c.probe(sample[0]); found != NoChunk {
		return found
	}
	if found, err := c.searchListing(list); err == nil {
		return found
	}
	for batch := range slices.Chunk(sample[1:], mostProbes/8) {
		for _, chunk := range batch {
			for _, separator := range c.separators() {
				name, _ := c.locate(chunk, separator)
				expect(name)
			}
		}
		for _, chunk := range batch {
			if found := c.probe(chunk); found != NoChunk {
				return found
			}
		}
	}
	if c.fileCount() > len(sample) {
		return NoneInSample
	}
	return NoChunk
}

// separators returns the separators that the names of chunks may have.
func (c *chunkFiles) separators() []string {
	if c.otherSeparator == "" {
		return []string{c.separator}
	}
	return []string{c.separator, c.otherSeparator}
}

func (c *chunkFiles) foundWith(separator string) Found {
	if separator == c.separator {
		return Chunk
	}
	return NestedChunk
}

func (c *chunkFiles) probe(chunk []int) Found {
	for _, separator := range c.separators() {
		name, _ := c.locate(chunk, separator)
		f, err := c.open(name)
		if err == nil {
			_ = f.Close() // nothing was written
			return c.foundWith(separator)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return Unreadable
		}
	}
	return NoChunk
}

func (c *chunkFiles) searchListing(list Lister) (Found, error) {
	for name, err := range list(c.folder) {
		if err != nil {
			return NoChunk, err
		}
		chunk, separator := c.chunkNamed(name)
		if chunk != nil {
			return c.foundWith(separator), nil
		}
	}
	return NoChunk, nil
}

// chunkNamed returns the first chunk in the named file, and the separator that the name uses.
func (c *chunkFiles) chunkNamed(name string) (chunk []int, separator string) {
	for _, separator := range c.separators() {
		chunk = c.firstChunk(name, separator)
		if chunk != nil {
			return chunk, separator
		}
	}
	return nil, ""
}

// files returns how many files the array has along an axis, and how many chunks each has along it.
func (a *array) files(axis int) (count, chunks int) {
	chunks = 1
	if a.shards != nil {
		chunks = a.shards.chunks[axis]
	}
	return (a.shape[axis]-1)/(a.chunk[axis]*chunks) + 1, chunks
}

func (a *array) fileCount() int {
	total := 1
	for axis := range a.shape {
		count, _ := a.files(axis)
		total *= count
	}
	return total
}

// firstChunk returns the first chunk in a file of the array's folder, or nil if reading would not open the file.
func (a *array) firstChunk(name, separator string) []int {
	var numbers []string
	key := name
	if folder, rest, _ := strings.Cut(name, "/"); a.fills != nil {
		band, _ := strconv.Atoi(strings.TrimPrefix(folder, "Band"))
		numbers, key = []string{strconv.Itoa(max(0, band-1))}, rest
	}
	numbers = append(numbers, strings.Split(strings.TrimPrefix(key, a.prefix+separator), separator)...)
	if len(numbers) != len(a.shape) {
		return nil
	}
	chunk := make([]int, len(numbers))
	for axis, text := range numbers {
		i, err := strconv.Atoi(text)
		count, chunks := a.files(axis)
		if err != nil || i < 0 || i >= count {
			return nil
		}
		chunk[axis] = i * chunks
	}
	own, _ := a.locate(chunk, separator)
	if own != path.Join(a.folder, name) {
		return nil
	}
	return chunk
}

// sample returns a chunk of each file, or of mostProbes files from all parts of the array. The first chunk comes first.
func (a *array) sample() (sample [][]int) {
	total := a.fileCount()
	for i := range min(total, mostProbes) {
		file := i
		if total > mostProbes { // equal steps could stay in one column
			_, part := math.Modf(float64(float64(i) * math.Phi))
			file = int(part * float64(total))
		}
		chunk := make([]int, len(a.shape))
		for axis := range chunk {
			count, chunks := a.files(axis)
			chunk[axis] = file % count * chunks
			file /= count
		}
		sample = append(sample, chunk)
	}
	return sample
}
