package kernels

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"image"
	"image/color"
	_ "image/jpeg" // formats of the laid image
	_ "image/png"
	"math"
	"slices"
	"strings"

	"halorun/internal/codec/icc"
	"halorun/internal/codec/jpeg"
	"halorun/internal/codec/png"
	"halorun/internal/lru"
	"halorun/internal/notice"
	"halorun/internal/sizing"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/perpixel"
	"halorun/kernels/internal/vec"
)

var _ = register(Definition{
	Name: "overlay", Order: 64, Label: "Logo or watermark", Group: groupSize, Aliases: []string{"watermark"},
	Border: BorderNone, Revision: 2, Decodes: true, colours: true, keeps: keepsBands,
	Short:       "PICTURE",
	Summary:     "lay a logo or watermark over the image",
	Doc:         "lays a small image, such as a logo, over the image",
	Example:     "overlay:picture=@logo.png,at=bottom-right,x=10,y=10,opacity=0.5",
	withoutFile: "overlay:picture=iVBORw0KGgoAAAANSUhEUgAAAAIAAAACCAYAAABytg0kAAAAF0lEQVQI12P4__9_AxD_Z2FgYGgAYgYAZ1gH_sHYqpoAAAAASUVORK5CYII", // a chequered white square
	Params: []Param{
		{Name: "picture", Label: "Image", Kind: KindText, Normalise: normaliseOverlay,
			file: &paramFile{kind: "a PNG or JPEG", most: maxOverlayFile, instead: "the image in base64", text: normaliseOverlayFile},
			Doc:  "@FILE: a PNG, whose transparent parts stay transparent, or a JPEG"},
		{Name: "at", Label: "Place", Kind: KindChoice, Text: "top-left", Choices: places, Doc: "where to lay it"},
		pixelsParam("x", "Distance sideways", 0, -maxSide, 500, "pixels from that edge towards the middle; from the middle, to the right"),
		pixelsParam("y", "Distance up or down", 0, -maxSide, 500, "the same downwards or upwards"),
		{Name: "opacity", Label: "Opacity", Kind: KindFloat, Default: 1, Max: 1, Usual: Range{0, 1}, Step: 0.05, Doc: "1 covers the image, 0 is invisible"},
		{Name: "width", Label: "Width", Kind: KindText, Normalise: normaliseLength, optional: true, Doc: "scales it to so many pixels, or to a percentage of the image's width, such as 25%"},
	},
	Check: func(a Args) error {
		if a.Text("picture") == "" {
			return errors.New("the image to lay over is missing; use picture=@logo.png")
		}
		return nil
	},
	notice: func(a Args, in operand) surprise {
		over, err := overlayOf(a)
		if err != nil || overlayArea(over, a, in.Shape).In(image.Rect(0, 0, in.Width, in.Height)) {
			return surprise{}
		}
		return surprise{Notice: notice.Of("overlay: the picture does not fit into the image, and was cut off; scale it, as with width=25%%, or move it with x and y")}
	},
	reduce: reduceOverlay,
	Build: func(a Args, _ int) ([]Op, error) {
		over, err := overlayOf(a)
		return []Op{fitted{fit: laid(over, a), ownAlpha: true}}, err
	},
})

// overlay is the op that lays an image over each image. With alpha, it also covers transparent parts
// (over, of Porter and Duff, 1984). The white of the laid image is that of the samples' type.
type overlay struct {
	in      Shape
	pixel   Pixel
	over    *image.NRGBA
	x, y    int // of its top left corner, which may lie outside
	opacity float64
}

// laid returns the function that fits the op to an image.
func laid(over *image.NRGBA, a Args) func(in Shape) ([]Op, error) {
	return func(in Shape) ([]Op, error) {
		area := overlayArea(over, a, in)
		sized, err := resizeOverlay(over, area.Size())
		return []Op{&overlay{in: in, pixel: a.Pixel(), over: sized, opacity: a.Float("opacity"), x: area.Min.X, y: area.Min.Y}}, err
	}
}

var places = []string{"top-left", "top", "top-right", "left", "centre", "center", "right", "bottom-left", "bottom", "bottom-right"}

