package program

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	"halorun/launcher/client"
	"halorun/launcher/control"
)

// Save implements spmd.Save.
func Save(ctx context.Context, step int, data []byte) error {
	if step < 0 {
		return fmt.Errorf("spmd.Save: step %d is negative; count from 0", step)
	}
	answer, err := ask(ctx, int64(step), slices.Collect(slices.Chunk(data, pieceBytes)))
	if err == nil && answer.Step > int64(step) {
		err = fmt.Errorf("spmd.Save: step %d follows step %d; save steps in ascending order", step, answer.Step)
	}
	return err
}

// Restore implements spmd.Restore.
func Restore(ctx context.Context) (step int, data []byte, err error) {
	answer, err := ask(ctx, noStep, nil)
	if err != nil || answer.Step == noStep {
		return 0, nil, err
	}
	return int(answer.Step), bytes.Join(answer.pieces, nil), nil
}

// saver is the value of saverKey in the function's context.
type saver struct {
	*stepLink
	epoch *client.Membership
}

type saverKey struct{}

// ask sends the launcher a record, and returns its answer. A record that has begun is sent whole.
func ask(ctx context.Context, step int64, pieces [][]byte) (record, error) {
	s, ok := ctx.Value(saverKey{}).(*saver)
	if !ok {
		return record{}, errors.New("spmd.Save and spmd.Restore need the context that spmd.Main has given to the function")
	}
	s.asking.Lock()
	defer s.asking.Unlock()
	if ctx.Err() != nil {
		return record{}, context.Cause(ctx)
	}
	if err := s.send(record{header{Epoch: s.epoch.Epoch, Rank: int32(s.epoch.Rank), Step: step}, pieces}); err != nil {
		return record{}, err
	}
	return s.recv()
}

// pieceBytes lets heartbeats pass between the pieces of a large record.
const pieceBytes = 128 << 10

// noStep asks for the newest step. As an answer, it says that there is none.
const noStep = -1

// record is the data of a rank at a step.
type record struct {
	header
	pieces [][]byte
}

type header struct {
	Epoch        uint32
	Rank, Pieces int32
	Step         int64
}

// stepLink carries records between a rank and the launcher. Its calls end with either process.
type stepLink struct {
	link   *control.Link
	asking sync.Mutex
}

func (l *stepLink) send(r record) error {
	r.Pieces = int32(len(r.pieces))
	head, _ := binary.Append(nil, binary.LittleEndian, r.header) // it has a fixed size
	for _, message := range append([][]byte{head}, r.pieces...) {
		if err := l.link.Send(context.Background(), message); err != nil {
			return err
		}
	}
	return nil
}

func (l *stepLink) recv() (r record, _ error) {
	message, err := l.link.Recv(context.Background())
	if err == nil {
		_, err = binary.Decode(message, binary.LittleEndian, &r.header)
	}
	for err == nil && len(r.pieces) < int(r.Pieces) {
		message, err = l.link.Recv(context.Background())
		r.pieces = append(r.pieces, message)
	}
	return r, err
}
