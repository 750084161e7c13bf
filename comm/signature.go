package comm

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
)

// signature has the arguments of a collective call that must be the same on all ranks. It travels
// in the upper half of the id of each of the call's messages, so comparing it costs no time.
//
// It is 256 times the root, plus the reflect.Kind of the numbers, or 0 for plain bytes.
type signature uint32

func rootedAt(root int) signature { return signature(root) << 8 }

// numbersOf returns the signature of a type. int is int64, as on all machines that Halorun supports.
func numbersOf[T Number]() signature {
	kind := reflect.TypeFor[T]().Kind()
	if kind == reflect.Int || kind == reflect.Uint {
		kind += reflect.Int64 - reflect.Int
	}
	return signature(kind)
}

// copiesOf is numbersOf for a call that only copies. Its bytes may stand for any numbers.
func copiesOf[T Number]() signature {
	if s := numbersOf[T](); s != signature(reflect.Uint8) {
		return s
	}
	return 0
}

// idBits returns the part of a message's id that has the signature of the present collective call.
func (w *World) idBits(tag Tag) uint64 {
	if tag <= noteTag {
		return 0
	}
	return uint64(w.signature.Load()) << 32
}

// compareSignature returns an error if a message is from a collective call with other arguments.
func (w *World) compareSignature(h header) error {
	own, other := w.idBits(h.tag)>>32, h.id>>32
	switch ownKind, otherKind := reflect.Kind(own&0xff), reflect.Kind(other&0xff); {
	case h.tag <= noteTag || own == other:
	case own>>8 != other>>8:
		return fmt.Errorf("the root is %d here, and %d there; give all ranks the same root", own>>8, other>>8)
	case ownKind != 0 && otherKind != 0:
		return fmt.Errorf("the numbers are %v here, and %v there; use the same type on all ranks", ownKind, otherKind)
	}
	return nil
}

var errAtOnce = errors.New("another collective call of this rank has not returned; make them one after the other, in the same order on all ranks")

// ErrUnlikeCalls is among the causes of an error of Close if a collective call has succeeded without
// one of its messages. That happens if two ranks are the root of one call, since neither receives.
var ErrUnlikeCalls = errors.New("the ranks have made this call with unlike roots, or made unlike calls; its result is wrong")

// checkLeftovers returns an error if a link has a message for a collective call that is over.
func (l *link) checkLeftovers() error {
	w := l.world
	if w.collecting.Load() || w.collectiveFailed.Load() { // such a call leaves messages
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, tag := range slices.Sorted(maps.Keys(l.inbox.boxes)) {
		isOver := (w.collectives.Load()-uint32(tag))&numberBits < numberBits/2
		if tag > noteTag && isOver && !l.inbox.boxes[tag].early.empty() {
			return w.wrap(opRecv, l.peer, tag, ErrUnlikeCalls)
		}
	}
	return nil
}