// placed returns how many of the spare pixels along a side lie before a box at one of the places.
// from is the distance from that place, and first and last name the ends of the side.
func placed(at string, from, spare int, first, last string) int {
	switch {
	case strings.Contains(at, first):
		return from
	case strings.Contains(at, last):
		return spare - from
	}
	return spare/2 + from
}

// overlayArea returns the pixels that over covers. They may lie outside the image.
func overlayArea(over *image.NRGBA, a Args, in Shape) image.Rectangle {
	size := over.Bounds().Size()
	width := cmp.Or(sizing.Length(a.Text("width"), in.Width), size.X)
	height := sizing.InProportion(width, size.X, size.Y)
	x := placed(a.Text("at"), a.Int("x"), in.Width-width, "left", "right")
	y := placed(a.Text("at"), a.Int("y"), in.Height-height, "top", "bottom")
	return image.Rect(x, y, x+width, y+height)
}

// resizeOverlay returns over in another size. The colours of transparent pixels do not count.
func resizeOverlay(over *image.NRGBA, to image.Point) (*image.NRGBA, error) {
	size := over.Bounds().Size()
	if size == to {
		return over, nil
	}
	if to.Y > maxOverlayPixels/to.X || max(to.X, to.Y) > maxSide {
		return nil, fmt.Errorf("the picture would have %d×%d pixels, which is too large; use a smaller width", to.X, to.Y)
	}
	return resizedOverlays.Memo(resizedOverlay{over, to}, func() (*image.NRGBA, int64, error) {
		resize := MustParse(fmt.Sprintf("resize:width=%d,height=%d,filter=lanczos3", to.X, to.Y))
		stages, err := resize.StagesWithAlpha(Shape{size.X, size.Y, 4})
		if err != nil {
			return nil, 0, err
		}
		rows := func(m *image.NRGBA) [][]byte { return slices.Collect(slices.Chunk(m.Pix, m.Stride)) }
		sized := image.NewNRGBA(image.Rectangle{Max: to})
		return sized, int64(len(over.Pix) + len(sized.Pix)), newRunner(stages, 1).Run(rows(sized), rows(over))
	})
}

type resizedOverlay struct {
	from *image.NRGBA
	to   image.Point
}

// The images of a folder job share their overlays.
var (
	decodedOverlays lru.Cache[string, *laidImage]
	resizedOverlays lru.Cache[resizedOverlay, *image.NRGBA]
)

func (o *overlay) OutShape(in Shape) Shape { return in }
func (o *overlay) InRows(out Rows) Rows    { return out }
func (o *overlay) Border() Border          { return BorderNone }
func (o *overlay) Bind(Shape) Applier      { return o }

// Apply implements Applier.
func (o *overlay) Apply(dst, src [][]byte, out Rows) {
	mix := vec.ByType(o.pixel.Type, mixOverlay[uint8], mixOverlay[uint16], mixOverlay[int16], mixOverlay[float32])
	for i, row := range dst {
		copy(row, src[i])
		if y := out.Lo + i - o.y; y >= 0 && y < o.over.Bounds().Dy() {
			mix(o, row, y)
		}
	}
}

const opaque = 1<<16 - 1

// at returns pixel (x, y) of over for an image of 1 or 3 bands, and its share in the result, from 0 to opaque.
func (o *overlay) at(x, y, bands int) (colour [3]byte, weight float64) {
	p := o.over.Pix[o.over.PixOffset(x, y):][:4]
	colour = [3]byte(p)
	if bands == 1 {
		colour[0] = perpixel.GrayOf(p[0], p[1], p[2])
	}
	return colour, math.RoundToEven(float64(p[3]) / 255 * o.opacity * opaque)
}

