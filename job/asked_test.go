package job

import (
	"context"
	"os"
	"testing"

	"halorun/ranks"
	"halorun/ranks/folder"
)

// A bad image fails only its own call, and the job keeps nothing.
func TestAskedImages(t *testing.T) {
	s := newImageSite(t)
	one := Request{Recipe: s.Recipe}
	one.Format = "raw"
	var pixels []byte
	var errGood, errBad error
	o := Request{Many: new(Many), Launch: s.Launch, Options: ranks.Options{Split: folder.DefaultLarge}, Ask: func(ctx context.Context, compute Compute) {
		_, errBad = compute(ctx, one, folder.Entry{In: s.path("none.pgm")})
		pixels, errGood = compute(ctx, one, folder.Entry{In: s.Input})
	}}

	o.Scratch = s.path("scratch")
	if _, err := Run(t.Context(), o); err == nil || errBad != nil {
		t.Errorf("without a scratch folder: %v, %v", err, errBad)
	}

	s.must(os.Mkdir(o.Scratch, 0o777))
	report, err := Run(t.Context(), o)
	s.must(err, errGood)
	if errBad == nil || len(pixels) != 16 || pixels[15] != 255-15 || len(report.Ranks) != 1 {
		t.Errorf("%v; the pixels are %d, from %d ranks", errBad, pixels, len(report.Ranks))
	}
	if left, _ := os.ReadDir(o.Scratch); len(left) > 0 {
		t.Errorf("left are %v", left)
	}
}
