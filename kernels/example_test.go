package kernels_test

import (
	"fmt"
	"log"

	"halorun/kernels"
)

// A chain of operations runs on a picture in memory.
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
