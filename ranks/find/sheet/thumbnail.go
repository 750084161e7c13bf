package sheet

import (
	"bytes"
	"context"
	"image"
	"image/color"
	"image/jpeg"
	"os"

	"halorun/ranks"
	"halorun/ranks/raster"
)

// Thumbnail returns a JPEG of the picture in f as an index sees it: small, upright and on white. It
// closes f. Errors call the picture name.
func Thumbnail(ctx context.Context, f *os.File, name string, o raster.Options) ([]byte, error) {
	job := ranks.FeatureJob(o)
	in, err := raster.Open(f, name, ranks.Shrinking(job.Read, job.Ops))
	if err != nil {
		f.Close()
		return nil, err
	}
	defer in.Close()
	picture, err := job.Describe(in.Info(), in.Reading())
	if err != nil {
		return nil, &raster.InputError{Name: name, Err: err}
	}
	shape := picture.Output
	small, step := image.NewRGBA(image.Rect(0, 0, shape.Width, shape.Height)), shape.Channels/3
	if err := picture.Alone(ctx, in.ReadRows, func(y int, rows [][]byte) error {
		for i, row := range rows {
			for x := range shape.Width {
				pixel := row[x*shape.Channels:]
				small.SetRGBA(x, y+i, color.RGBA{pixel[0], pixel[step], pixel[2*step], 255})
			}
		}
		return nil
	}, nil); err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = jpeg.Encode(&b, small, nil)
	return b.Bytes(), err
}
