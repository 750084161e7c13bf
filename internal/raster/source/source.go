package source

import (
	"image"
	"sync"

	"halorun/internal/storage"
)

// Source delivers the samples of some planes that have the same size. It is safe for concurrent use.
type Source interface {
	// Describe returns the description of the first plane. The owner may complete it before the first Read.
	Describe() *Header
	// Chunks says which boxes are cheap, and how much memory they take.
	Chunks() Chunks
	// Read fills a box, which must lie within the image and must not be empty.
	Read(Box) error
	// Prefetch adds to v the bytes that Read needs for an area. Only Read reports errors.
	Prefetch(area image.Rectangle, v *storage.Prefetch)
	// Tally says what reading has cost and found so far. It also works after Close.
	Tally() Tally
	// Close frees what reading has kept, and closes the sources under this one. It may be called again.
	Close()
}

// View passes all calls to another source, but has a header and chunks of its own. A view embeds it, and replaces the
// methods that it changes.
type View struct {
	Source
	Header *Header
	Cost   Chunks
}

// ViewOf returns a view that has copies of the header and the chunks.
func ViewOf(s Source) View { return View{s, new(*s.Describe()), s.Chunks()} }

// Describe implements Source.
func (v *View) Describe() *Header { return v.Header }

// Chunks implements Source.
func (v *View) Chunks() Chunks { return v.Cost }

// OnClose returns a source that calls do once, after it has closed s.
func OnClose(s Source, do func()) Source { return &closing{s, sync.OnceFunc(do)} }

type closing struct {
	Source
	after func()
}

func (c *closing) Close() {
	c.Source.Close()
	c.after()
}

// WithErrors returns a source that passes the result of each Read through a function, also if it is nil.
func WithErrors(s Source, word func(error) error) Source { return &wording{s, word} }

type wording struct {
	Source
	word func(error) error
}

func (w *wording) Read(b Box) error { return w.word(w.Source.Read(b)) }
