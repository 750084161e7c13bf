package zarr

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	"halorun/kernels/dtype"
)

// Limits on what metadata may say.
const (
	maxDimensions  = 32
	maxChunkBytes  = 1 << 40
	maxShardChunks = 1 << 22 // an index of 64 MiB
)

// array says where the values of an array lie. Slices have an entry for each axis.
type array struct {
	Element
	shape   []int
	chunk   []int // in a sharded array, the shape of the inner chunks
	strides []int // within a chunk, in bytes
	fill    []byte
	fills   [][]byte // nil unless each band is an array of its own, along the first axis
	packing packing
	shards  *sharding // nil: each chunk is a file

	folder, prefix, separator string
}

// sharding describes files of many chunks.
type sharding struct {
	chunks      []int // along each axis
	strides     []int // of the index, in bytes
	big         bool
	checksums   int
	indexBefore bool
}

const indexEntryBytes = 16

func product(sizes []int, limit int) (n int, ok bool) {
	n = 1
	for _, s := range sizes {
		if s < 1 || s > limit/n {
			return 0, false
		}
		n *= s
	}
	return n, true
}

func (a *array) chunkBytes() int {
	n, _ := product(a.chunk, maxChunkBytes)
	return n * a.Size
}

// stridesOf returns the strides of an array whose axes are stored in the given order, the slowest first.
func stridesOf(shape, order []int, size int) []int {
	strides := make([]int, len(shape))
	for _, axis := range slices.Backward(order) {
		strides[axis], size = size, size*shape[axis]
	}
	return strides
}

