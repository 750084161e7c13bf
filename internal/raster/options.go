package raster

import (
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster/mosaic"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Options say which planes of a file are read, and through which views. Each view takes its own part. Servers store the
// JSON and compare its checksums, so the order of the fields stays.
type Options struct {
	Request // for each plane

	// Reader, unless it is nil, opens INPUT, and the partners that no format can read. It runs code.
	Reader   *worker.Reader `json:"reader,omitempty"`
	Geometry *Geometry      `json:"geometry,omitempty"` // of a raw image; nil for all other formats
	Page     int            `json:"page,omitempty"`     // from 1; 0: the file must have only one page

	MetaOptions
	PartnerOptions
	StackOptions
	FormOptions `json:"-"`
	Resources   `json:"-"`
}

// Resources has the open files and the caches of one process. They are never stored or sent, and
// each may be nil.
type Resources struct {
	// OpenPartner opens a With.File. Without it, INPUT must be a storage.Linker that can.
	OpenPartner Opener
	// Polygons spares parsing a partner again.
	Polygons *KeptPolygons
	// Known is Info.Stack of an earlier opening with the same options, perhaps in another process.
	// It saves reading the headers of all planes again.
	Known *StackInfo
	// Inflated returns what Reader.Inflated does on the host that has the file, or nil if that
	// fails. It is nil on that host, and for a list of files.
	Inflated func() io.ReaderAt

	File     source.File    // that is being read
	pool     *filePool      // of a list
	unpacked *unpackCache   // belongs to the Reader
	Mosaic   *mosaic.Parent // nil unless the file is a source of a mosaic
}

// MetaOptions say what happens to the metadata of a plane.
type MetaOptions struct {
	// These spell Stripped and KeepsProfile, as stored jobs do.
	Strip       bool `json:"strip,omitempty"`
	NoPlace     bool `json:"no_place,omitempty"`
	KeepProfile bool `json:"keep_profile,omitempty"`
	KeepFacts   bool `json:"keep_facts,omitempty"`

	// PixelSize, unless it is zero, replaces what the file says about the upright image at level 0.
	PixelSize metadata.Calibration `json:"pixel_size,omitzero"`
}

// PartnerOptions say which other inputs are read, and on which grid.
type PartnerOptions struct {
	// With has the partners, which are read on the grid of INPUT; see Info.With. It also has MaskFile and GridFile.
	With []With `json:"with,omitempty"`
	// WithFilter resamples the partners, and the files of a stack; "" is FilterNearest, or with
	// Reslice what suits the samples.
	WithFilter string `json:"with_filter,omitempty"`
	// WarpError is worker.Warp.MaxError for all files.
	WarpError float64 `json:"warp_error,omitempty"`
	// Grid is GridUnion, GridIntersection, GridOfFile, or a CRS and a pixel size. "" is that of
	// INPUT, or of its first file.
	Grid string `json:"grid,omitempty"`
	// ForWeb replaces that grid by the one of the last level of Zoom. AveragesForWeb allows FilterArea for a coarser level.
	ForWeb, AveragesForWeb bool  `json:"-"`
	Zoom                   Zooms `json:"zoom,omitzero"`
	// Reslice is GridOfFile, or three letters with an optional size of voxels; see ParseReslice.
	Reslice string `json:"reslice,omitempty"`
	// EachFeature says that each feature is measured over all its pixels, also where later ones
	// overlap it.
	EachFeature bool `json:"each_feature,omitempty"`
	// ByArea implies EachFeature, and weighs each pixel by the part that a feature covers.
	ByArea bool `json:"by_area,omitempty"`

	// Measures says that the job measures objects in INPUT, and that the only partner has their labels.
	Measures bool `json:"-"`
	// AmongMany says that other images of the job have the same partners.
	AmongMany bool `json:"-"`
	// EachPage says that the job opens other pages of the file in the same way.
	EachPage bool `json:"-"`
	// Unmixed names the partners that have flags or classes, and so keep their stored samples. Joined names those that
	// meet INPUT in a formula.
	Unmixed, Joined []string `json:"-"`
}

// StackOptions say which planes are read as a stack.
type StackOptions struct {
	// Planes is MainPlanes or AllPlanes for a stack, which Page and LastPage may limit. "" reads one plane.
	Planes   string `json:"planes,omitempty"`
	LastPage int    `json:"last_page,omitempty"`
	// Times chooses among the same pages, or among the planes that a projection along t reduces.
	Times view.Times `json:"times,omitzero"`
	// Rate is the number of frames a second at which the planes are played; 0 keeps their times.
	Rate float64 `json:"rate,omitempty"`
	// Along has the axes along which the files of INPUT lie: some of t, c and z. "" means that
	// INPUT is one image.
	Along string `json:"along,omitempty"`
	// Series is 1 more than the number of the one image to read, which counts from 0 as in Bio-Formats. 0 reads all.
	Series int `json:"series,omitempty"`
	// Animates reads all frames of an animation, although Planes is "".
	Animates bool `json:"-"`
	// Whole refuses a stack that lacks planes in any way.
	Whole    bool     `json:"-"`
	Stacking Stacking `json:"-"`
}

// FormOptions say which planes of a stack have the same form.
type FormOptions struct {
	// AnyNames lets planes share a Form although the names of their bands differ, as by a date.
	AnyNames bool `json:"-"`
	// Forms says which differences in storage count.
	Forms FormRule
	// Voxels says that the size of a pixel decides about the levels of the result, so series that differ in it are another Form.
	Voxels bool
	// Units says which arguments of the job are in physical or map units. If any is, planes that
	// differ in position or pixel size get different forms. Units.Pixel makes a fine resolution
	// count as a pixel size. Units.Leading is the pixel size to which the chain first resizes. With
	// it, level 0 stands for the smallest level that is not coarser, and AutoLevel for the smallest
	// that is twice as fine.
	Units kernels.Units

	// MaxForms limits the length of StackInfo.Forms, each of which costs time and memory; 0 is no limit.
	MaxForms int
}

// FormRule is the type of Options.Forms.
type FormRule int

// The values of FormRule.
const (
	ByReading FormRule = iota // those that change how a plane is read
	ByCoding                  // also those in Info.Coding, which the result keeps
	ByVolume                  // none within a volume
	BySeries                  // none within a series, whose planes the chain may combine along t
)

// Stacking says how the planes of a stack are delivered.
type Stacking int

// The values of Stacking.
const (
	EachPlane    Stacking = iota
	OneSeries             // a Zarr whose first series is one plane gives only that plane
	ChannelPages          // a single plane whose channels were pages stays a stack, which can have a page for each
	JoinPlanes            // as one image; see Info.Joined
)

// With names a partner.
type With struct {
	Name string `json:"name"`
	// File is the absolute path or the address of its root file.
	File string `json:"file"`
	// Shown is the file's name for messages.
	Shown string `json:"shown"`
	// Along is as in Options. If it is set, File is only a name for the result of Files.AsPartner.
	Along string `json:"along,omitempty"`
	// Nodata replaces the value of the file, as Request.Nodata does.
	Nodata string `json:"nodata,omitempty"`
	// MayBeRaw says that a file without a known format has the Geometry of INPUT.
	MayBeRaw bool `json:"may_be_raw,omitempty"`
	// MayNeedReader says that Options.Reader opens the file if no format can. Form is the name that
	// the reader's load gets, with worker.FileMark for the file.
	MayNeedReader bool   `json:"may_need_reader,omitempty"`
	Form          string `json:"form,omitempty"`
	// Property is the argument of polygons.Set.Valued, or "".
	Property string `json:"property,omitempty"`
	// Polygon is the only feature that is drawn, from 1. With 0, all are.
	Polygon int `json:"polygon,omitempty"`
	// Images is set if the partner is a folder, whose files Options.Reader has grouped.
	Images *worker.Images `json:"images,omitempty"`
}

// Opener opens the root file of an image, as a storage.Linker if it may refer to others.
type Opener func(ctx context.Context, file string) (storage.File, error)

// OwnName returns File, or the name that a reader gets for it.
func (w With) OwnName() string {
	if w.Property != "" {
		return w.File + ":" + w.Property
	}
	return worker.OwnName(w.Form, w.File)
}

// Title names the partner for messages.
func (w With) Title() string { return w.prefix() + w.Shown }

// isPartner is false for the files of options, whose names no partner can have.
func (w With) isPartner() bool { return !strings.HasPrefix(w.Name, "--") }

// isGrid reports whether only the grid of the file is used.
func (w With) isGrid() bool { return w.Name == GridName || w.Name == ResliceName }

func (w With) prefix() string {
	if !w.isPartner() {
		return w.Name[2:] + " "
	}
	return "partner " + w.Name + "="
}

// Notices makes notices name the partner.
func (w With) Notices(l ...notice.Notice) notice.List {
	return notice.List(l).About(w.prefix() + source.MessagePrefix(w.Shown))
}

// Blame makes an error name the partner.
func (w With) Blame(err error) error { return source.InPart(w.prefix(), w.Shown, err) }

// Values of options. A third one of option strip is "true".
const (
	StripPlace  = "gps"
	StripText   = "text" // drops only foreign text
	ProfileSRGB = "srgb"
	ProfileKeep = "keep"
	NodataFile  = samples.File
	NodataAlpha = samples.Transparent
	NodataNone  = samples.None
	DepthStored = "stored" // DepthKeep with Options.Stored

	DepthKeep, Depth8, Depth16, DepthFloat = samples.Keep, samples.Eight, samples.Sixteen, samples.Float
)

// stripTexts has the spelling of each metadata.Strip.
var stripTexts = []string{metadata.StripPlace: StripPlace, metadata.StripText: StripText, metadata.StripAll: "true"}

// SetStrip sets which metadata is dropped: StripPlace, StripText, or "true" for all.
func (o *MetaOptions) SetStrip(text string) {
	o.NoPlace, o.KeepFacts = text == StripPlace, text == StripText
	o.Strip = text == "true" || o.KeepFacts
}

// Stripped returns which metadata is dropped.
func (o MetaOptions) Stripped() metadata.Strip {
	switch {
	case o.Strip && o.KeepFacts:
		return metadata.StripText
	case o.Strip:
		return metadata.StripAll
	case o.NoPlace:
		return metadata.StripPlace
	}
	return metadata.StripNothing
}

// StripText returns the text for SetStrip, or "" if nothing is dropped.
func (o MetaOptions) StripText() string { return stripTexts[o.Stripped()] }

// KeepsProfile reports whether the colour profile may reach the result.
func (o MetaOptions) KeepsProfile() bool { return o.Stripped() < metadata.StripAll || o.KeepProfile }

// Geometry describes a raw image: Height rows of Width pixels of Channels bytes each, beginning
// at byte Offset.
type Geometry struct {
	Width    int   `json:"width"`
	Height   int   `json:"height"`
	Channels int   `json:"channels"`
	Offset   int64 `json:"offset,omitempty"`
}

// MaxBands is the most bands that an image can have after Options.Bands, without alpha.
const MaxBands = samples.MaxBands

// ParseGeometry parses WIDTHxHEIGHTxCHANNELS[:OFFSET].
func ParseGeometry(s string) (*Geometry, error) {
	wrong := option.Errorf("geometry", " %q: use WIDTHxHEIGHTxCHANNELS[:OFFSET], such as 640x480x3:54", s)
	size, offset, hasOffset := strings.Cut(s, ":")
	parts := strings.Split(size, "x")
	if len(parts) != 3 {
		return nil, wrong
	}
	g := new(Geometry)
	for i, to := range []*int{&g.Width, &g.Height, &g.Channels} {
		limit := uint64(source.MaxSide)
		if to == &g.Channels {
			limit = source.MaxSamples
		}
		n, err := strconv.ParseUint(parts[i], 10, 63)
		if err != nil && !errors.Is(err, strconv.ErrRange) {
			return nil, wrong
		}
		if err != nil || n < 1 || n > limit {
			return nil, option.Errorf("geometry", " %q: %s must be from 1 to %d", s, parts[i], limit)
		}
		*to = int(n)
	}
	if hasOffset {
		n, err := strconv.ParseUint(offset, 10, 62)
		if err != nil {
			return nil, wrong
		}
		g.Offset = int64(n)
	}
	return g, nil
}

// ParseAxes checks a value of Options.Axes, and returns it in lower case.
func ParseAxes(s string) (string, error) {
	axes, known := strings.ToLower(s), 0
	for _, letter := range "tczyx" {
		if strings.ContainsRune(axes, letter) {
			known++
		}
	}
	if known < len(axes) || !strings.Contains(axes, "y") || !strings.Contains(axes, "x") {
		return "", option.Errorf("axes", " %.20q: use y, x and any of t, c and z, each once, in the order of the dimensions, such as zyx", s)
	}
	return axes, nil
}

// ParseAlong checks a value of Options.Along.
func ParseAlong(s string) (string, error) {
	axis := strings.ToLower(s)
	if axis != "z" && axis != "t" && axis != "c" {
		return "", option.Errorf("stack", " %.20q: use z, t or c", s)
	}
	return axis, nil
}

// SetDepth sets Depth and Stored from a value of the option depth.
func (o *Options) SetDepth(s string) error {
	if !slices.Contains([]string{DepthKeep, DepthStored, Depth8, Depth16, DepthFloat}, s) {
		return option.Errorf("depth", " %.20q: use keep, stored, 8, 16 or float", s)
	}
	o.Depth, o.Stored = s, s == DepthStored
	if o.Stored {
		o.Depth = DepthKeep
	}
	return nil
}

// DepthText returns the value for SetDepth, or "".
func (o Options) DepthText() string {
	if o.Stored {
		return DepthStored
	}
	return o.Depth
}

// ParseNodata parses a number, nan, file, alpha or none, and returns its one spelling.
func ParseNodata(s string) (string, error) {
	if s == NodataFile || s == NodataAlpha || s == NodataNone {
		return s, nil
	}
	v, err := strconv.ParseFloat(s, 64)
	if err != nil {
		return "", option.Errorf("nodata", " %.20q: use a number, nan, file, alpha or none", s)
	}
	return string(dtype.NodataOf(v)), nil
}

// ParseScale parses MIN,MAX, auto or window.
func ParseScale(s string) (*Scale, error) {
	if s == source.ScaleAuto {
		return &Scale{Auto: true}, nil
	}
	if s == source.ScaleWindow {
		return &Scale{Max: 1, Window: true}, nil
	}
	if strings.HasSuffix(s, "%") { // as in ImageMagick
		return nil, option.Errorf("scale", " %.20q: this sets the range of the values; to change the size, use the operation resize:width=%.20[1]s,filter=lanczos3", s)
	}
	low, high, ok := strings.Cut(s, ",")
	scale := new(Scale)
	for i, text := range []string{low, high} {
		v, err := strconv.ParseFloat(text, 64)
		ok = ok && err == nil && !math.IsInf(v, 0)
		*[]*float64{&scale.Min, &scale.Max}[i] = v
	}
	if !ok || !(scale.Min < scale.Max) || math.IsInf(scale.Max-scale.Min, 0) {
		return nil, option.Errorf("scale", " %q: use MIN,MAX with MIN less than MAX, such as 0,4095, or auto or window", s)
	}
	return scale, nil
}

// check returns an error if the options choose what a format does not have.
func (o Options) check(f *Format) error {
	switch {
	case o.GreyOrRGB && len(o.Bands) > 0 && !f.Reads.Bands:
		return option.Errorf("bands", " does not work with %s; it works with %s", f.Title, Titles("and", func(f *Format) bool { return f.Reads.Bands }))
	case o.GreyOrRGB && o.Scale != nil && !f.Reads.Scale:
		return option.Errorf("scale", " does not work with %s; it works with %s", f.Title, Titles("and", func(f *Format) bool { return f.Reads.Scale }))
	case o.Page > 1 && f.Reads.Pages.Count == nil && (f.Reads.Pages.Stack == nil || o.Axes == "" && f.Name != ByReader):
		return option.Errorf("page", " %d: only one page of %s files can be read", o.Page, f.Title)
	}
	return nil
}
