package kernels

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"image"
	"image/png"
	"testing"

	"pgregory.net/rapid"
)

// drawnParams draws the parameters of operations whose limits depend on the image.
var drawnParams = map[string]func(t *rapid.T, s Shape) string{
	"affine": func(t *rapid.T, _ Shape) string {
		entry := func(name string, most float64) float64 { return rapid.Float64Range(-most, most).Draw(t, name) }
		return fmt.Sprintf("matrix=%g %g %g;%g %g %g,width=%d,height=%d,value=%s",
			entry("a", 2), entry("b", 2), entry("c", 30), entry("d", 2), entry("e", 2), entry("f", 30), drawSide(t, "width"), drawSide(t, "height"), drawColour(t))
	},
	"border": func(t *rapid.T, _ Shape) string {
		side := func(name string) int { return rapid.IntRange(-1, 30).Draw(t, name) }
		return fmt.Sprintf("all=%d,top=%d,bottom=%d,left=%d,right=%d,value=%s,type=%s", side("all")+1, side("top"), side("bottom"), side("left"), side("right"), drawColour(t),
			rapid.SampledFrom([]string{"constant", "replicate", "reflect", "reflect-101", "wrap"}).Draw(t, "type"))
	},
	"project": func(t *rapid.T, _ Shape) string {
		return rapid.SampledFrom([]string{"max", "first", "mean", "median", "mode", "p90", "std", "count"}).Draw(t, "method")
	},
	"components": func(t *rapid.T, _ Shape) string {
		oneOf := func(name string, values ...string) string {
			return name + "=" + rapid.SampledFrom(values).Draw(t, name)
		}
		return oneOf("connectivity", "4", "8", "6", "18", "26") + "," + oneOf("by", "value", "nonzero") + "," + oneOf("show", "labels", "colours") + "," +
			oneOf("min-area", "0", "3") + "," + oneOf("max-area", "0", "3", "20") + "," + oneOf("edge", "keep", "drop") + "," + oneOf("largest", "0", "2")
	},
	"distance": func(t *rapid.T, s Shape) string {
		kinds := []string{"to=object", "to=background"}
		if s.Channels == 1 {
			kinds = append(kinds, "gives=label")
		}
		kind := rapid.SampledFrom(kinds).Draw(t, "kind")
		return kind + rapid.SampledFrom([]string{"", ",max=0", ",max=2.5", ",max=4,over=volume", ",over=volume"}).Draw(t, "limit")
	},
	"crop": func(t *rapid.T, s Shape) string {
		part := func(name string, side int) (from, length int) {
			from = rapid.IntRange(0, side-1).Draw(t, name)
			length = rapid.IntRange(1, side-from).Draw(t, name+" length")
			if rapid.Bool().Draw(t, name+" from the end") {
				return from - side, length + from - side
			}
			return from, length
		}
		x, width := part("x", s.Width)
		y, height := part("y", s.Height)
		return fmt.Sprintf("x=%d,y=%d,width=%d,height=%d", x, y, width, height)
	},
	"overlay": func(t *rapid.T, _ Shape) string {
		var b bytes.Buffer
		m := image.NewNRGBA(image.Rect(0, 0, rapid.IntRange(1, 30).Draw(t, "logo's width"), rapid.IntRange(1, 30).Draw(t, "logo's height")))
		for i := range m.Pix {
			m.Pix[i] = byte(i * i)
		}
		if err := png.Encode(&b, m); err != nil {
			t.Fatal(err)
		}
		at := func(name string) int { return rapid.IntRange(-20, 40).Draw(t, name) }
		return fmt.Sprintf("picture=%s,x=%d,y=%d,opacity=%g,at=%s", base64.RawURLEncoding.EncodeToString(b.Bytes()), at("x"), at("y"), rapid.Float64Range(0, 1).Draw(t, "opacity"),
			rapid.SampledFrom([]string{"top-left", "right", "bottom", "centre"}).Draw(t, "at"))
	},
	"resize": func(t *rapid.T, _ Shape) string {
		size := fmt.Sprintf("width=%d,height=%d", drawSide(t, "width")+1, drawSide(t, "height")+1)
		return rapid.SampledFrom([]string{size, "width=50%", "height=150%", "fit=20x30", "canvas=20x30" + drawCanvas(t)}).Draw(t, "size") + drawFilter(t)
	},
	"rotate": func(t *rapid.T, _ Shape) string {
		return fmt.Sprintf("angle=%g,expand=%t,value=%s", rapid.OneOf(rapid.SampledFrom([]float64{-90, 0, 90, 180, 270}), rapid.Float64Range(-360, 360)).Draw(t, "angle"),
			rapid.Bool().Draw(t, "expand"), drawColour(t))
	},
	"thumbnail": func(t *rapid.T, _ Shape) string {
		box := fmt.Sprintf("=%dx%d", drawSide(t, "width")+1, drawSide(t, "height")+1)
		return rapid.SampledFrom([]string{"fit" + box, "fill" + box, "canvas" + box + drawCanvas(t)}).Draw(t, "box") + drawFilter(t)
	},
}

// TestShrunk checks that a thumbnail has the same size if a decoder has shrunk the image, and that
// at least twice that size remained.
func TestShrunk(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		side := rapid.IntRange(1, 3000)
		in := Shape{side.Draw(r, "image's width"), side.Draw(r, "picture's height"), 3}
		chain, err := Parse([]string{"thumbnail:" + drawnParams["thumbnail"](r, in), "border:all=1"})
		if err != nil {
			t.Fatal(err)
		}
		n := chain.Shrink(in)
		small := Shape{(in.Width + n - 1) / n, (in.Height + n - 1) / n, 3}
		want, err := chain.Stages(in)
		if err != nil {
			t.Fatal(err)
		}
		got, err := chain.Pinned(in).Stages(small)
		if err != nil {
			t.Fatal(err)
		}
		width, height := chain.Resized(in)
		if got[0].Out != want[0].Out || n > 1 && (small.Width < 2*width || small.Height < 2*height) {
			r.Fatalf("%v shrunk by %d to %v becomes %v, not %v", in, n, small, got[0].Out, want[0].Out)
		}
	})
}

func drawSide(t *rapid.T, name string) int { return rapid.IntRange(0, 90).Draw(t, name) }

func drawColour(t *rapid.T) string {
	return fmt.Sprint(rapid.IntRange(0, 255).Draw(t, "value"))
}

// drawCanvas draws the parameters gravity and value.
func drawCanvas(t *rapid.T) string {
	return ",gravity=" + rapid.SampledFrom(gravityParam.Choices).Draw(t, "gravity") + ",value=" + drawColour(t)
}

// drawFilter draws the parameters filter and light.
func drawFilter(t *rapid.T) string {
	filter := rapid.SampledFrom(filters).Draw(t, "filter")
	if pickingFilters[filter] != nil {
		return ",filter=" + filter
	}
	return ",filter=" + filter + ",light=" + rapid.SampledFrom([]string{"codes", "linear"}).Draw(t, "light")
}
