package backlog

import (
	"testing"
	"testing/synctest"
)

// TestBacklog checks that items arrive in their order, that Take waits for them, and that Close ends it.
func TestBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New[int]()
		var got []int
		ended := false
		go func() {
			for n, ok := b.Take(); ok; n, ok = b.Take() {
				got = append(got, n)
			}
			ended = true
		}()
		for n := range 100 {
			b.Put(n)
			if n%7 == 0 {
				synctest.Wait()
			}
		}
		synctest.Wait()
		for i, n := range got {
			if i != n {
				t.Fatalf("item %d is %d", i, n)
			}
		}
		if len(got) != 100 || ended {
			t.Errorf("%d items, ended: %v", len(got), ended)
		}
		b.Close()
		synctest.Wait()
		b.Put(1)
		if _, ok := b.Take(); ok || !ended {
			t.Error("the backlog continues after Close")
		}
	})
}
