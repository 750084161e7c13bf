// Package examples shows on a small image what each operation does.
package examples

import (
	"bytes"
	"context"
	_ "embed"
	"image"
	"image/png"

	"halorun/kernels"
	"halorun/kernels/dtype"
)

// coffee is testdata/coffee.png at a width of 240 pixels, a PNG.
//
//go:embed picture.png
var coffee []byte

// calls replaces the usual example of an operation where a small image does not show its effect.
var calls = map[string]string{
	"affine":       "affine:matrix=1 0.3 -48;0 1 0",
	"autocontrast": "autocontrast:cutoff=15",
	"bilateral":    "bilateral:d=25",
	"blackhat":     "blackhat:size=25",
	"border":       "border:all=40,value=4682b4",
	"calc":         "calc:expr=b3;b2;b1",
	"close":        "close:size=17",
	"components":   "otsu components:min-area=40,show=colours",
	"crop":         "crop:x=120,y=20,width=240,height=200",
	"dilate":       "dilate:size=11",
	"distance":     "otsu distance autocontrast cast:type=uint8,to=100%",
	"erode":        "erode:size=11",
	"gradient":     "gradient:size=7",
	"hillshade":    "gray blur:size=15 hillshade:spacing=3",
	"median":       "median:size=17",
	"open":         "open:size=17",
	"overlay":      "overlay:at=bottom-right,x=24,y=24,picture=",
	"resize":       "resize:width=50%",
	"rgb":          "gray rgb",
	"slope":        "gray blur:size=15 slope:spacing=3 cast:to=90",
	"thumbnail":    "thumbnail:fit=160x160",
	"tophat":       "tophat:size=25",
	"unsharp":      "unsharp:size=21,amount=2",
}

// by is how many times larger the image is for which operations have their usual lengths.
const by = 2

// Of returns the image after an operation, as a PNG.
func Of(ctx context.Context, d kernels.Definition) ([]byte, error) {
	before, err := decoded(coffee)
	if err != nil {
		return nil, err
	}
	if d.Content { // such as trim, whose usual effect is that a border disappears
		bordered, err := before.after(ctx, "border:all=30,value=808080")
		if err != nil {
			return nil, err
		}
		return fitted(ctx, compose(bordered, before, image.Pt(30, 30)), before.Shape)
	}
	call := calls[d.Name]
	if call == "" {
		call = d.Call()
	} else if d.Name == "overlay" {
		call += logo() // drawing it at the start would cost every command a millisecond
	}
	chain, err := kernels.ParseWithoutFiles(kernels.SplitChain(call))
	if err != nil {
		return nil, err
	}
	chain, err = chain.Reduced(by, kernels.Shape{Width: by * before.Width, Height: by * before.Height, Channels: before.Channels})
	if err != nil {
		return nil, err
	}
	stages, err := chain.Stages(before.Shape)
	if err != nil {
		return nil, err
	}
	after, err := before.through(ctx, stages)
	if err != nil {
		return nil, err
	}
	if after.Width == before.Width && after.Height == before.Height {
		return encoded(after.image())
	}
	at := image.Pt((before.Width-after.Width)/2, (before.Height-after.Height)/2)
	if p := kernels.PlacementOf(stages); p[0] == 1 && p[4] == 1 { // it was only moved
		at = image.Pt(int(p[2]), int(p[5]))
	}
	return fitted(ctx, compose(before, after, at), before.Shape)
}

// example has one or three channels.
type example struct {
	kernels.Shape
	rows [][]byte
}

func decoded(file []byte) (p example, err error) {
	m, err := png.Decode(bytes.NewReader(file))
	if err != nil {
		return p, err
	}
	size := m.Bounds().Size()
	p.Shape = kernels.Shape{Width: size.X, Height: size.Y, Channels: 3}
	for y := range size.Y {
		row := make([]byte, 0, p.RowBytes())
		for x := range size.X {
			r, g, b, _ := m.At(x, y).RGBA()
			row = append(row, byte(r>>8), byte(g>>8), byte(b>>8))
		}
		p.rows = append(p.rows, row)
	}
	return p, nil
}

func (p example) after(ctx context.Context, op string) (example, error) {
	chain, err := kernels.ParseWithoutFiles([]string{op})
	if err != nil {
		return p, err
	}
	stages, err := chain.Stages(p.Shape)
	if err != nil {
		return p, err
	}
	return p.through(ctx, stages)
}

func (p example) through(ctx context.Context, stages []kernels.Stage) (example, error) {
	out := stages[len(stages)-1].Out
	all := kernels.Area{Rows: kernels.Rows{Hi: out.Height}, Columns: kernels.Rows{Hi: out.Width}}
	rows, err := kernels.NewExcerpt(stages, all).Compute(ctx, func(a kernels.Area, dst [][]byte) error {
		for i, row := range dst {
			copy(row, p.rows[a.Rows.Lo+i][a.Columns.Lo*p.Channels:])
		}
		return nil
	}, 1)
	if t := stages[len(stages)-1].OutPixel.Type; t != dtype.Uint8 {
		out.Channels /= t.Bytes()
		for y, row := range rows {
			rows[y] = make([]byte, out.RowBytes())
			dtype.Convert(rows[y], dtype.Uint8, row, t, 1, 0)
		}
	}
	return example{out, rows}, err
}

func (p example) image() *image.NRGBA {
	m := image.NewNRGBA(image.Rect(0, 0, p.Width, p.Height))
	for y, row := range p.rows {
		for x := range p.Width {
			pixel := row[x*p.Channels:][:p.Channels]
			copy(m.Pix[m.PixOffset(x, y):], []byte{pixel[0], pixel[p.Channels/2], pixel[p.Channels-1], 255})
		}
	}
	return m
}

func encoded(m image.Image) ([]byte, error) {
	var b bytes.Buffer
	err := png.Encode(&b, m)
	return b.Bytes(), err
}
