package metadata

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"iter"
)

// Series is one of the images of a file, such as a position of the stage or a field of a well.
type Series struct {
	Planes
	Name string `json:",omitempty"`
	Path string `json:",omitempty"` // of its group in a plate, such as A/1/0
	// Of has the plane of the file, from 0, for each of Places. It is nil if the series has all planes.
	Of Numbers `json:",omitempty"`
}

// Plane returns the plane of the file that lies at Places[i].
func (s Series) Plane(i int) int {
	if s.Of == nil {
		return i
	}
	return s.Of[i]
}

// Volumes returns the planes along z of each time and channel, in the order in which they begin.
func (s Series) Volumes() (all [][]int) {
	known := make(map[[2]int][]int)
	for i, at := range s.Places {
		key := [2]int{at.T, at.C}
		if known[key] == nil {
			known[key] = make([]int, max(1, s.Z.Size))
			all = append(all, known[key])
		}
		known[key][at.Z] = s.Plane(i)
	}
	return all
}

// Group is a group of an OME-Zarr around its series: the plate, with the Path "", a row or a well.
type Group struct {
	Path       string
	Attributes map[string]json.RawMessage `json:",omitempty"` // those that OME defines, such as plate or well
}

// Numbers is a list that is short as JSON if neighbours differ little, as the numbers of a million planes do.
type Numbers []int

// MarshalJSON implements json.Marshaler.
func (all Numbers) MarshalJSON() ([]byte, error) {
	if all == nil {
		return []byte("null"), nil
	}
	b, before := []byte{}, 0
	for _, n := range all {
		b, before = binary.AppendVarint(b, int64(n-before)), n
	}
	return json.Marshal(b)
}

// UnmarshalJSON implements json.Unmarshaler.
func (all *Numbers) UnmarshalJSON(text []byte) error {
	var b []byte
	if err := json.Unmarshal(text, &b); err != nil {
		return err
	}
	*all = nil
	for n := 0; len(b) > 0; {
		step, size := binary.Varint(b)
		if size <= 0 {
			return errors.New("damaged list of numbers")
		}
		n, b = n+int(step), b[size:]
		*all = append(*all, n)
	}
	return nil
}

// Within yields the series' planes from lo to hi-1 with their places. Without Of, it visits no others.
func (s Series) Within(lo, hi int) iter.Seq2[int, Place] {
	first, end := 0, len(s.Places)
	if s.Of == nil {
		first, end = lo, min(hi, end)
	}
	return func(yield func(int, Place) bool) {
		for i := first; i < end; i++ {
			if plane := s.Plane(i); plane >= lo && plane < hi && !yield(plane, s.Places[i]) {
				return
			}
		}
	}
}

// Places is a list that is short as JSON.
type Places []Place

// MarshalJSON implements json.Marshaler.
func (all Places) MarshalJSON() ([]byte, error) {
	var z, c, t Numbers
	for _, at := range all {
		z, c, t = append(z, at.Z), append(c, at.C), append(t, at.T)
	}
	return json.Marshal([]Numbers{z, c, t})
}

// UnmarshalJSON implements json.Unmarshaler.
func (all *Places) UnmarshalJSON(text []byte) error {
	var axes [3]Numbers
	if err := json.Unmarshal(text, &axes); err != nil {
		return err
	}
	*all = nil
	for i := range min(len(axes[0]), len(axes[1]), len(axes[2])) {
		*all = append(*all, Place{axes[0][i], axes[1][i], axes[2][i]})
	}
	return nil
}
