package worker

import (
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/kernels/dtype"
)

// Info is what the code learns about a block.
type Info struct {
	X, Y, Z                 int // of its first pixel within the halo
	ImageWidth, ImageHeight int
	Planes                  int     // of its volume; 0 in an image
	StepZ                   float64 // between planes, in the unit of Image.PixelSize; 0 if unknown
	Name                    string  // of INPUT, without its folder
	Page                    int     // from 1; 0 if none was chosen
	Nodata                  dtype.Nodata
	OwnNodata               []dtype.Nodata                // of each band, if they differ
	Image                   metadata.Image                // of the image that the code gets
	WithBands               map[string][]metadata.Meaning // of each partner's bands, by its name
	Input                   Input
}

// Input says how the image that the code gets lies on INPUT.
type Input struct {
	Width, Height int // of INPUT, upright and at its full size
	Place         metadata.Placement
}

// info returns what the code learns about its blocks.
func (a *answer) info() map[string]any {
	info := a.infoOf(a.blocks[0])
	if a.code.Images > 0 {
		var each []map[string]any
		for _, b := range a.blocks {
			each = append(each, a.infoOf(b))
		}
		listValues(info, each, "name", "page", "width", "height", "nodata", "transform", "crs", "pixel_size", "pixel_unit",
			"time", "input_width", "input_height")
	}
	if a.code.Batch > 0 {
		var maps []any
		for _, b := range a.blocks {
			maps = append(maps, a.toInput(b))
		}
		info["to_input"] = maps
	}
	for axis, name := range Axes(a.code) {
		places := make([]int, len(a.blocks))
		for i, b := range a.blocks {
			places[i] = [...]int{b.X, b.Y, b.Z}[axis]
		}
		info[name] = places
		if a.code.Batch == 0 {
			info[name] = places[0]
		}
	}
	return info
}

// listValues gives info a list with the value of each image: for some keys, and for what describes
// the bands of the images and their partners.
func listValues(info map[string]any, each []map[string]any, keys ...string) {
	for _, key := range append(keys, "channels", "scale", "offset") {
		var values []any
		for _, one := range each {
			values = append(values, one[key])
		}
		info[key] = values
	}
	partners, _ := info["partners"].(partnerInfo)
	for name, about := range partners {
		var theirs []map[string]any
		for _, one := range each {
			theirs = append(theirs, one["partners"].(partnerInfo)[name])
		}
		listValues(about, theirs)
	}
}

type partnerInfo map[string]map[string]any

// infoOf returns what the code learns about the image of a block.
func (a *answer) infoOf(b Block) map[string]any {
	info := map[string]any{
		"halo": a.code.Halo, "width": b.ImageWidth, "height": b.ImageHeight,
		"name": b.Name, "page": b.Page, "args": a.code.Args, "nodata": number(b.Nodata.Value()), "trial": a.trial,
		"transform": nil, "crs": orNil(b.Image.CRS), "pixel_size": nil, "pixel_unit": nil,
		"time": number(b.Image.T.SecondsAt(b.Image.At.T)), "input_width": b.Input.Width, "input_height": b.Input.Height, "to_input": a.toInput(b),
	}
	if a.code.AlongZ() {
		info["halo_z"], info["depth"], info["voxel_size"] = a.code.HaloZ, b.Planes, nil
	}
	if a.code.Frames > 0 {
		info["halo_t"] = a.code.Frames / 2
	}
	if b.OwnNodata != nil {
		values := make([]any, b.Bands)
		for i, own := range b.OwnNodata {
			values[i] = number(own.In(b.Type))
		}
		info["nodata"] = values
	}
	if g := b.Image.Georeferencing(); g != nil {
		info["transform"] = g.Transform
	}
	if s := b.Image.PixelSize(); s != nil && s.Source != metadata.ByResolution {
		info["pixel_size"], info["pixel_unit"] = []float64{s.X, s.Y}, orNil(s.Unit)
		if b.StepZ != 0 {
			info["voxel_size"] = []float64{s.X, s.Y, b.StepZ}
		}
	}
	describeBands(info, b.Image.Bands, b.Bands) // alpha has entries, too, so that the lists fit the block
	if len(b.With) == 0 {
		return info
	}
	partners := partnerInfo{}
	for i, p := range b.With {
		about := map[string]any{"index": i + 1, "nodata": number(p.Nodata.In(p.Type))}
		describeBands(about, b.WithBands[p.Name], p.Bands)
		partners[p.Name] = about
	}
	info["partners"] = partners
	return info
}

// toInput returns the affine matrix from a point in the array of a block to INPUT.
func (a *answer) toInput(b Block) [2][]float64 {
	p := metadata.Placement{1, 0, float64(b.X - a.code.Halo), 0, 1, float64(b.Y - a.code.Halo)}.On(b.Input.Place)
	return [2][]float64{p[:3], p[3:]}
}

// describeBands adds the lists about an array with n bands to info.
func describeBands(info map[string]any, bands []metadata.Meaning, n int) {
	info["channels"], info["scale"], info["offset"] = nil, nil, nil
	names, scales, offsets := make([]any, n), slices.Repeat([]float64{1}, n), make([]float64, n)
	for i, band := range bands[:min(n, len(bands))] {
		if band.Name != "" {
			names[i], info["channels"] = band.Name, names
		}
		if band.Scale != 0 {
			scales[i], offsets[i] = band.Scale, band.Offset
			info["scale"], info["offset"] = scales, offsets
		}
	}
}

func orNil(text string) any {
	if text == "" {
		return nil
	}
	return text
}

// number returns a value for JSON: nil unless ok, and a string unless it is finite.
func number(v float64, ok bool) any {
	switch {
	case !ok:
		return nil
	case math.IsNaN(v):
		return "nan"
	case math.IsInf(v, 1):
		return "inf"
	case math.IsInf(v, -1):
		return "-inf"
	}
	return v
}
