package source_test

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"

	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/internal/testutil/testfacts"
)

func TestCheckSize(t *testing.T) {
	type verdict string
	const accepted, tooLarge, damaged verdict = "accepted", "too large", "damaged"

	for _, c := range []struct {
		width, height              int
		most, expansion, fileBytes int64
		want                       verdict
	}{
		{width: 10, height: 20, most: 200, want: accepted},
		{width: 10, height: 20, most: 199, want: tooLarge},
		{width: math.MaxInt/2 + 1, height: 4, most: 200, want: tooLarge}, // the product wraps around to 0
		{width: 0, height: 20, most: 200, want: damaged},
		{width: 10, height: 0, most: 200, want: damaged},
		{width: -10, height: -20, most: 200, want: damaged},
		{width: 10, height: 20, most: 200, expansion: 8, fileBytes: 25, want: accepted},
		{width: 10, height: 20, most: 200, expansion: 8, fileBytes: 24, want: damaged},
	} {
		h := source.NewHeader(c.width, c.height, samples.Plain(1, 8))
		h.Expansion = c.expansion

		err := h.CheckSize(c.fileBytes, source.Request{MaxPixels: c.most})

		got := accepted
		if errors.As(err, new(*source.SizeError)) {
			got = tooLarge
		} else if err != nil {
			got = damaged
		}
		if got != c.want {
			t.Errorf("%+v: got %s (%v)", c, got, err)
		}
	}
}

func TestOpenRefusesAnEmptyImage(t *testing.T) {
	for _, size := range [][2]int{{0, 5}, {5, 0}, {-1, 5}} {
		h := source.NewHeader(size[0], size[1], samples.Plain(1, 8))
		if err := h.SetRows(0, 100); err != nil {
			t.Fatal(err)
		}

		if _, err := localFile(t, nil).Open(h, anySize); !testfacts.States(err, "TOY") {
			t.Errorf("%v: got the error %v", size, err)
		}
	}
}

func TestRefusedOpenLeavesNoSourceOpen(t *testing.T) {
	for _, c := range []struct {
		request source.Request
		fact    string
	}{
		{source.Request{MaxPixels: 99}, "max-pixels=99"},
		{source.Request{MaxPixels: 100, Copy: source.Copy{Level: 1}}, "input-level"},
		{source.Request{MaxPixels: 100, Scale: &source.Scale{Window: true}}, "scale"},
		{source.Request{MaxPixels: 100, Bands: []int{2}}, "bands"},
		{source.Request{MaxPixels: 100, Bands: []int{0}, BandNames: []string{"nir"}}, "bands"},
	} {
		stillOpen := 0
		h := source.NewHeader(10, 10, samples.Plain(1, 8))
		h.Deliver = func(*samples.Step) (source.Source, error) {
			stillOpen++
			return source.OnClose(h.Decoder(source.Chunks{}, nil), func() { stillOpen-- }), nil
		}

		if _, err := localFile(t, nil).Open(h, c.request); !testfacts.States(err, c.fact) {
			t.Errorf("got %v, want an error about %s", err, c.fact)
		}
		if stillOpen != 0 {
			t.Errorf("%s: the source is still open", c.fact)
		}
	}
}

func TestOpenReturnsTheErrorOfTheFormat(t *testing.T) {
	h := source.NewHeader(10, 10, samples.Plain(1, 8))
	h.Deliver = func(*samples.Step) (source.Source, error) { return nil, option.Errorf("axes", ": unknown") }

	if _, err := localFile(t, nil).Open(h, anySize); option.Blamed(err) != "axes" {
		t.Errorf("got the error %v", err)
	}
}

// linker records the names that it is asked for.
type linker struct {
	storage.Object
	names []string
}

func (l *linker) Link(_ context.Context, name string) (storage.Object, error) {
	l.names = append(l.names, name)
	return l.Object, nil
}

func (l *linker) Expect(_ context.Context, e storage.Expected, _ *storage.Prefetch) {
	l.names = append(l.names, e.Name)
}

func TestOnlyALinkerOpensOtherFiles(t *testing.T) {
	upload := localFile(t, nil)
	upload.Expect(storage.Expected{Name: "a"}, nil)
	if _, err := upload.Link("b"); !errors.Is(err, source.ErrNoLinks) {
		t.Errorf("got %v, want ErrNoLinks", err)
	}
	if upload.Prefetches("b") {
		t.Error("a file without links prefetches one")
	}

	l := &linker{Object: new(object)}
	f := fileOf(t, l, 0)
	f.Expect(storage.Expected{Name: "a"}, nil)
	linked, err := f.Link("b")
	if err != nil {
		t.Fatal(err)
	}

	if linked != (storage.File{Context: f.Context, Object: l.Object}) {
		t.Error("the linked file lacks its object, or the image's context")
	}
	if !slices.Equal(l.names, []string{"a", "b"}) {
		t.Errorf("the linker was asked for %v", l.names)
	}
}

func TestFileNameAndContextAreOptional(t *testing.T) {
	if name := localFile(t, nil).Name(); name != "scan.toy" {
		t.Errorf("got the name %q", name)
	}

	var none source.File
	if name := none.Name(); name != "" {
		t.Errorf("without an object, the name is %q", name)
	}
	if err := none.Cancelled(); err != nil {
		t.Errorf("without a context, the file is cancelled: %v", err)
	}
}
