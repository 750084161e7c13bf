package jpeg

import (
	"testing"

	"halorun/internal/testutil/testsample"
)

// A copy with the fineness of its original has the same tables and the same resolution of colours. So
// it has nearly the same samples and size.
func TestFineness(t *testing.T) {
	testsample.AnyProcessor(t)
	scene := mustDecode(t, run(t, nil, "cat", "../../../testdata/rocket.jpg"))
	for _, args := range [][]string{
		{"-quality", "30"}, {"-quality", "75,40"}, {"-quality", "92", "-sample", "1x1"}, {"-quality", "60", "-sample", "2x1"},
		{"-quality", "85", "-progressive"}, {"-quality", "80", "-grayscale"},
	} {
		file := run(t, scene.pnm(), "cjpeg", args...)
		m, err := shrunk(file, 1)
		if err != nil {
			t.Fatal(err)
		}
		want, p := m.Fineness(), mustDecode(t, file)
		copied := encoded(t, p, Options{Quality: 95, Fineness: want})
		if m, err = shrunk(copied, 1); err != nil {
			t.Fatal(err)
		}
		if got := m.Fineness(); *got != *want {
			t.Errorf("%q: the copy has %v, not %v", args, got, want)
		}
		sum := 0
		for i, v := range mustDecode(t, copied).data {
			sum += max(int(v), int(p.data[i])) - min(int(v), int(p.data[i]))
		}
		if mean := float64(sum) / float64(len(p.data)); mean > 1 {
			t.Errorf("%q: samples differ by %.2f on average", args, mean)
		}
		if len(copied) > len(file)*5/4 || len(copied) < len(file)*3/4 {
			t.Errorf("%q: %d bytes became %d", args, len(file), len(copied))
		}
	}
}

// The quality of cjpeg's tables is found again. It determines the colours of a grey image that becomes
// a coloured one.
func TestQualityOf(t *testing.T) {
	for quality := 1; quality <= 100; quality++ {
		luma, _ := quantOf(quality)
		narrow := narrow(&luma)
		again, _ := quantOf(qualityOf(&narrow))
		if again != luma {
			t.Errorf("quality %d is taken for %d", quality, qualityOf(&narrow))
		}
	}
	grey, err := shrunk(sampleFile(t, "-grayscale", "-quality", "55"), 1)
	if err != nil {
		t.Fatal(err)
	}
	coloured, err := shrunk(sampleFile(t, "-quality", "55"), 1)
	if err != nil {
		t.Fatal(err)
	}
	if *grey.Fineness() != *coloured.Fineness() {
		t.Errorf("grey: %v, coloured: %v", grey.Fineness(), coloured.Fineness())
	}
}