// mixOverlay computes row y of over into a row. For uint8 and uint16, only the divisions round.
func mixOverlay[T sample](o *overlay, row []byte, y int) {
	t := dtype.Of[T]()
	bands, step, white := o.pixel.Bands(o.in), o.in.Channels/t.Bytes(), t.White()
	var levels [256]float64
	for v := range levels {
		levels[v] = float64(v) * white / 255
	}
	nearest := func(v float64) T {
		if t.IsFloat() {
			return T(vec.OneNaN(float32(v)))
		}
		return T(math.Floor(v + 0.5))
	}
	for x := max(0, -o.x); x < min(o.over.Bounds().Dx(), o.in.Width-o.x); x++ {
		colour, weight := o.at(x, y, bands)
		if weight == 0 {
			continue
		}
		pixel, alpha := typed[T](row)[(o.x+x)*step:], white
		if o.pixel.Alpha {
			alpha = opacityOf(float64(pixel[bands]), white)
		}
		over, under := float64(white*weight), float64(alpha*(opaque-weight))
		for c, v := range colour[:bands] {
			sum := float64(levels[v] * over)
			if under > 0 { // even a NaN can be covered
				sum += float64(float64(pixel[c]) * under)
			}
			pixel[c] = nearest(sum / (over + under))
		}
		if o.pixel.Alpha && !(float64(pixel[bands]) > white) { // greater floats keep their scale
			pixel[bands] = nearest((over + under) / opaque)
		}
	}
}

// opacityOf limits alpha to the range from 0 to white.
func opacityOf(alpha, white float64) float64 {
	if alpha > 0 {
		return min(alpha, white)
	}
	return 0
}

// Reference implements Op.
func (o *overlay) Reference(in Planes) Planes {
	t, bands, out := o.pixel.Type, o.pixel.Bands(o.in), identity.Reference(in)
	set := func(c, y, x int, v float64) {
		if !t.IsFloat() {
			v = math.Floor(v + 0.5)
		}
		out[c].Set(y, x, t.Nearest(v))
	}
	for y := max(0, o.y); y < min(o.in.Height, o.y+o.over.Bounds().Dy()); y++ {
		for x := max(0, o.x); x < min(o.in.Width, o.x+o.over.Bounds().Dx()); x++ {
			colour, weight := o.at(x-o.x, y-o.y, bands)
			over, under := float64(t.White()*weight), float64(t.White()*(opaque-weight))
			if o.pixel.Alpha && weight > 0 {
				under = float64(opacityOf(in[bands].At(y, x), t.White()) * (opaque - weight))
				if !(in[bands].At(y, x) > t.White()) {
					set(bands, y, x, (over+under)/opaque)
				}
			}
			for c := 0; c < bands && weight > 0; c++ {
				v := in[c].At(y, x)
				if under == 0 {
					v = 0
				}
				set(c, y, x, (float64(float64(colour[c])*t.White()/255*over)+float64(v*under))/(over+under))
			}
		}
	}
	return out
}

// laidImage is the image of an overlay, with the meaning of its samples.
type laidImage struct {
	*image.NRGBA
	space     icc.Space
	converted bool // visible samples differ from those of the file
}

// coloured reports whether a visible pixel is not grey.
func (l *laidImage) coloured() bool {
	for p := range slices.Chunk(l.Pix, 4) {
		if p[3] > 0 && (p[0] != p[1] || p[0] != p[2]) {
			return true
		}
	}
	return false
}

// convert gives the visible pixels the samples of another space.
func (l *laidImage) convert(to icc.Space) error {
	convert, err := icc.Between(l.space, to)
	if convert == nil {
		return err
	}
	l.NRGBA = &image.NRGBA{Pix: slices.Clone(l.Pix), Stride: l.Stride, Rect: l.Rect} // see sharedOverlay
	var last [3]byte
	result := convert(last)
	for p := range slices.Chunk(l.Pix, 4) {
		if p[3] == 0 {
			continue
		}
		if [3]byte(p) != last {
			last, result = [3]byte(p), convert([3]byte(p))
		}
		l.converted = l.converted || result != last
		copy(p, result[:])
	}
	return nil
}

// printed converts a CMYK image to sRGB, in the same memory.
func printed(m *image.CMYK, inks icc.Inks) *image.NRGBA {
	for p := range slices.Chunk(m.Pix, 4) {
		rgb := inks([4]byte(p))
		p[0], p[1], p[2], p[3] = rgb[0], rgb[1], rgb[2], vec.White
	}
	return (*image.NRGBA)(m)
}

const (
	maxOverlayFile   = 3 << 20 // bytes; the chain's text is a third longer
	maxOverlayPixels = 1 << 24
)

// toURLBase64 maps base64 to its variant for addresses, which needs no escapes there.
var toURLBase64 = strings.NewReplacer("+", "-", "/", "_")

