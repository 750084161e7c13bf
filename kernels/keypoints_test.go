package kernels

import (
	"bytes"
	"slices"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/internal/testutil/testscene"
	"halorun/kernels/features"
	"halorun/kernels/internal/vectest"
)

// scene returns an image with corners, stretched to any shape.
func scene(s Shape) [][]byte {
	p, rows := testscene.New(1, 1), makeRows(s)
	for y, row := range rows {
		for x := range s.Width {
			copy(row[x*s.Channels:][:s.Channels], p.Samples[3*(y*p.Height/s.Height*p.Width+x*p.Width/s.Width):])
		}
	}
	return rows
}

// TestKeypointsOfReducedImages covers sizes that the random images of the laws do not have.
func TestKeypointsOfReducedImages(t *testing.T) {
	testsample.AnyProcessor(t)
	for _, s := range []Shape{{1, 1, 1}, {1, 10000, 3}, {10000, 1, 1}, {257, 255, 1}, {301, 803, 3}} {
		ops, rows := []string{"keypoints"}, scene(s)
		got, out := runChain(t, ops, rows, s)
		if diff := vectest.Difference(got, reference(t, ops, rows, s)); diff != "" || out != (Shape{s.Width, s.Height, 3}) {
			t.Errorf("%v becomes %v: %s", s, out, diff)
		}
	}
}

// TestKeypointsAreThoseOfTheReducedImage compares an image of twice the size with what searches use.
func TestKeypointsAreThoseOfTheReducedImage(t *testing.T) {
	testsample.AnyProcessor(t)
	s := Shape{features.Side, 200, 1}
	rows := scene(s)
	points := distinct(features.Extract(s.Width, s.Height, 1, bytes.Join(rows, nil)).Keypoints)[:5]
	const twice = "resize:width=200%,height=200%,filter=nearest"
	got, out := runChain(t, []string{twice, "keypoints:count=5"}, rows, s)
	for _, p := range points {
		if centre := got[2*int(p.Y)+1][3*(2*int(p.X)+1):][:3]; !slices.Equal(centre, []byte{0, 255, 0}) {
			t.Errorf("keypoint at %d, %d has the colour %v", p.X, p.Y, centre)
		}
	}
	want := inRGB(runChain(t, []string{twice}, rows, s))
	for y, row := range want {
		newMarks(points, out).draw(y, row, 0)
	}
	if diff := vectest.Difference(got, want); diff != "" {
		t.Error(diff)
	}
}
