package deepzoom

import (
	"cmp"
	"encoding/json"
	"fmt"

	"halorun/internal/codec/pyramid"
)

// IIIFDescription is the file that describes static tiles of the IIIF Image API.
const IIIFDescription = "info.json"

// IIIF is the Scheme for level 0 of the IIIF Image API 3.0. It has the address of the folder.
type IIIF struct{ ID string }

func (IIIF) layout(o Output) pyramid.Layout {
	side := cmp.Or(o.Block, 512)
	return pyramid.Layout{Levels: pyramid.Up.Levels(o.Size, side), Rounding: pyramid.Up, Chunk: pyramid.Size{Width: side, Height: side}, Pieces: 1}
}

// name gives the region in pixels of the full size, and then the size of the tile.
func (s IIIF) name(w *Writer, b pyramid.Chunk) string {
	columns, rows := w.layout.Columns(b.Level, b.Column), w.layout.Rows(b.Level, b.Row)
	x, y := columns.Lo<<b.Level, rows.Lo<<b.Level
	region := fmt.Sprintf("%d,%d,%d,%d", x, y, min(columns.Hi<<b.Level, w.Width)-x, min(rows.Hi<<b.Level, w.Height)-y)
	if b.Level == len(w.layout.Levels)-1 {
		region = "full"
	}
	return fmt.Sprintf("%s/%d,%d/0/default.%s", region, columns.Len(), rows.Len(), w.extension("jpg"))
}

func (s IIIF) metadata(w *Writer, read pyramid.ReadFile) (all []pyramid.Entry, _ error) {
	var factors []int
	for level := range w.layout.Levels {
		factors = append(factors, 1<<level)
	}
	info := map[string]any{
		"@context": "http://iiif.io/api/image/3/context.json", "id": s.ID, "type": "ImageService3", "profile": "level0",
		"protocol": "http://iiif.io/api/image", "width": w.Width, "height": w.Height,
		"tiles": []any{map[string]any{"scaleFactors": factors, "width": w.layout.Chunk.Width}},
	}
	if w.PNG {
		info["preferredFormats"], info["extraFormats"] = []string{"png"}, []string{"png"}
	}
	if len(factors) == 1 { // viewers ask for the full size by this name
		tile, err := read(s.name(w, pyramid.Chunk{}))
		if err != nil {
			return nil, err
		}
		all = append(all, pyramid.Entry{Name: "full/max/0/default." + w.extension("jpg"), Content: tile})
	}
	text, err := json.MarshalIndent(info, "", "  ")
	return append(all, pyramid.Entry{Name: IIIFDescription, Content: append(text, '\n')}), err
}
