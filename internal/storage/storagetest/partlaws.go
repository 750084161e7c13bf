package storagetest

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"halorun/internal/storage"
)

// beginParts begins a draft. If the store has no storage.PartWriter, it aborts the draft and
// returns a nil writer.
func beginParts(t *testing.T, s storage.Store, name string, o storage.Options) (storage.Target, storage.PartWriter) {
	target, w := begin(t, s, name, o)
	parts, ok := w.(storage.PartWriter)
	if !ok {
		w.Close()
		target.Abort(t.Context())
	}
	return target, parts
}

// grid tests that parts come together from two writers and two attempts, and that the last header counts.
func grid(t *testing.T, s, other storage.Store, name string) {
	ctx := t.Context()
	first, w := beginParts(t, s, name, storage.Options{})
	if w == nil {
		return
	}
	g := w.Grid()
	want := noise(int(3*g + 100))
	write := func(w storage.Writer, from, to int64) error { return w.WriteAt(ctx, from, want[from:to]) }
	must(t, errors.Join(w.WriteAt(ctx, 0, make([]byte, 10)), write(w, 10, 2*g+7), w.Sync(ctx)))
	if got, err := w.Parts(ctx); !slices.Equal(got, []storage.Part{{Number: 2, Size: g}}) {
		t.Errorf("%+v, %v", got, err)
	}
	must(t, w.Close())

	second, w := beginParts(t, s, name, storage.Options{Resume: first.Draft()})
	helper := join(t, other, second)
	must(t, errors.Join(w.WriteAt(ctx, 0, make([]byte, 10)), write(w, 10, g), w.Sync(ctx), write(w, 0, 10), w.Close()))
	must(t, errors.Join(write(helper, 2*g+50, 3*g+100), helper.Sync(ctx)))
	if err := second.Commit(ctx, false); !errors.Is(err, storage.ErrPartsLost) {
		t.Fatalf("with a hole: %v", err)
	}
	must(t, errors.Join(write(helper, 2*g, 2*g+50), helper.Close(), second.Commit(ctx, false)))
	if !bytes.Equal(Get(t, s, name), want) {
		t.Error("other bytes")
	}
}

// chosen tests that an object consists of the parts that were chosen last.
func chosen(t *testing.T, s, other storage.Store, name string) {
	ctx := t.Context()
	target, w := beginParts(t, s, name, storage.Options{})
	if w == nil {
		return
	}
	helper, limits := join(t, other, target).(storage.PartWriter), w.Limits()
	want := noise(int(limits.Least + 10))
	front, spare, back := storage.Part{Number: 2, Size: limits.Least + 3}, storage.Part{Number: 5, Size: 1}, storage.Part{Number: limits.Count, Size: 7}
	must(t, errors.Join(
		helper.PutPart(ctx, back, storage.Bytes(want[front.Size:])), helper.PutPart(ctx, spare, storage.Bytes(want[:1])),
		w.PutPart(ctx, front, storage.Bytes(want[:5], want[5:front.Size])),
	))
	got, err := helper.Parts(ctx)
	slices.SortFunc(got, func(a, b storage.Part) int { return a.Number - b.Number })
	if !slices.Equal(got, []storage.Part{front, spare, back}) {
		t.Errorf("%+v, %v", got, err)
	}
	if helper.Choose(ctx, []storage.Part{spare, back}) == nil || helper.Choose(ctx, []storage.Part{front, front}) == nil {
		t.Error("parts that are too small or out of order were chosen")
	}
	must(t, helper.Choose(ctx, []storage.Part{front, {Number: spare.Number, Size: 2}}))
	if err := target.Commit(ctx, false); !errors.Is(err, storage.ErrPartsLost) {
		t.Fatalf("with a missing part: %v", err)
	}
	must(t, errors.Join(helper.Choose(ctx, []storage.Part{front, back}), helper.Close(), w.Close(), target.Commit(ctx, false)))
	if !bytes.Equal(Get(t, s, name), want) {
		t.Error("other bytes")
	}
}
