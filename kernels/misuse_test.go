package kernels_test

import (
	"slices"
	"testing"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels"
	"halorun/kernels/dtype"
)

func TestConvolutionTakesOnlyBytes(t *testing.T) {
	smooth := kernels.Definition{Name: "smooth", Build: func(kernels.Args, int) ([]kernels.Op, error) {
		op, err := kernels.NewConvolution(mat.NewDense(1, 3, []float64{1, 2, 1}), 2, false)
		return []kernels.Op{op}, err
	}}
	for _, kind := range dtype.All() {
		shape := kernels.Shape{Width: 4, Height: 1, Channels: kind.Bytes()}
		_, err := kernels.Chain{{Def: &smooth}}.NewRunnerOf(shape, kernels.Pixel{Type: kind}, 1)
		if (err == nil) != (kind == dtype.Uint8) {
			t.Errorf("%v: %v", kind, err)
		}
	}
}

// A Pipeline alone gives the result of a Runner, or an error.
func TestPlainPipelineIsRightOrFails(t *testing.T) {
	shape, src := kernels.Shape{Width: 2, Height: 2, Channels: 1}, [][]byte{{10, 20}, {200, 30}}
	for _, op := range []string{"blur:size=3", "flip", "otsu", "rotate:90", "flip:y", "transpose", "equalize", "edges", "distance:gives=label"} {
		chain := kernels.MustParse(op)
		runner, err := chain.NewRunner(shape, 1)
		want := [][]byte{{0, 0}, {0, 0}}
		if err != nil || runner.Run(want, src) != nil {
			t.Fatal(op, err)
		}

		stages, _ := chain.Stages(shape)
		for i, s := range stages {
			got := [][]byte{{0, 0}, {0, 0}}
			err := kernels.NewPipelineOver(s, func(y int) []byte { return src[y] }).Run(kernels.Rows{Hi: 2}, got)
			if (err != nil) != (i > 0 || len(stages) > 1 || chain[0].Def.Global) {
				t.Errorf("%s, stage %d: %v", op, i, err)
			}
			if err == nil && !slices.EqualFunc(got, want, slices.Equal) {
				t.Errorf("%s: %v, want %v", op, got, want)
			}
		}
	}
}

func TestCallerMayDecide(t *testing.T) {
	stages, _ := kernels.MustParse("otsu").Stages(kernels.Shape{Width: 3, Height: 1, Channels: 1})
	all, row := kernels.Rows{Hi: 1}, make([]byte, 3)
	pipeline := kernels.NewPipelineOver(stages[0], func(int) []byte { return []byte{10, 20, 200} })
	d, err := stages[0].Decide([]kernels.Rows{all}, kernels.Room{})
	if err != nil {
		t.Fatal(err)
	}
	for _, err := range []error{pipeline.Run(all, [][]byte{row}), d.Put(0, row), d.Resolve(kernels.Alone{}), d.Row(0, row)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if want := []byte{0, 0, 255}; !slices.Equal(row, want) {
		t.Errorf("got %v, want %v", row, want)
	}
}

// Each duty of the caller counts by itself, and a question about the stage fulfils none.
func TestPipelineNeedsAllDuties(t *testing.T) {
	src, dst := [][]byte{{10, 20}, {200, 30}}, [][]byte{{0, 0}, {0, 0}}
	run := func(s kernels.Stage) error {
		return kernels.NewPipelineOver(s, func(y int) []byte { return src[y] }).Run(kernels.Rows{Hi: 2}, dst)
	}
	decide := func(s kernels.Stage) { s.Global() }
	rearrange := func(s kernels.Stage) { s.Rearranged(nil) }
	for _, duties := range [][]func(kernels.Stage){{decide, rearrange}, {rearrange, decide}} {
		chain := kernels.MustParse("invert", "rotate:90", "otsu")
		stages, _ := chain.StagesWith(kernels.Shape{Width: 2, Height: 2, Channels: 1}, kernels.Pixel{}, nil, false)
		if err := run(stages[0]); err != nil || dst[0][0] != 245 {
			t.Errorf("the stage before the turn gives %v: %v", dst, err)
		}
		for i, fulfil := range duties {
			stages[1].Labels()
			fulfil(stages[1])
			if err := run(stages[1]); (err == nil) != (i == 1) {
				t.Errorf("after %d of two duties: %v", i+1, err)
			}
		}
	}
}
