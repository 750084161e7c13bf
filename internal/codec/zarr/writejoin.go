package zarr

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/pyramid"
)

// Joined makes one picture of pages that Writers have written.
type Joined struct {
	page, whole *Writer
	planes      metadata.Planes
}

// NewStack returns the Joined of pages that were written as o says, except that their metadata gives their size
// and axes: operations such as trim decide these late. read returns a file of a page, from 0.
func NewStack(o Output, planes metadata.Planes, read func(page int) pyramid.ReadFile) (*Joined, error) {
	s := &Joined{planes: planes}
	axes := metadata.Axes{Z: planes.Z, T: planes.T, Channels: make([]metadata.Channel, planes.Channels()*o.Channels), NoData: o.Axes.NoData}
	for i, at := range planes.Places {
		one, err := o.readBack(read(i))
		if err != nil {
			return nil, fmt.Errorf("page %d: %w", i+1, err)
		}
		if i == 0 {
			s.page, axes.X, axes.Y = one, one.Axes.X, one.Axes.Y
		} else if one.Size != s.page.Size {
			return nil, fmt.Errorf("page %d has %d×%d pixels, and page 1 has %d×%d: %w", i+1, one.Width, one.Height, s.page.Width, s.page.Height, ErrPagesDiffer)
		}
		for band, c := range one.Axes.Channels {
			all := &axes.Channels[at.C*o.Channels+band]
			if all.Window != [2]float64{} {
				c.Window = widest(c.Window, all.Window)
			}
			if c.Name == unnamed(band) {
				c.Name = ""
			}
			if o.Channels == 1 && len(planes.Names) == len(axes.Channels) {
				c.Name = cmp.Or(c.Name, planes.Names[at.C])
			}
			if o.Channels == 1 && len(planes.Colours) == len(axes.Channels) {
				c.Colour = cmp.Or(planes.Colours[at.C], c.Colour)
			}
			*all = c
		}
	}
	if !slices.ContainsFunc(axes.Channels, func(c metadata.Channel) bool { return c.Colour != white }) {
		for i := range axes.Channels {
			axes.Channels[i].Colour = "" // each was alone in its page
		}
	}
	o.Size, o.Axes = s.page.Size, axes
	s.whole = NewWriter(o)
	return s, nil
}

// readBack returns the Writer of a page.
func (o Output) readBack(read pyramid.ReadFile) (*Writer, error) {
	type attributes struct {
		Multiscales [1]struct {
			Axes     []struct{ Unit string }
			Datasets [1]struct {
				CoordinateTransformations [2]struct{ Scale, Translation []float64 }
			}
		}
		Omero struct {
			Channels []struct {
				Label, Color string
				Window       struct{ Start, End float64 }
			}
		}
	}
	var group struct{ Attributes struct{ OME attributes } }
	var array struct{ Shape []int }
	ome := &group.Attributes.OME
	groupName, arrayName, into := "zarr.json", "0/zarr.json", any(&group)
	if o.Zarr2 {
		groupName, arrayName, into = ".zattrs", "0/.zarray", ome
	}
	groupText, groupErr := read(groupName)
	arrayText, arrayErr := read(arrayName)
	if err := cmp.Or(groupErr, arrayErr, json.Unmarshal(groupText, into), json.Unmarshal(arrayText, &array)); err != nil {
		return nil, err
	}
	axes, place, n := ome.Multiscales[0].Axes, ome.Multiscales[0].Datasets[0].CoordinateTransformations, len(array.Shape)
	if n < 2 || len(axes) != n || len(place[0].Scale) != n || len(place[1].Translation) != n || min(array.Shape[n-2], array.Shape[n-1]) < 1 {
		return nil, errors.New("its result is damaged")
	}
	axis := func(i int) metadata.Axis {
		return metadata.Axis{Step: place[0].Scale[i], Origin: place[1].Translation[i], Unit: unitSymbol(axes[i].Unit)}
	}
	o.Height, o.Width, o.Axes = array.Shape[n-2], array.Shape[n-1], metadata.Axes{Y: axis(n - 2), X: axis(n - 1)}
	for _, c := range ome.Omero.Channels {
		o.Axes.Channels = append(o.Axes.Channels, metadata.Channel{Name: c.Label, Colour: c.Color, Window: [2]float64{c.Window.Start, c.Window.End}})
	}
	w := NewWriter(o)
	if len(o.Axes.Channels) != o.Channels || !bytes.Equal(w.arrayFile(0).Content, arrayText) {
		return nil, ErrPagesDiffer
	}
	return w, nil
}

// Folders calls move with the name of each folder of chunks in a page, from 0, and with its name in the stack. A
// folder is missing if it would be empty. Its files are named ROW/COLUMN.
func (s *Joined) Folders(page int, move func(from, to string) error) error {
	at, bands := s.planes.Places[page], s.page.Channels
	for level := range s.page.layout.Levels {
		for band := range bands {
			if err := move(s.page.folder(level, 0, band, 0), s.whole.folder(level, at.T, at.C*bands+band, at.Z)); err != nil {
				return err
			}
		}
	}
	return nil
}

// Metadata is like that of a pyramid.Folder.
func (s *Joined) Metadata() []pyramid.Entry { return s.whole.describe("image", s.whole.Axes.Channels) }
