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

// Allgather returns the values of all members, by member. Every member reads them all, so it is only for values that do
// not grow with the image.
func Allgather[T any](ctx context.Context, g *Group, mine T) ([]T, error) {
	return exchange(mine, func(b []byte) ([][]byte, error) { return g.Allgather(ctx, b) })
}

// Gather gives the head the values of all members, by member.
func Gather[T any](ctx context.Context, g *Group, mine T) ([]T, error) {
	return exchange(mine, func(b []byte) ([][]byte, error) { return g.GatherBytes(ctx, g.Head, b, MaxValue) })
}

// Scatter gives each member its part. Only the head has the parts, by member.
func Scatter[T any](ctx context.Context, g *Group, parts []T) (mine T, err error) {
	encoded := make([][]byte, len(parts))
	for m, p := range parts {
		if encoded[m], err = json.Marshal(p); err != nil {
			return mine, err
		}
	}
	b, err := g.ScatterBytes(ctx, g.Head, encoded, MaxValue)
	if err == nil {
		err = json.Unmarshal(b, &mine)
	}
	return mine, err
}

// Consult gives the head the values of all members, and returns this member's part of what the head decides.
func Consult[T, A any](ctx context.Context, g *Group, mine T, decide func(all []T) ([]A, error)) (answer A, _ error) {
	all, err := Gather(ctx, g, mine)
	var answers []A
	if err == nil && g.IsHead() {
		answers, err = decide(all)
	}
	if err != nil {
		return answer, err
	}
	return Scatter(ctx, g, answers)
}

// Agree lets the head decide one answer from the values of all members, and returns it to each. The
// answer travels along a tree, so the head sends it only a few times.
func Agree[T, A any](ctx context.Context, g *Group, mine T, decide func(all []T) (A, error)) (answer A, _ error) {
	all, err := Gather(ctx, g, mine)
	if err == nil && g.IsHead() {
		answer, err = decide(all)
	}
	if err == nil {
		err = Broadcast(ctx, g, &answer)
	}
	return answer, err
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
