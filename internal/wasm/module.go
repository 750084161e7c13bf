// Package wasm replaces functions of a WebAssembly module with functions that are written in Go, as
// expressions. It has only the instructions that Halorun needs.
package wasm

import (
	"encoding/binary"
	"errors"
	"slices"
)

var errModule = errors.New("malformed WebAssembly")

// Splice replaces the statements between two offsets in a module.
type Splice struct {
	From, To int
	With     *Func // its parameters stand for the locals of the surrounding function; it has no others
}

// Replace returns a copy of a module in which functions have new bodies. The keys count the module's
// own functions from 0, without the imported ones. Splices are in descending order.
func Replace(module []byte, funcs map[int]*Func, splices []Splice) ([]byte, error) {
	const headerBytes, codeSection = 8, 10
	for rest := module[min(headerBytes, len(module)):]; len(rest) > 0; {
		section, after, ok := cut(rest[1:])
		if !ok {
			break
		}
		if rest[0] == codeSection {
			code, err := replaceBodies(section, len(module)-len(after), funcs, splices)
			return slices.Concat(module[:len(module)-len(rest)+1], []byte(unsigned(len(code))), code, after), err
		}
		rest = after
	}
	return nil, errModule
}

// replaceBodies edits the section of code, which ends at an offset in the module.
func replaceBodies(section []byte, sectionEnd int, funcs map[int]*Func, splices []Splice) ([]byte, error) {
	count, n := binary.Uvarint(section)
	if n <= 0 {
		return nil, errModule
	}
	code, rest := append(make([]byte, 0, 2*len(section)), section[:n]...), section[n:]
	for i := range int(count) {
		body, after, ok := cut(rest)
		if !ok {
			return nil, errModule
		}
		from, to := sectionEnd-len(after)-len(body), sectionEnd-len(after)
		for _, s := range splices {
			if from <= s.From && s.To < to {
				body = slices.Concat(body[:s.From-from], s.With.body, body[s.To-from:])
			}
		}
		if f := funcs[i]; f != nil {
			body = f.bytes()
		}
		code, rest = append(append(code, unsigned(len(body))...), body...), after
	}
	return code, nil
}

// cut splits b after a part that starts with its size.
func cut(b []byte) (part, rest []byte, ok bool) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return nil, nil, false
	}
	return b[n:][:size], b[n:][size:], true
}

func unsigned(n int) string { return string(binary.AppendUvarint(nil, uint64(n))) }

func signed(n int) string {
	if -64 <= n && n < 64 {
		return string([]byte{byte(n) & 0x7f})
	}
	return string([]byte{byte(n) | 0x80}) + signed(n>>7)
}
