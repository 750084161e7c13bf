package sleep

import "sync"

// Mutex is for a holder that waits for a store. Unlike with sync.Mutex, the clock of testing/synctest advances
// while other goroutines wait for it. The zero value is unlocked.
type Mutex struct {
	once sync.Once
	held chan struct{}
}

func (m *Mutex) token() chan struct{} {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	return m.held
}

func (m *Mutex) Lock()   { m.token() <- struct{}{} }
func (m *Mutex) Unlock() { <-m.token() }

func (m *Mutex) TryLock() bool {
	select {
	case m.token() <- struct{}{}:
		return true
	default:
		return false
	}
}
