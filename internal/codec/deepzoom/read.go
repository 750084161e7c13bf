package deepzoom

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"halorun/internal/codec/pyramid"
)

const (
	maxDescription = 1 << 20 // bytes
	maxTile        = 1 << 14 // pixels along a side
)

// Parse reads a .dzi.
func Parse(src io.Reader) (*Image, error) {
	var d struct {
		XMLName  xml.Name
		Format   string `xml:",attr"`
		TileSize int    `xml:",attr"`
		Overlap  int    `xml:",attr"`
		Size     struct {
			Width  int `xml:",attr"`
			Height int `xml:",attr"`
		}
	}
	decoder := xml.NewDecoder(io.LimitReader(src, maxDescription))
	decoder.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // all that matters is ASCII
	switch err := decoder.Decode(&d); {
	case err != nil:
		return nil, fmt.Errorf("damaged Deep Zoom: %.100v", err)
	case d.XMLName.Local != "Image":
		return nil, errors.New("unsupported Deep Zoom collection; name the .dzi of one image")
	case min(d.Size.Width, d.Size.Height) < 1 || max(d.Size.Width, d.Size.Height) > math.MaxInt32:
		return nil, fmt.Errorf("damaged Deep Zoom: it says %d×%d pixels", d.Size.Width, d.Size.Height)
	case d.TileSize < 1 || d.Overlap < 0 || max(d.TileSize, d.Overlap) > maxTile:
		return nil, fmt.Errorf("unsupported Deep Zoom with tiles of %d pixels and an overlap of %d; the maximum is %d", d.TileSize, d.Overlap, maxTile)
	case !slices.Contains([]string{"jpeg", "jpg", "png"}, strings.ToLower(d.Format)):
		return nil, fmt.Errorf("unsupported Deep Zoom tiles %.20q; supported: jpeg and png", d.Format)
	}
	return newImage(pyramid.Size(d.Size), d.TileSize, d.Overlap, d.Format), nil
}
