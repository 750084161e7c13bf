package preview

import (
	"testing"
	"time"

	"halorun/kernels"
)

// BenchmarkPart measures what a person waits for: a part of 1200 × 800 pixels of a photograph of 12
// megapixels at 100 %, and the whole of it on the same screen.
func BenchmarkPart(b *testing.B) {
	p, _ := testImage(b, kernels.Shape{Width: 4000, Height: 3000, Channels: 3})
	for _, d := range kernels.Definitions() {
		chain, err := kernels.Parse([]string{d.Call()})
		if err != nil {
			b.Fatal(err)
		}
		for _, v := range []struct {
			name string
			View
		}{
			{"100%", View{Chain: chain, Area: Rect{100, 100, 1200, 800}, Zoom: 1}},
			{"fit", View{Chain: chain, Fit: [2]int{1200, 800}}},
		} {
			b.Run(d.Name+"/"+v.name, func(b *testing.B) {
				var computing time.Duration
				var part *Part
				bytes := 0
				for b.Loop() {
					start := time.Now()
					var err error
					if part, err = p.Part(b.Context(), v.View); err != nil {
						b.Fatal(err)
					}
					computing += time.Since(start)
					file, _, err := part.encoded()
					if err != nil {
						b.Fatal(err)
					}
					bytes = len(file)
				}
				exact := 0.0
				if part.Exact {
					exact = 1
				}
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(b.Elapsed().Seconds()*1000/float64(b.N), "ms")
				b.ReportMetric(computing.Seconds()*1000/float64(b.N), "ms-computing")
				b.ReportMetric(float64(bytes)/1000, "KB")
				b.ReportMetric(exact, "exact")
			})
		}
	}
}
