package tiff

import (
	"sync"

	"halorun/internal/metadata"
)

// common is what all pages of a file take from its start. Each part is read once, when it is needed.
type common struct {
	scanner     func() string
	stacked     func() bool   // the description may be about later pages
	head        func() []byte // the first bytes of the description
	description func() []byte // at most maxStackDescription bytes
	volume      func() volume
	colours     func() []string
	cog         func() bool
}

func (f *file) readCommon() *common {
	return &common{
		scanner:     ofFirst(f, (*directory).scanner),
		stacked:     ofFirst(f, func(d *directory) bool { return metadata.DescribesStack(d.text(tagDescription, headBytes)) }),
		head:        ofFirst(f, func(d *directory) []byte { return d.text(tagDescription, headBytes) }),
		description: ofFirst(f, func(d *directory) []byte { return d.text(tagDescription, maxStackDescription) }),
		volume:      ofFirst(f, (*directory).findVolume),
		colours:     ofFirst(f, (*directory).channelColours),
		cog:         sync.OnceValue(f.isCOG),
	}
}

// ofFirst returns a function that calls read on the first directory once and caches the result,
// which is the zero value if that directory is damaged. Each such function parses the directory
// again: a directory records errors in itself, so it cannot be shared.
func ofFirst[T any](f *file, read func(*directory) T) func() T {
	return sync.OnceValue(func() (value T) {
		if d, err := f.directoryAt(f.first); err == nil {
			value = read(d)
		}
		return value
	})
}
