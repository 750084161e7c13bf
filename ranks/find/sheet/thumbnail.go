package sheet

import (
	"bytes"
	"encoding/base64"
	"image"
	"image/color"
	"image/jpeg"

	"halorun/internal/recipe"
)

// dataURL returns a URL that contains the image as a JPEG.
func dataURL(small *recipe.Reduced) string {
	small = small.Opaque()
	rgba, step := image.NewRGBA(image.Rect(0, 0, small.Width, small.Height)), small.Channels/3 // 0 for grey
	for i := range small.Width * small.Height {
		pixel := small.Samples[i*small.Channels:]
		rgba.SetRGBA(i%small.Width, i/small.Width, color.RGBA{pixel[0], pixel[step], pixel[2*step], 255})
	}
	var b bytes.Buffer
	_ = jpeg.Encode(&b, rgba, nil) // fails only for sides above 65,535
	return "data:image/jpeg;base64," + base64.StdEncoding.EncodeToString(b.Bytes())
}
