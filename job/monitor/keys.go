package monitor

import (
	"os"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
)

// keyboard is a terminal in a mode in which keys arrive one by one and are not shown.
type keyboard struct {
	file   *os.File
	before *unix.Termios // nil if file is not a terminal
}

// openKeyboard switches f to single keys if f is a terminal and this process is in its foreground.
func openKeyboard(f *os.File) *keyboard {
	k := &keyboard{file: f}
	if group, err := unix.IoctlGetInt(int(f.Fd()), unix.TIOCGPGRP); err != nil || group != unix.Getpgrp() {
		return k // a background process that changes the terminal is stopped
	}
	if before, err := platform.Terminal(int(f.Fd())); err == nil {
		k.before = before
		k.set()
	}
	return k
}

func (k *keyboard) set() {
	if k.before == nil {
		return
	}
	t := *k.before
	t.Lflag &^= unix.ICANON | unix.ECHO
	t.Cc[unix.VMIN], t.Cc[unix.VTIME] = 1, 0
	// fails only if the terminal is gone
	_ = platform.SetTerminal(int(k.file.Fd()), &t)
}

func (k *keyboard) restore() {
	if k.before != nil {
		_ = platform.SetTerminal(int(k.file.Fd()), k.before)
	}
}

// quitKey returns a channel that is closed when the user presses q. Without a terminal it stays
// open.
func (k *keyboard) quitKey() <-chan struct{} {
	quit := make(chan struct{})
	if k.before == nil {
		return quit
	}
	go func() {
		b := make([]byte, 1)
		for {
			n, err := k.file.Read(b)
			if err != nil || n == 0 {
				return
			}
			if b[0] == 'q' || b[0] == 'Q' {
				close(quit)
				return
			}
		}
	}()
	return quit
}