// normaliseOverlay checks an image in base64, in either variant and with or without padding.
func normaliseOverlay(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(toURLBase64.Replace(text), "="))
	if err != nil {
		return "", errors.New("put @ before the name of a file, as in picture=@logo.png; a request takes a PNG or JPEG in base64")
	}
	return base64.RawURLEncoding.EncodeToString(b), checkOverlay(b) // Build decodes it
}

// normaliseOverlayFile returns the content of a PNG or JPEG in base64, because ranks on other hosts
// lack the file. It decodes the whole image, so that a damaged file ends the job before it starts.
func normaliseOverlayFile(b []byte) (string, error) {
	text := base64.RawURLEncoding.EncodeToString(b)
	_, err := decodeOverlay(text, false)
	return text, err
}

// checkOverlay checks the header of an image to lay over others.
func checkOverlay(b []byte) error {
	c, _, err := image.DecodeConfig(bytes.NewReader(b))
	switch {
	case errors.Is(err, image.ErrFormat):
		return errors.New("neither a PNG nor a JPEG")
	case err == nil && c.Width*c.Height > maxOverlayPixels:
		err = fmt.Errorf("%d×%d pixels are too many to lay over an image; the limit is %d megapixels", c.Width, c.Height, maxOverlayPixels/1_000_000)
	}
	return err
}

// overlayOf returns the image of an overlay, which must not be modified.
func overlayOf(a Args) (*image.NRGBA, error) {
	if ready := a["picture"].image; ready != nil {
		return ready, nil
	}
	over, err := decodeOverlay(a.Text("picture"), false)
	if err != nil {
		return nil, err
	}
	return over.NRGBA, nil
}

// sharedOverlay is decodeOverlay with byProfile, from a cache. The pixels must not be modified.
func sharedOverlay(text string) (*laidImage, error) {
	over, err := decodedOverlays.Memo(text, func() (*laidImage, int64, error) {
		over, err := decodeOverlay(text, true)
		if err != nil {
			return nil, 0, err
		}
		return over, int64(len(text) + len(over.Pix)), nil
	})
	if err != nil {
		return nil, err
	}
	return new(*over), nil
}

// decodeOverlay decodes an image in base64. byProfile says whether CMYK is converted by its profile.
func decodeOverlay(text string, byProfile bool) (*laidImage, error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err == nil {
		err = checkOverlay(b)
	}
	if err != nil {
		return nil, err
	}
	m, format, err := image.Decode(bytes.NewReader(b))
	if err != nil {
		return nil, fmt.Errorf("damaged or unsupported image: %w; save it again, as a PNG", err)
	}
	over, orientation := new(laidImage), 1 // if only the standard library can read the file
	src, size := bytes.NewReader(b), int64(len(b))
	if format == "png" {
		if head, err := png.Parse(src, size); err == nil {
			over.space, orientation = icc.SpaceOf(head.Meta), head.Orientation
		}
	} else if head, err := jpeg.Parse(src, size); err == nil {
		over.space, orientation = icc.SpaceOf(head.Meta), head.Orientation
		cmyk, ok := m.(*image.CMYK)
		if inks := icc.NewInks(head.InkProfile); ok && byProfile && inks != nil {
			m, over.space, over.converted = printed(cmyk, inks), icc.Space{}, true
		}
	}
	over.NRGBA = upright(m, orientation)
	return over, nil
}

// upright returns the image turned as its EXIF orientation says.
func upright(m image.Image, orientation int) *image.NRGBA {
	stored := m.Bounds()
	if over, ok := m.(*image.NRGBA); ok && orientation == 1 && stored.Min == (image.Point{}) {
		return over
	}
	width, height := stored.Dx(), stored.Dy()
	if orientation > 4 { // columns are shown as rows
		width, height = height, width
	}
	over := image.NewNRGBA(image.Rect(0, 0, width, height))
	for y := range height {
		for x := range width {
			from := image.Pt(x, y)
			if orientation > 4 {
				from = image.Pt(y, x)
			}
			switch orientation {
			case 2, 3, 7, 8:
				from.X = stored.Dx() - 1 - from.X
			}
			switch orientation {
			case 3, 4, 6, 7:
				from.Y = stored.Dy() - 1 - from.Y
			}
			from = from.Add(stored.Min)
			over.SetNRGBA(x, y, color.NRGBAModel.Convert(m.At(from.X, from.Y)).(color.NRGBA))
		}
	}
	return over
}
