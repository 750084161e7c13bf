package client

import (
	"context"
	"sync"

	"halorun/launcher/control"
)

// questions are the calls of Ask that wait for their answers.
type questions struct {
	mu   sync.Mutex
	last uint32
	open map[uint32]chan []byte
}

// Ask returns what launcher.Config.Answer says to a question.
func (r *Rank) Ask(ctx context.Context, question []byte) ([]byte, error) {
	q, answer := &r.questions, make(chan []byte, 1)
	q.mu.Lock()
	q.last++
	if q.open == nil {
		q.open = make(map[uint32]chan []byte)
	}
	id := q.last
	q.open[id] = answer
	q.mu.Unlock()
	defer q.take(id)
	if err := r.conn.Send(&control.Question{ID: id, Body: question}); err != nil {
		return nil, ErrAbandoned
	}
	select {
	case b := <-answer:
		return b, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case <-r.ctx.Done():
		return nil, context.Cause(r.ctx)
	}
}

// take returns where an answer belongs, or nil if nobody waits for it.
func (q *questions) take(id uint32) chan<- []byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	answer := q.open[id]
	delete(q.open, id)
	return answer
}
