package kernels

import (
	"sync"

	"halorun/internal/rowbuf"
	"halorun/kernels/slabs"
)

// layeredGlobal is a Global for pictures with alpha or missing samples. Its decision is about the first layer.
type layeredGlobal struct {
	*layered
	parted
}

// parted makes the decision of a Global about a part of each row, and keeps the rest beside it.
type parted struct {
	global Global
	parts  parting
}

// parting divides rows into what a Global decides about, and a rest.
type parting interface {
	// sizes returns the bytes of a pixel in both parts.
	sizes() (plain, rest int)
	split(plain, rest, row []byte)
	// join is the inverse of split. final says that plain is decided.
	join(row, plain, rest []byte, final bool)
}

// tailParts is the parting whose rest is the end of each pixel: alpha or partners. It has the bytes of a pixel and of
// that end.
type tailParts struct{ pixel, tail int }

func (p tailParts) sizes() (int, int) { return p.pixel - p.tail, p.tail }

func (p tailParts) split(plain, rest, row []byte) {
	size, n := p.pixel-p.tail, len(row)/p.pixel
	rowbuf.CopyParts(plain, size, row, p.pixel, size, n)
	rowbuf.CopyParts(rest, p.tail, row[size:], p.pixel, p.tail, n)
}

func (p tailParts) join(row, plain, rest []byte, _ bool) {
	size, n := p.pixel-p.tail, len(row)/p.pixel
	rowbuf.CopyParts(row, p.pixel, plain, size, size, n)
	rowbuf.CopyParts(row[size:], p.pixel, rest, p.tail, p.tail, n)
}

// shapes returns the shapes of both parts of a picture.
func (g parted) shapes(in Shape) (plain, rest Shape) {
	plain, rest = in, in
	plain.Channels, rest.Channels = g.parts.sizes()
	return plain, rest
}

// DecisionBytes implements Global.
func (g parted) DecisionBytes(in Shape) int64 {
	plain, rest := g.shapes(in)
	return g.global.DecisionBytes(plain) + keep{}.DecisionBytes(rest)
}

// Decide implements Global.
func (g parted) Decide(in Shape, runs []Rows, room Room) (Decision, error) {
	return g.DecideVolume(in, slabs.Layout{}, runs, room)
}

// DecideVolume implements VolumeGlobal. The layout may be zero.
func (g parted) DecideVolume(in Shape, layout slabs.Layout, runs []Rows, room Room) (Decision, error) {
	if layout.IsVolume() {
		in.Height = layout.Len()
	}
	plain, rest := g.shapes(in)
	kept, err := keep{}.Decide(rest, runs, room)
	if err != nil {
		return nil, err
	}
	room.Bytes = max(0, room.Bytes-kept.Bytes())
	inner, err := emptyDecision(g.global, plain, layout, runs, room)
	if err != nil {
		kept.Close()
		return nil, err
	}
	d := newLayeredDecision(in, inner, kept, g.parts)
	if labels, ok := inner.(Labelled); ok {
		return layeredLabels{d, labels}, nil
	}
	return d, nil
}

// layeredLabels is a layeredDecision that is Labelled.
type layeredLabels struct {
	*layeredDecision
	labels Labelled
}

func (l layeredLabels) Count() uint32                           { return l.labels.Count() }
func (l layeredLabels) Spans(y int, dst []Span) ([]Span, error) { return l.labels.Spans(y, dst) }

// layeredDecision is the decision of parted.
type layeredDecision struct {
	Decision
	rest    Decision
	parts   parting
	buffers sync.Pool // of *layeredRow
}

func newLayeredDecision(in Shape, inner, rest Decision, parts parting) *layeredDecision {
	d := &layeredDecision{Decision: inner, rest: rest, parts: parts}
	plainBytes, restBytes := parts.sizes()
	d.buffers.New = func() any { return &layeredRow{aligned(in.Width * plainBytes), aligned(in.Width * restBytes)} }
	return d
}

// layeredRow is a row in its parts.
type layeredRow struct{ plain, rest []byte }

// Put implements Decision.
func (d *layeredDecision) Put(y int, row []byte) error {
	b := d.buffers.Get().(*layeredRow)
	defer d.buffers.Put(b)
	d.parts.split(b.plain, b.rest, row)
	if err := d.rest.Put(y, b.rest); err != nil {
		return err
	}
	return d.Decision.Put(y, b.plain)
}

// Local implements Decision.
func (d *layeredDecision) Local(y int, dst []byte) error {
	return d.join(y, dst, d.Decision.Local, false)
}

// Row implements Decision.
func (d *layeredDecision) Row(y int, dst []byte) error { return d.join(y, dst, d.Decision.Row, true) }

// join writes row y with the first layer that read supplies.
func (d *layeredDecision) join(y int, dst []byte, read func(y int, dst []byte) error, final bool) error {
	b := d.buffers.Get().(*layeredRow)
	defer d.buffers.Put(b)
	if err := read(y, b.plain); err != nil {
		return err
	}
	err := d.rest.Row(y, b.rest)
	d.parts.join(dst, b.plain, b.rest, final)
	return err
}

// Bytes implements Decision.
func (d *layeredDecision) Bytes() int64 { return d.Decision.Bytes() + d.rest.Bytes() }

// Close implements Decision.
func (d *layeredDecision) Close() {
	d.Decision.Close()
	d.rest.Close()
}
