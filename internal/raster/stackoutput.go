package raster

import (
	"errors"

	"halorun/internal/codec/metadata"
	"halorun/internal/raster/cascade"
)

// OutputStack describes all planes of an Output.
type OutputStack struct {
	*Arrangement
	Forms []Output // each is Stacked, and has no Stack. The first is that of plane 0.
	Form  []int    // the index in Forms for each plane; nil if there is only one
	metadata.Changes
	Name  string // of OUTPUT, for notices; may be ""
	Strip bool   // as in Options

	// Only the process that completes OUTPUT has the rest.
	// Input is the stack of whose planes these are the results.
	Input *Stack
	// Meta returns what Output.Meta would be for a plane alone.
	Meta func(plane int) (metadata.Metadata, error)
}

// Planes describes an Output that is written InChunks, with all its planes. Check must have accepted it.
func (o Output) Planes() *cascade.Planes {
	if o.Stack == nil {
		return cascade.One(o.Chunks())
	}
	planes, err := o.stackPlanes()
	if err != nil {
		panic(err)
	}
	return planes
}

// stackPlanes returns an error if the format cannot hold the stack.
func (o Output) stackPlanes() (*cascade.Planes, error) {
	return nil, errors.New("stacks cannot be written yet")
}
