package kernels

import (
	"bytes"
	"io"
	"testing"

	"halorun/internal/scratch"
)

// Results come back as they were put, from memory or from a file, and the memory stays bounded.
func TestBlockRows(t *testing.T) {
	resultOf := func(block int) []byte { return bytes.Repeat([]byte{byte(block)}, block%3*100_000) }
	for _, room := range []Room{{}, {Scratch: func() (Scratch, error) { return scratch.New(scratch.In(t.TempDir())) }}} {
		decision, _ := blockRows{}.Decide(Shape{}, nil, room)
		d := decision.(*BlockRows)
		defer d.Close()
		for block := range 45 {
			if err := d.PutBlock(block, resultOf(block)); err != nil || room.Scratch != nil && d.Bytes() > (blockRows{}).DecisionBytes(Shape{}) {
				t.Fatalf("block %d: %v, with %d bytes", block, err, d.Bytes())
			}
		}
		next := d.Results()
		for want := range 45 {
			if want%3 == 0 {
				continue
			}
			if block, result, err := next(); block != want || !bytes.Equal(result, resultOf(want)) || err != nil {
				t.Fatalf("block %d instead of %d: %d bytes, %v", block, want, len(result), err)
			}
		}
		if _, _, err := next(); err != io.EOF {
			t.Errorf("after the last block: %v", err)
		}
	}
}
