package vrt

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"halorun/kernels/dtype"
)

// File is a file that sources name.
type File struct {
	fileName
	Secret string // the URL with its query or password, which Name lacks; "" if it has neither
	// The sizes are those of SourceProperties, or 0.
	Width, Height           int
	BlockWidth, BlockHeight int
}

type fileName struct {
	Name      string // a path, or an address such as s3://bucket/key
	BesideVRT bool   // a relative Name begins in the VRT's folder, not in the working directory
}

// Pick says how a band of a file gives samples of a band of the Dataset.
type Pick struct {
	From, To int        // from 0
	Mask     bool       // the mask of band From is read instead
	Type     dtype.Type // of band From, if Typed
	Typed    bool

	UseMask bool // samples that the band's mask hides are skipped
	Keyed   bool // samples that equal Key are skipped
	Key     float64

	Ratio, Offset float64
	Table         [][2]float64 // points, between which the scaled samples are interpolated
}

// Opaque reports whether no sample is skipped.
func (p *Pick) Opaque() bool { return !p.Keyed && !p.UseMask }

// source is an element of XML such as SimpleSource.
type source struct {
	placement
	Pick
}

// sources collects the sources of all bands.
type sources struct {
	*Dataset
	files  map[fileName]*File
	ofBand map[*node][]source
}

// sourceParts lists what a source may have. All else could change its samples.
var sourceParts = []string{
	"name", "resampling", "SourceFilename", "OpenOptions", "SourceBand", "SourceProperties", "SrcRect", "DstRect",
	"NODATA", "UseMaskBand", "ScaleOffset", "ScaleRatio", "LUT",
}

func (s *sources) add(band, n *node) error {
	if !n.is("SimpleSource") && !n.is("ComplexSource") && !n.is(Averaged) {
		return unsupported("%.40s", n.name)
	}
	for _, c := range n.children {
		if !slices.ContainsFunc(sourceParts, c.is) {
			return unsupported("a source with %.40s", c.name)
		}
	}
	for _, option := range n.child("OpenOptions").all("OOI") {
		if key := strings.ToUpper(option.get("key")); key != "NUM_THREADS" && key != "GEOREF_SOURCES" {
			return unsupported("a source with the open option %.40s", key)
		}
	}
	var p numbers
	one := source{placement{File: s.file(n, &p)}, pick(n, &p)}
	switch how := strings.ToLower(n.get("resampling")); {
	case n.is(Averaged), n.is("SimpleSource") && strings.HasPrefix(how, "aver"): // as in GDAL
		one.resampling = Averaged
	case !strings.HasPrefix(how, "near"):
		one.resampling = how
	}
	from, to := n.child("SrcRect"), n.child("DstRect")
	if (from == nil) != (to == nil) {
		return unsupported("a source with only one of SrcRect and DstRect")
	}
	for i, names := range [...][2]string{{"xOff", "xSize"}, {"yOff", "ySize"}} {
		read := func(rect *node) interval {
			if rect == nil {
				return interval{0, math.MaxInt32}
			}
			return interval{p.within(rect, names[0], math.NaN(), math.MinInt32, math.MaxInt32), p.within(rect, names[1], -1, 0, math.MaxInt32)}
		}
		one.from[i], one.to[i] = read(from), read(to)
	}
	s.ofBand[band] = append(s.ofBand[band], one)
	return p.err
}

// file returns the file of a source.
func (s *sources) file(n *node, p *numbers) *File {
	text, secret, err := sourceName(n.get("SourceFilename"))
	name := fileName{text, n.child("SourceFilename").flag("relativeToVRT") || isAddress(text)}
	f := s.files[name]
	switch {
	case err != nil:
		p.err = err
	case f != nil && f.Secret != secret:
		p.err = unsupported("the URL %.200s has several queries", text)
	}
	if f == nil {
		f = &File{fileName: name, Secret: secret}
		s.files[name], s.Files = f, append(s.Files, f)
	}
	size := func(name string) int { return int(p.within(n.child("SourceProperties"), name, 0, 0, math.MaxInt32)) }
	switch width, height := size("RasterXSize"), size("RasterYSize"); {
	case width == 0 || height == 0:
	case f.Width == 0:
		f.Width, f.Height, f.BlockWidth, f.BlockHeight = width, height, size("BlockXSize"), size("BlockYSize")
	case f.Width != width || f.Height != height:
		p.err = damaged("it gives the source %.200s different sizes", name.Name)
	}
	return f
}

// pick reads what a source says about samples.
func pick(n *node, p *numbers) Pick {
	k := Pick{Ratio: 1}
	text, mask := strings.CutPrefix(strings.ToLower(n.get("SourceBand")), "mask")
	number, err := strconv.ParseUint(cmp.Or(strings.TrimPrefix(text, ","), "1"), 10, 16)
	if err != nil || number == 0 {
		p.err = cmp.Or(p.err, damaged("SourceBand is %.40q", n.get("SourceBand")))
	}
	k.From, k.Mask = int(number)-1, mask
	if name := n.child("SourceProperties").get("DataType"); name != "" && !mask {
		k.Type, err = typeNamed(name)
		k.Typed, p.err = true, cmp.Or(p.err, err)
	}
	if !n.is("ComplexSource") { // GDAL ignores the rest
		return k
	}
	k.Keyed, k.Key, k.UseMask = n.get("NODATA") != "", p.number(n, "NODATA", 0), n.flag("UseMaskBand")
	k.Ratio, k.Offset = p.number(n, "ScaleRatio", 1), p.number(n, "ScaleOffset", 0)
	for point := range strings.FieldsFuncSeq(n.get("LUT"), func(r rune) bool { return r == ',' }) {
		in, out, _ := strings.Cut(point, ":")
		k.Table = append(k.Table, [2]float64{p.parse("LUT", in), p.parse("LUT", out)})
		if last := len(k.Table) - 1; !(k.Table[max(last-1, 0)][0] <= k.Table[last][0]) {
			p.err = cmp.Or(p.err, unsupported("a LUT whose inputs are not ascending numbers"))
		}
	}
	return k
}

// stack joins the sources of the bands to layers, so that a file gives all its bands at once. Each band
// keeps the order of its sources.
func (s *sources) stack(bands []*node) error {
	at := map[placement][]int{} // indexes of layers, ascending
	for b, band := range bands {
		next := 0
		for _, one := range s.ofBand[band] {
			known := at[one.placement]
			i, _ := slices.BinarySearch(known, next)
			if i == len(known) {
				l, err := s.newLayer(one.placement)
				if err != nil {
					return err
				}
				known, s.Layers = append(known, l.Index), append(s.Layers, l)
				at[one.placement] = known
			}
			l := s.Layers[known[i]]
			one.To, next = b, l.Index+1
			if l.Resampling == Averaged { // which leaves a pixel as it is if there is nothing to average
				one.Keyed, one.Key = true, math.NaN()
			}
			l.Picks = append(l.Picks, one.Pick)
		}
	}
	s.index()
	return nil
}
