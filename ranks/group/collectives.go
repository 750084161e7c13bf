package group

import (
	"context"
	"encoding/json"

	"halorun/comm"
	"halorun/kernels"
)

// MaxValue limits the size of a value in a message. Plans of millions of tiles fit.
const MaxValue = 256 << 20

// Broadcast copies the head's value of v to all members.
func Broadcast[T any](ctx context.Context, g *Group, v *T) (err error) {
	var b []byte
	if g.IsHead() {
		if b, err = json.Marshal(v); err != nil {
			return err
		}
	}
	b, err = g.BcastBytes(ctx, g.Head, b, MaxValue)
	if err != nil || g.IsHead() {
		return err
	}
	*v = *new(T) // json.Unmarshal would keep old values of missing fields
	return json.Unmarshal(b, v)
}

// Allgather returns the values of all members, by member.
func Allgather[T any](ctx context.Context, g *Group, mine T) ([]T, error) {
	return exchange(mine, func(b []byte) ([][]byte, error) { return g.Allgather(ctx, b) })
}

// Gather is Allgather for the head alone.
func Gather[T any](ctx context.Context, g *Group, mine T) ([]T, error) {
	return exchange(mine, func(b []byte) ([][]byte, error) { return g.GatherBytes(ctx, g.Head, b, MaxValue) })
}

func exchange[T any](mine T, collective func([]byte) ([][]byte, error)) ([]T, error) {
	b, err := json.Marshal(mine)
	if err != nil {
		return nil, err
	}
	parts, err := collective(b)
	if err != nil {
		return nil, err
	}
	all := make([]T, len(parts))
	for i, p := range parts {
		if err := json.Unmarshal(p, &all[i]); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Rect returns whole rows in the form that package comm needs.
func Rect(r kernels.Rows, rowBytes int) comm.Rect {
	return comm.Rect{Y0: int64(r.Lo), Y1: int64(r.Hi), X1: int64(rowBytes)}
}
