package zarr

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"testing"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/dtype"
)

// onePixel returns an Output whose window must be read back from its samples.
func onePixel() Output {
	size := pyramid.Size{Width: 1, Height: 1}
	return Output{Size: size, Samples: pyramid.Samples{Type: dtype.Uint16, Channels: 1}, Compression: "zstd", Level: 1}
}

// seriesAt returns a stack that has a series of one plane for each path.
func seriesAt(w *Writer, paths ...string) Stack {
	s := stackOf(w, 1, 1)
	planes := s.Series[0].Planes

	s.Series = nil
	for i, path := range paths {
		s.Series = append(s.Series, metadata.Series{Planes: planes, Path: path, Of: []int{i}})
	}
	return s
}

func TestWrittenSeriesAndPlatesAreReadBack(t *testing.T) {
	read, err := plateFolder(t).store("").Contents()
	if err != nil {
		t.Fatal(err)
	}

	for _, zarr2 := range []bool{false, true} {
		for _, want := range []Contents{read, {Folders: []string{"0", "1", "2"}}} {
			o, f := onePixel(), newFolder(t)
			o.Zarr2 = zarr2
			w := NewWriter(o)
			s := seriesAt(w, want.Folders...)
			s.Groups = want.Groups

			stack, err := NewStackWriter(s, len(s.Series))
			if err != nil {
				t.Fatal(err)
			}
			for plane := range s.Series {
				writeSlab(t, f, w, stack, pyramid.Chunk{Plane: plane}, []byte{byte(plane), 1})
			}
			writeMetadata(t, f, stack)

			got, err := f.store("").Contents()
			samePath := func(a, b metadata.Group) bool { return a.Path == b.Path }
			if err != nil || !slices.Equal(got.Folders, want.Folders) || !slices.EqualFunc(got.Groups, want.Groups, samePath) {
				t.Fatalf("Zarr 2 %t: got %q in %d groups, %v; want %q", zarr2, got.Folders, len(got.Groups), err, want.Folders)
			}
			for i, name := range got.Folders {
				if pixel, err := readPage(t, first(t, f.store(name)), 0, 0); err != nil || !bytes.Equal(pixel, []byte{byte(i), 1}) {
					t.Errorf("Zarr 2 %t: %s has %v, %v", zarr2, name, pixel, err)
				}
			}
		}
	}
}

func TestFieldsAreWrittenOnlyWithinTheirPlate(t *testing.T) {
	for _, path := range []string{"../A/1/0", "/A/1/0", "."} {
		s := seriesAt(NewWriter(onePixel()), path)
		s.Groups = []metadata.Group{{Attributes: map[string]json.RawMessage{plate: raw("{}")}}}

		if _, err := NewStackWriter(s, 1); !testfacts.States(err, path) {
			t.Errorf("%s: got %v, want an error with the path", path, err)
		}
	}
}

func TestPlanesOfChannelsKeepTheirNamesAndColours(t *testing.T) {
	s, f := stackOf(NewWriter(onePixel()), 1, 1), newFolder(t)
	planes := &s.Series[0].Planes
	planes.Places = metadata.Places{{C: 0}, {C: 1}}
	planes.Names, planes.Colours = []string{"DAPI", "GFP"}, []string{"0000FF", "00FF00"}

	stack, err := NewStackWriter(s, 2)
	if err != nil {
		t.Fatal(err)
	}
	writeMetadata(t, f, stack)

	channels := first(t, f.store("")).Metadata(0, 0).Axes.Channels
	for i, name := range planes.Names {
		if c := channels[i]; c.Name != name || c.Colour != planes.Colours[i] {
			t.Errorf("channel %d is %+v", i, c)
		}
	}
}

// Without metadata, no reader takes the folder for an image.
func TestMetadataFailsIfTheResultCannotBeReadBack(t *testing.T) {
	w := NewWriter(onePixel())
	stack, err := NewStackWriter(stackOf(w, 2, 1), 2)
	if err != nil {
		t.Fatal(err)
	}

	for name, files := range map[string]pyramid.Files{"image": w, "stack": stack} {
		if _, err := files.Metadata(func(string) ([]byte, error) { return nil, errStore }); !errors.Is(err, errStore) {
			t.Errorf("%s in a failed store: got %v", name, err)
		}
		if _, err := files.Metadata(func(string) ([]byte, error) { return bytes.Repeat([]byte{1}, 40), nil }); err == nil {
			t.Errorf("%s with a damaged shard: got no error", name)
		}
	}

	stack.Meta = func(int) (metadata.Metadata, error) { return metadata.Metadata{}, errStore }
	if _, err := stack.Metadata(newFolder(t).read); !errors.Is(err, errStore) {
		t.Errorf("stack with an unreadable input: got %v", err)
	}
}
