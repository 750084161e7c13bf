package kernels

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"image"
	"image/color"
	_ "image/jpeg" // formats of the laid picture
	_ "image/png"
	"strings"

	"halorun/internal/codec/icc"
	"halorun/internal/codec/jpeg"
	"halorun/internal/codec/png"
)

const (
	maxOverlayFile   = 3 << 20 // bytes; the chain's text is a third longer
	maxOverlayPixels = 1 << 24
)

// toURLBase64 maps base64 to its variant for addresses, which needs no escapes there.
var toURLBase64 = strings.NewReplacer("+", "-", "/", "_")

// normaliseOverlay checks a picture in base64, in either variant and with or without padding.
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
// lack the file. It decodes the whole picture, so that a damaged file ends the job before it starts.
func normaliseOverlayFile(b []byte) (string, error) {
	text := base64.RawURLEncoding.EncodeToString(b)
	_, err := decodeOverlay(text, false)
	return text, err
}

// checkOverlay checks the header of a picture to lay over others.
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

// overlayOf returns the picture of an overlay, which must not be modified.
func overlayOf(a Args) (*image.NRGBA, error) {
	if ready := a["picture"].picture; ready != nil {
		return ready, nil
	}
	over, err := decodeOverlay(a.Text("picture"), false)
	if err != nil {
		return nil, err
	}
	return over.NRGBA, nil
}

// decodeOverlay decodes a picture in base64. byProfile says whether CMYK is converted by its profile.
func decodeOverlay(text string, byProfile bool) (*laidPicture, error) {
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
	over, orientation := new(laidPicture), 1 // if only the standard library can read the file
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

// upright returns the picture turned as its EXIF orientation says.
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
