package examples

import (
	"context"
	"fmt"
	"image"
	"image/color"
	"image/draw"

	"halorun/kernels"
)

// compose shows a result of another size over the image from which it was made. The image is
// faint, or an outline where the result covers it. at is the result's corner on the image.
func compose(before, after example, at image.Point) *image.NRGBA {
	old := image.Rect(0, 0, before.Width, before.Height)
	result := image.Rect(0, 0, after.Width, after.Height).Add(at)
	all := image.NewNRGBA(old.Union(result))
	const faint = 70 // of 255
	draw.DrawMask(all, old, before.image(), image.Point{}, image.NewUniform(color.Alpha{faint}), image.Point{}, draw.Over)
	draw.Draw(all, result, after.image(), image.Point{}, draw.Src)
	if old.In(result) && old.Min != result.Min && after.Width >= 2*before.Width {
		white := image.NewUniform(color.White)
		const thick = 4
		for _, side := range []image.Rectangle{
			image.Rect(0, 0, old.Max.X, thick), image.Rect(0, old.Max.Y-thick, old.Max.X, old.Max.Y),
			image.Rect(0, 0, thick, old.Max.Y), image.Rect(old.Max.X-thick, 0, old.Max.X, old.Max.Y),
		} {
			draw.Draw(all, side, white, image.Point{}, draw.Src)
		}
	}
	return all
}

// fitted returns the PNG of m in the middle of an image of the given size.
func fitted(ctx context.Context, m *image.NRGBA, size kernels.Shape) ([]byte, error) {
	p := example{Width: m.Rect.Dx(), Height: m.Rect.Dy(), Channels: 4}
	for y := range p.Height {
		p.rows = append(p.rows, m.Pix[y*m.Stride:][:p.RowBytes()])
	}
	stages, err := kernels.MustParse(fmt.Sprintf("thumbnail:fit=%dx%d", size.Width, size.Height)).StagesWithAlpha(p.Shape)
	if err != nil {
		return nil, err
	}
	if p, err = p.through(ctx, stages); err != nil {
		return nil, err
	}
	all := image.NewNRGBA(image.Rect(0, 0, size.Width, size.Height))
	left, top := (size.Width-p.Width)/2, (size.Height-p.Height)/2
	for y, row := range p.rows {
		copy(all.Pix[all.PixOffset(left, top+y):], row)
	}
	return encoded(all)
}
