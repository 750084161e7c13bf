package server

import (
	"context"
	"sync"
)

// window is the most images of one client that the feeder has passed to Ranks.Do at a time. It is
// larger than the number of ranks, and small enough that a long queue needs little memory.
const window = 256

// feeder passes images on to the ranks: those of each client in order, and those of all clients
// side by side.
type feeder struct {
	closing chan struct{} // closed by close
	mu      sync.Mutex
	waiting map[string][]func() // by client
	busy    map[string]int      // goroutines by client
	done    sync.WaitGroup
}

func newFeeder() *feeder {
	return &feeder{closing: make(chan struct{}), waiting: make(map[string][]func()), busy: make(map[string]int)}
}

func (f *feeder) add(client string, tasks ...func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.isClosed() {
		return
	}
	f.waiting[client] = append(f.waiting[client], tasks...)
	for range min(len(tasks), window-f.busy[client]) {
		f.busy[client]++
		f.done.Go(func() {
			for task := f.next(client); task != nil; task = f.next(client) {
				task()
			}
		})
	}
}

// next returns the client's next task, or nil to end a goroutine.
func (f *feeder) next(client string) func() {
	f.mu.Lock()
	defer f.mu.Unlock()
	list := f.waiting[client]
	if f.isClosed() || len(list) == 0 {
		f.busy[client]--
		if f.busy[client] == 0 {
			delete(f.busy, client)
			delete(f.waiting, client)
		}
		return nil
	}
	task := list[0]
	list[0], f.waiting[client] = nil, list[1:]
	return task
}

// close drops all tasks that have not been begun.
func (f *feeder) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.isClosed() {
		close(f.closing)
	}
}

// enter registers work that bypasses the queue, so that wait blocks until the caller calls leave.
// After close, it registers nothing and returns false.
func (f *feeder) enter() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.isClosed() {
		return false
	}
	f.done.Add(1)
	return true
}

func (f *feeder) leave() { f.done.Done() }

// wait returns when all tasks have ended, or when ctx ends.
func (f *feeder) wait(ctx context.Context) {
	ended := make(chan struct{})
	go func() {
		f.done.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-ctx.Done():
	}
}

func (f *feeder) isClosed() bool {
	select {
	case <-f.closing:
		return true
	default:
		return false
	}
}
