package cascade

import "slices"

// ChunkRow is the chunks side by side in a level of a plane. Those of a volume belong to its first plane, and Row
// counts through all slabs. If there are sections, it counts those of a row from left to right.
type ChunkRow struct{ Plane, Level, Row int }

// Key names an item: the encoded chunks of a chunk row, or the fragment for it that chunk row From of the level above
// makes.
type Key struct {
	ChunkRow
	From int
}

// Values of Key.From for items that are not fragments.
const encoded, table, segment = -1, -2, -3

// TableOf returns the key of a plane's table of objects, which a Cascade only keeps.
func TableOf(plane int) Key { return Key{ChunkRow{Plane: plane}, table} }

// IsChunks reports whether the item has encoded chunks.
func (k Key) IsChunks() bool { return k.From == encoded }

// Chunks returns the key of the chunk row's encoded chunks.
func (b ChunkRow) Chunks() Key { return Key{b, encoded} }

// IsFragment reports whether the item has pixels.
func (k Key) IsFragment() bool { return k.From >= 0 }

// Todo says what is left to do for each chunk row.
type Todo struct {
	of    *Planes
	tasks []task // by number
}

type task = uint8

const (
	nothing task = iota
	reduce       // its chunks are there, but a fragment is missing
	encode
	onlyEncode // its fragments are made; only for a Thread that has put it off
)

func (t Todo) task(b ChunkRow) *task { return &t.tasks[t.of.Number(b)] }

// Wants reports whether a chunk row must be made.
func (t Todo) Wants(b ChunkRow) bool { return *t.task(b) != nothing }

// Bytes returns the Todo in the form that TodoOf takes: a byte for each chunk row.
func (t Todo) Bytes() []byte { return t.tasks }

// TodoOf returns the Todo of another process.
func (s *Planes) TodoOf(b []byte) Todo { return Todo{s, b} }

// Missing returns what is left to do, given the items that any process has. have may be nil.
func (s *Planes) Missing(have func(Key) bool) Todo {
	todo := Todo{s, slices.Repeat([]task{encode}, s.Len())}
	if have == nil {
		have = func(Key) bool { return false }
	}
	for plane := range s.Count() {
		p := s.Of(plane)
		for level := len(p.Levels) - 1; level >= 0; level-- {
			for row := range s.owned(plane, level) {
				b := ChunkRow{plane, level, row}
				lacks := func(k Key) bool { return todo.Wants(k.ChunkRow) && !have(k) }
				switch {
				case p.isEmpty(b):
					*todo.task(b) = nothing
				case !have(b.Chunks()):
				case slices.ContainsFunc(p.products(b), lacks):
					*todo.task(b) = reduce
				default:
					*todo.task(b) = nothing
				}
			}
		}
	}
	return todo
}