func firstNumbers(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

func (n *node) array(leastAxes int) (*array, error) {
	a := &array{shape: n.Shape, folder: n.folder}
	read := a.readVersion3
	if n.Format == 2 {
		read = a.readVersion2
	}
	var order []int
	var err error
	if _, ok := product(a.shape, math.MaxInt); len(a.shape) < leastAxes || len(a.shape) > maxDimensions || !ok || slices.Max(a.shape) > math.MaxInt32 {
		err = unsupportedf("shape %s: an image has 2 to %d axes, each with 1 to %d values", shapeText(a.shape), maxDimensions, math.MaxInt32)
	} else if order, err = read(n); err == nil {
		a.strides = stridesOf(a.chunk, order, a.Size)
		a.fill, err = a.encode(n.Fill)
	}
	if err == nil && a.separator != "." && a.separator != "/" {
		err = fmt.Errorf("the separator %.20q is neither . nor /", a.separator)
	}
	return a, inFile(n.file, err)
}

func shapeText(shape []int) string {
	return "(" + strings.ReplaceAll(strings.Trim(fmt.Sprint(shape[:min(len(shape), maxDimensions)]), "[]"), " ", ", ") + ")"
}

func (a *array) checkChunk(chunk []int) error {
	if _, ok := product(chunk, maxChunkBytes); !ok || len(chunk) != len(a.shape) || slices.Max(chunk) > math.MaxInt32 {
		return fmt.Errorf("an array of shape %s cannot have chunks of shape %s", shapeText(a.shape), shapeText(chunk))
	}
	return nil
}

// setType takes a name of Zarr 3. called is the name in the metadata.
func (a *array) setType(name, called string) error {
	t, ok := dtype.Parse(cmp.Or(map[string]string{"bool": "uint8", "float16": "float32"}[name], name))
	if !ok {
		return unsupportedf("Zarr data type %.40q; supported: integers, floating point and bool; convert the array with numpy.astype", called)
	}
	a.Name, a.Type, a.Size = name, t, t.Bytes()
	if name == "float16" {
		a.Size = 2
	}
	return nil
}

// readVersion2 returns the order of the axes in a chunk, as does readVersion3.
func (a *array) readVersion2(n *node) (order []int, err error) {
	called, name := string(n.Dtype), ""
	if json.Unmarshal(n.Dtype, &called) == nil && len(called) == 3 && strings.Contains("<>|", called[:1]) {
		name = fmt.Sprint(map[byte]string{'u': "uint", 'i': "int", 'f': "float", 'b': "bool"}[called[1]], 8*int(called[2]-'0'))
		a.Big = called[0] == '>'
	}
	if err := a.setType(strings.Replace(name, "bool8", "bool", 1), called); err != nil {
		return nil, err
	}
	if len(n.Filters) > 0 {
		return nil, unsupportedf("Zarr filter %.40q; save the array without filters", n.Filters[0].ID)
	}
	if n.Compressor != nil {
		if err := a.packing.add(n.Compressor.ID); err != nil {
			return nil, err
		}
	}
	a.chunk, a.separator, order = n.Chunks, cmp.Or(n.Separator, "."), firstNumbers(len(a.shape))
	if n.Order == "F" {
		slices.Reverse(order)
	} else if n.Order != "C" {
		return nil, fmt.Errorf("the order %.20q is neither C nor F", n.Order)
	}
	return order, a.checkChunk(a.chunk)
}

func (a *array) readVersion3(n *node) (order []int, err error) {
	switch n.Keys.Name {
	case "default":
		a.prefix, a.separator = "c", "/"
	case "v2":
		a.separator = "."
	default:
		return nil, unsupportedf("Zarr chunk key encoding %.40q; supported: default and v2", n.Keys.Name)
	}
	n.Keys.Configuration.get("separator", &a.separator)
	n.Grid.Configuration.get("chunk_shape", &a.chunk)
	switch {
	case n.Grid.Name != "regular":
		return nil, unsupportedf("Zarr chunk grid %.40q; supported: regular", n.Grid.Name)
	case len(n.Transformers) > 0:
		return nil, unsupportedf("Zarr storage transformer %.40q; save the array without it", n.Transformers[0].Name)
	}
	if err := cmp.Or(a.setType(n.Type.Name, n.Type.Name), a.checkChunk(a.chunk)); err != nil {
		return nil, err
	}
	order, codecs, err := transposed(firstNumbers(len(a.shape)), n.Codecs)
	if err == nil && len(codecs) > 0 && codecs[0].Name == "sharding_indexed" {
		if len(codecs) > 1 {
			return nil, unsupportedf("Zarr codec %.40q around whole shards; save the array with codecs inside its shards", codecs[1].Name)
		}
		if codecs, err = a.readSharding(codecs[0].Configuration, order); err == nil {
			order, codecs, err = transposed(order, codecs)
		}
	}
	if err == nil {
		a.packing, a.Big, err = readPacking(codecs)
	}
	return order, err
}

// transposed applies the transpositions with which codecs begin, and returns the other codecs.
func transposed(order []int, codecs []extension) ([]int, []extension, error) {
	for ; len(codecs) > 0 && codecs[0].Name == "transpose"; codecs = codecs[1:] {
		var by []int
		codecs[0].Configuration.get("order", &by)
		if !slices.Equal(slices.Sorted(slices.Values(by)), firstNumbers(len(order))) {
			return nil, nil, errors.New("the order of the codec transpose does not list each axis once")
		}
		for i, axis := range by {
			by[i] = order[axis]
		}
		order = by
	}
	return order, codecs, nil
}

// readSharding returns the codecs of the inner chunks. The configuration lists axes in the given order.
func (a *array) readSharding(c object, order []int) (codecs []extension, err error) {
	var inner []int
	var indexCodecs []extension
	location := "end"
	c.get("index_location", &location)
	if !c.get("chunk_shape", &inner) || !c.get("codecs", &codecs) || !c.get("index_codecs", &indexCodecs) || location != "end" && location != "start" {
		return nil, errors.New("the configuration of its shards is invalid")
	}
	if err := a.checkChunk(inner); err != nil {
		return nil, err
	}
	s := &sharding{chunks: make([]int, len(order)), indexBefore: location == "start"}
	for i, axis := range order {
		if a.chunk[axis]%inner[i] != 0 {
			return nil, fmt.Errorf("chunks of shape %s do not divide its shards", shapeText(inner))
		}
		s.chunks[axis], a.chunk[axis] = a.chunk[axis]/inner[i], inner[i]
	}
	if _, ok := product(s.chunks, maxShardChunks); !ok {
		return nil, unsupportedf("shards of more than %d chunks; save the array with smaller shards", maxShardChunks)
	}
	p, big, err := readPacking(indexCodecs)
	if err == nil && p.compressor != nil {
		err = unsupportedf("Zarr codec %q for the index of shards; supported: bytes and crc32c", p.name)
	}
	s.strides, s.big, s.checksums = stridesOf(s.chunks, order, indexEntryBytes), big, p.inner
	a.shards = s
	return codecs, err
}

// locate returns the name of the file that has a chunk, and the place of the chunk in the index of a shard.
func (a *array) locate(chunk []int, separator string) (name string, entry int) {
	key, folder := []byte(a.prefix), a.folder
	for axis, i := range chunk {
		if axis == 0 && a.fills != nil {
			folder = path.Join(folder, bandFolder(i))
			continue
		}
		if s := a.shards; s != nil {
			i, entry = i/s.chunks[axis], entry+i%s.chunks[axis]*s.strides[axis]
		}
		if len(key) > 0 {
			key = append(key, separator...)
		}
		key = strconv.AppendInt(key, int64(i), 10)
	}
	return path.Join(folder, string(key)), entry
}
