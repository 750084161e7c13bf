package progress

import (
	"io"
	"os"
	"sync"
)

// Console writes whole lines to stderr. While a view is shown, the lines appear above it.
type Console struct {
	out *os.File

	// Write holds mu until its lines are out. A view that appeared meanwhile would erase them.
	mu     sync.RWMutex
	screen *Screen // nil without a view
}

// NewConsole returns a console without a view.
func NewConsole(out *os.File) *Console { return &Console{out: out} }

var _ io.Writer = (*Console)(nil)

// Write prints whole lines.
func (c *Console) Write(b []byte) (int, error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.screen == nil {
		return c.out.Write(b)
	}
	if err := c.screen.Print(b); err != nil {
		return 0, err
	}
	return len(b), nil
}

// show places the view below all other lines; nil removes it.
func (c *Console) show(s *Screen) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.screen = s
}

// AroundStop removes the view so that the shell can use the terminal. Call AroundStop before the
// process stops itself, and the returned function when the process continues.
func (c *Console) AroundStop() (after func()) {
	c.mu.RLock()
	screen := c.screen
	c.mu.RUnlock()
	if screen == nil {
		return func() {}
	}
	screen.Hide()
	return screen.Reveal
}
