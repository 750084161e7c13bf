package main

import (
	"fmt"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// groupRows is the number of rows in a full resize.rowGroup.
const groupRows = 4

// rowGroup has the input rows that share the loads of weights and the counters of a loop.
type rowGroup []Register

// eachGroup emits the rest of a routine twice: for a full group in the argument rows, and for one row.
func eachGroup(body func(rowGroup)) {
	emit := func(g rowGroup) {
		for i := range g {
			g[i] = Load(Param("rows").Index(1).Index(i), GP64())
		}
		body(g)
		end()
	}
	CMPQ(rowGroup{}.dst(1), Imm(0))
	JEQ(LabelRef("one"))
	emit(make(rowGroup, groupRows))
	Label("one")
	emit(make(rowGroup, 1))
}

func (g rowGroup) dst(i int) Register { return Load(Param("rows").Index(0).Index(i), GP64()) }

func (g rowGroup) label(name string) string { return fmt.Sprint(name, len(g)) }

// fetchAhead prefetches the rows a little after an offset.
func (g rowGroup) fetchAhead(offset Register) {
	for _, row := range g {
		PREFETCHT0(indexed(row, offset).Offset(512))
	}
}

// offsetAt returns a new register with the 32 bits at a distance from base.
func offsetAt(base Register, disp int) GPVirtual {
	r := GP64()
	MOVL(Mem{Base: base, Disp: disp}, r.As32())
	return r
}
