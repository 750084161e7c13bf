package kernels_test

import (
	"fmt"
	"log"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels"
	"halorun/kernels/dtype"
)

// A chain of operations runs on an image in memory.
func Example() {
	chain, err := kernels.Parse([]string{"blur:size=3", "invert"})
	if err != nil {
		log.Fatal(err)
	}
	runner, err := chain.NewRunner(kernels.Shape{Width: 5, Height: 1, Channels: 1}, 1)
	if err != nil {
		log.Fatal(err)
	}
	src, dst := [][]byte{{0, 0, 200, 0, 0}}, [][]byte{make([]byte, 5)}
	if err := runner.Run(dst, src); err != nil {
		log.Fatal(err)
	}
	fmt.Println(dst)
	// Output: [[255 205 155 205 255]]
}

// A Pixel describes other samples than bytes. Here the value 9999 marks a missing sample, which the
// mean leaves out.
func ExampleChain_NewRunnerOf() {
	pixel := kernels.Pixel{Type: dtype.Uint16, Nodata: "9999"}
	shape := kernels.Shape{Width: 4, Height: 1, Channels: pixel.Type.Bytes()}
	runner, err := kernels.MustParse("box:size=3").NewRunnerOf(shape, pixel, 1)
	if err != nil {
		log.Fatal(err)
	}
	src, dst := make([]byte, shape.RowBytes()), make([]byte, runner.Out().RowBytes())
	copy(dtype.View[uint16](src), []uint16{300, 600, 900, 9999})
	if err := runner.Run([][]byte{dst}, [][]byte{src}); err != nil {
		log.Fatal(err)
	}
	fmt.Println(dtype.View[uint16](dst))
	// Output: [500 600 750 9999]
}

// A Pipeline computes two rows of a tall image, and reads only the rows around them.
func ExamplePipeline() {
	stages, err := kernels.MustParse("dilate:size=3").Stages(kernels.Shape{Width: 1, Height: 1e6, Channels: 1})
	if err != nil {
		log.Fatal(err)
	}
	read := func(y int, dst [][]byte) error {
		for i, row := range dst {
			row[0] = byte(y + i)
		}
		return nil
	}
	rows, dst := kernels.Rows{Lo: 100, Hi: 102}, [][]byte{{0}, {0}}
	if err := kernels.NewPipeline(stages[0], read).Run(rows, dst); err != nil {
		log.Fatal(err)
	}
	fmt.Println(dst, "from rows", stages[0].InRows(rows))
	// Output: [[101] [102]] from rows [99,103)
}

// An Op is bound to a shape, and its Applier then computes rows.
func ExampleOp() {
	op, err := kernels.NewConvolution(mat.NewDense(1, 3, []float64{-1, 0, 1}), 0, true)
	if err != nil {
		log.Fatal(err)
	}
	src, dst := [][]byte{{10, 10, 50, 50}}, [][]byte{make([]byte, 4)}
	op.Bind(kernels.Shape{Width: 4, Height: 1, Channels: 1}).Apply(dst, src, kernels.Rows{Hi: 1})
	fmt.Println(dst, op.Border())
	// Output: [[0 40 40 0]] reflect-101
}

// A Definition makes an operation of a matrix, which a chain then computes like any other.
func ExampleNewConvolution() {
	smooth := kernels.Definition{Name: "smooth", Build: func(kernels.Args, int) ([]kernels.Op, error) {
		op, err := kernels.NewConvolution(mat.NewDense(1, 3, []float64{1, 2, 1}), 2, false) // divided by 2²
		return []kernels.Op{op}, err
	}}
	stages, err := kernels.Chain{{Def: &smooth}}.Stages(kernels.Shape{Width: 4, Height: 1, Channels: 1})
	if err != nil {
		log.Fatal(err)
	}
	src, dst := [][]byte{{0, 100, 0, 0}}, [][]byte{make([]byte, 4)}
	pipeline := kernels.NewPipelineOver(stages[0], func(y int) []byte { return src[y] })
	if err := pipeline.Run(kernels.Rows{Hi: 1}, dst); err != nil {
		log.Fatal(err)
	}
	fmt.Println(dst)
	// Output: [[50 50 25 0]]
}
