// Package pathmap is a map for the paths of millions of files.
//
// A path takes about 20 bytes beside its last name, since each folder is stored once. If the values
// have no pointers, the garbage collector has nothing to scan. Go's map takes several times as
// much.
package pathmap

import (
	"bytes"
	"encoding/binary"
	"iter"
	"strings"

	"github.com/zeebo/xxh3"
)

// ID numbers the paths of a Map from 1, in the order of their adding. 0 stands for no path.
type ID int32

// Map gives each path a value. Paths may be any strings. The zero Map is empty.
type Map[V any] struct {
	folders texts
	files   texts // the ID of a folder in four bytes, then a name
	values  []V
}

// Len returns the number of paths, which is the last ID.
func (m *Map[V]) Len() int { return len(m.values) }

// IDs yields the IDs of all paths.
func (m *Map[V]) IDs() iter.Seq[ID] {
	return func(yield func(ID) bool) {
		for id := ID(1); int(id) <= m.Len() && yield(id); id++ {
		}
	}
}

// Add returns the ID of a path. A new path gets the zero value.
func (m *Map[V]) Add(path string) ID {
	folder, name := split(path)
	id := m.files.add(fileText(m.folders.add(folder), name))
	if int(id) > len(m.values) {
		m.values = append(m.values, *new(V))
	}
	return id
}

// Find returns the ID of a path, or 0.
func (m *Map[V]) Find(path string) ID {
	folder, name := split(path)
	return m.files.find(fileText(m.folders.find(folder), name))
}

// Get returns the value of a path, or the zero value.
func (m *Map[V]) Get(path string) (value V) {
	if id := m.Find(path); id != 0 {
		value = *m.At(id)
	}
	return value
}

// At returns the place of a value, which is valid until the next path is added.
func (m *Map[V]) At(id ID) *V { return &m.values[id-1] }

// Put is At for a path that may be new.
func (m *Map[V]) Put(path string) *V { return m.At(m.Add(path)) }

// Path returns the path with an ID, or "" for 0.
func (m *Map[V]) Path(id ID) string {
	if id == 0 {
		return ""
	}
	file := m.files.text(id)
	return string(m.folders.text(ID(binary.LittleEndian.Uint32(file)))) + string(file[4:])
}

func split(path string) (folder []byte, name string) {
	end := strings.LastIndexByte(path, '/') + 1
	return []byte(path[:end]), path[end:]
}

func fileText(folder ID, name string) []byte {
	return append(binary.LittleEndian.AppendUint32(make([]byte, 0, 64), uint32(folder)), name...)
}

// texts is a set of byte strings: a hash table with linear probing.
type texts struct {
	joined []byte
	ends   []int // in joined, by ID
	slots  []ID  // their number is a power of two
}

func (t *texts) text(id ID) []byte { return t.joined[t.ends[id-1]:t.ends[id]] }

// slot returns the slot that has a text, or else the free one for it.
func (t *texts) slot(text []byte) *ID {
	for i := xxh3.Hash(text); ; i++ {
		if id := &t.slots[i&uint64(len(t.slots)-1)]; *id == 0 || bytes.Equal(t.text(*id), text) {
			return id
		}
	}
}

func (t *texts) find(text []byte) ID {
	if t.slots == nil {
		return 0
	}
	return *t.slot(text)
}

func (t *texts) add(text []byte) ID {
	if t.slots == nil {
		t.ends, t.slots = []int{0}, make([]ID, 8)
	}
	if 3*len(t.ends) > 2*len(t.slots) {
		t.slots = make([]ID, 2*len(t.slots))
		for id := ID(1); int(id) < len(t.ends); id++ {
			*t.slot(t.text(id)) = id
		}
	}

	id := t.slot(text)
	if *id == 0 {
		*id = ID(len(t.ends))
		t.joined = append(t.joined, text...)
		t.ends = append(t.ends, len(t.joined))
	}
	return *id
}
