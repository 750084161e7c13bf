package server

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/tus/tusd/v2/pkg/filestore"

	"halorun/internal/codec/jpeg"
	"halorun/internal/codec/tiff"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/storage/local"
)

// contents is what a client can choose from in an upload.
type contents struct {
	Series []string           `json:"series"` // their names; empty unless there are several
	Axes   []raster.Dimension `json:"axes"`   // along which parameter page counts, the slowest first
	Planes int                `json:"planes"` // in a result without parameter page
	Depth  int                `json:"depth"`  // planes along z
	Bands  []string           `json:"bands"`  // their names, without alpha
	RGB    bool               `json:"rgb"`
	Alpha  bool               `json:"alpha"`

	Format       string `json:"format"`
	Kind         string `json:"kind"`
	Levels       int    `json:"levels"`
	Compression  string `json:"compression"`
	Quality      int    `json:"quality,omitempty"`     // of a TIFF with JPEG
	Subsampling  string `json:"subsampling,omitempty"` // 444 if its colours are finer than the usual 4:2:0
	Map          bool   `json:"georeferenced"`
	HasPixelSize bool   `json:"has_pixel_size"`
	ToScale      bool   `json:"to_scale"` // the pixel size is a length, and not for printing
}

// contents answers with the series, planes and bands of an upload, and with how they are stored.
func (s *Server) contents(w http.ResponseWriter, r *http.Request) error {
	v, err := queryOf(r)
	if err != nil {
		return err
	}
	maps.DeleteFunc(v, func(name string, _ []string) bool {
		return !slices.Contains([]string{"series", "project", "page", "channels"}, name)
	})
	v.Set("format", "tif") // a TIFF can hold all planes and bands
	o, err := parseOrder(v, s.Limits)
	if err != nil {
		return err
	}
	release, err := s.admitView(r)
	if err != nil {
		return err
	}
	defer release()
	info, err := s.finished(r.Context(), r.PathValue("upload"), http.StatusNotFound)
	if err != nil {
		return err
	}
	path, name := info.Storage[filestore.StorageKeyPath], info.MetaData[nameKey]
	f, err := local.Open(r.Context(), path)
	if err != nil {
		return err
	}
	defer f.Close()
	d, err := raster.Describe(f, name)
	if err != nil {
		return o.refusal(err, path, name)
	}
	d.Image.ToScale()
	c := contents{
		Format: d.Format, Kind: d.Kind, Levels: len(d.Levels), Compression: d.Compression,
		Map: d.Image.IsMap(), HasPixelSize: d.Image.PixelSize() != nil, ToScale: d.Image.Metres > 0,
	}
	if d.Format == "tiff" {
		c.setJPEG(tiff.JPEGFineness(f, d.Bytes))
	}

	// Some images can be read only after the client has chosen a series, a page or bands. So errors
	// below are ignored, and the facts in d are used instead. Previews report the errors.
	whole := o.recipe()
	whole.Read.Series, whole.Read.Project, whole.Read.Page, whole.Read.LastPage = 0, "", 0, 0
	all, err := raster.Arrange(f, whole.Reading().Unmeasured())
	if err != nil {
		all = &raster.Arrangement{Count: d.Pages}
	}
	c.setPlanes(d, all, max(0, o.Read.Series-1))
	c.setBands(d.Image.Names(), d.Bands, d.Alpha)
	u, err := s.viewed(r, v)
	if err == nil {
		in := u.image.Input
		c.setBands(metadata.Names(in.FileChannels(in.Channels)), in.Channels, in.Alpha)
		c.RGB = len(c.Bands) == 3 && !in.NotRGB
	}
	return writeJSON(w, http.StatusOK, c)
}

// setJPEG sets Quality and Subsampling from the JPEG blocks of a TIFF. f is nil for other blocks.
func (c *contents) setJPEG(f *metadata.Fineness) {
	if f == nil {
		return
	}
	c.Quality = jpeg.QualityOf(f)
	if f.Sampling != metadata.Sampling420 {
		c.Subsampling = raster.Subsampling444
	}
}

// setPlanes lists the series, and describes the planes of one of them, which counts from 0.
func (c *contents) setPlanes(d *raster.Description, all *raster.Arrangement, series int) {
	c.Series, c.Axes, c.Planes, c.Depth = []string{}, []raster.Dimension{}, all.Count, 1
	if len(all.Series) > 1 {
		for _, s := range all.Series {
			c.Series = append(c.Series, cmp.Or(s.Name, s.Path))
		}
	}
	pages := all.Count
	if series < len(all.Series) {
		s := all.Series[series]
		c.Planes, c.Depth, c.Axes = len(s.Places), max(1, s.Z.Size), axesOf(s.Planes)
		pages = c.Planes
	}
	// Parameter page also counts what is not part of a stack, such as a slide's label or the frames of a GIF.
	if !all.Banded && len(c.Series) == 0 && (d.Format == "tiff" || d.Axes == nil) && d.Pages > pages {
		c.Axes, pages = c.Axes[:0], d.Pages
	}
	if len(c.Axes) == 0 && pages > 1 {
		c.Axes = append(c.Axes, raster.Dimension{Name: "page", Size: pages})
	}
}

// axesOf returns the axes of more than one plane, the slowest first. It is empty if the file does not name them,
// or stores the planes in another order.
func axesOf(p metadata.Planes) []raster.Dimension {
	sizes := map[rune]int{'z': p.Z.Size, 'c': p.Channels(), 't': p.T.Size}
	axes, stride := []raster.Dimension{}, 1
	for _, name := range strings.ToLower(p.DimensionOrder()) {
		size := sizes[name]
		if size < 2 {
			continue
		}
		for i, at := range p.Places {
			if p.Guessed || [...]int{at.Z, at.C, at.T}[strings.IndexRune("zct", name)] != i/stride%size {
				return axes[:0]
			}
		}
		axes, stride = slices.Insert(axes, 0, raster.Dimension{Name: string(name), Size: size}), stride*size
	}
	return axes
}

// setBands sets Bands for an image of n bands, which include any alpha. names may be nil.
func (c *contents) setBands(names []string, n int, alpha bool) {
	c.Alpha = alpha
	if len(names) > n { // those of channels that are pages
		n = len(names)
	} else if alpha {
		n--
	}
	c.Bands = make([]string, max(0, n))
	copy(c.Bands, names)
}

// isOnMap reports whether g, which may be nil, says where an image lies. It may have only a nodata value.
func isOnMap(g *metadata.Georeferencing) bool {
	return g != nil && (g.CRS != "" || g.Transform != nil || g.ControlPoints > 0 || g.RPC)
}
