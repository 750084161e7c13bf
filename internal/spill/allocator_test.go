package spill_test

import (
	"bytes"
	"errors"
	"io/fs"
	"runtime"
	"slices"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/scratch"
	"halorun/internal/spill"
)

// countedFile counts the scratch files that are open, and notes how far they reach.
type countedFile struct {
	*scratch.File
	open *int
	end  *int64
}

func (f countedFile) WriteAt(b []byte, at int64) (int, error) {
	*f.end = max(*f.end, at+int64(len(b)))
	return f.File.WriteAt(b, at)
}

func (f countedFile) Close() {
	*f.open--
	f.File.Close()
}

func counting(open *int, end *int64) func() (spill.File, error) {
	return func() (spill.File, error) {
		f, err := scratch.New(scratch.InMemory)
		*open++
		return countedFile{f, open, end}, err
	}
}

// Whatever is allocated and given up, regions keep their bytes, and memory stays within the limit.
func TestAllocatorLaws(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type kept struct {
			spill.Region
			want []byte
		}
		var all []kept
		open := 0
		a := spill.Allocator{Limit: rapid.Int64Range(0, 600).Draw(t, "limit"), Create: counting(&open, new(int64)), Leftovers: new(sync.Pool)}
		take := func(t *rapid.T) spill.Region {
			if len(all) == 0 {
				t.SkipNow() // rapid then draws another step
			}
			i := rapid.IntRange(0, len(all)-1).Draw(t, "region")
			r := all[i].Region
			all = slices.Delete(all, i, i+1)
			return r
		}

		t.Repeat(map[string]func(*rapid.T){
			"keep": func(t *rapid.T) {
				content := bytes.Repeat([]byte{rapid.Byte().Draw(t, "value")}, rapid.IntRange(0, 200).Draw(t, "size"))
				fits := a.Fits(int64(len(content)))
				r, err := a.Keep(content)
				if err != nil || fits != (r.File == nil) {
					t.Fatalf("%d bytes fit: %t; they are in memory: %t; %v", len(content), fits, r.File == nil, err)
				}
				all = append(all, kept{r, content})
			},
			"free":    func(t *rapid.T) { a.Free(take(t)) },
			"release": func(t *rapid.T) { a.Release(new(take(t))) },
			"shrink":  func(*rapid.T) { a.Shrink() },
			"": func(t *rapid.T) {
				memory := int64(0)
				for _, k := range all {
					memory += int64(cap(k.Memory))
					if got, err := k.All(new([]byte)); err != nil || !bytes.Equal(got, k.want) {
						t.Fatalf("a region has %v, want %v (%v)", got, k.want, err)
					}
				}
				if a.Bytes() != memory || memory > a.Limit {
					t.Fatalf("%d bytes are counted, and %d are in use; the limit is %d", a.Bytes(), memory, a.Limit)
				}
			},
		})

		a.Close()
		if _, err := a.Keep(make([]byte, 601)); open != 0 || !errors.Is(err, fs.ErrClosed) {
			t.Fatalf("after Close, %d files are open, and Keep returns %v", open, err)
		}
	})
}

// Data that only passes through makes neither the memory nor the file grow.
func TestAllocatorReuses(t *testing.T) {
	open, end := 0, int64(0)
	a := spill.Allocator{Limit: 1000, Create: counting(&open, &end)}
	defer a.Close()
	buffers := make(map[*byte]bool)
	for i := range 100 {
		first, err := a.Keep(make([]byte, 1000-i%20))
		second, failed := a.Keep(make([]byte, 1000-i%20))
		if err = errors.Join(err, failed); err != nil {
			t.Fatal(err)
		}
		buffers[&first.Memory[0]] = true
		a.Free(first)
		a.Free(second)
	}
	if len(buffers) != 1 || end != 1000 {
		t.Errorf("%d buffers were allocated, and the file has %d bytes", len(buffers), end)
	}

	a.Shrink()
	if open != 0 {
		t.Error("Shrink has kept an empty file")
	}
}

// Goroutines that share an allocator never get each other's bytes.
func TestAllocatorIsShared(t *testing.T) {
	a := spill.Allocator{Limit: 300, Create: scratch.ForAllocator(scratch.InMemory), Leftovers: new(sync.Pool)}
	defer a.Close()
	var all sync.WaitGroup
	for value := range byte(8) {
		all.Go(func() {
			want := bytes.Repeat([]byte{value}, 100)
			for range 200 {
				r, err := a.Keep(want)
				runtime.Gosched()
				got, failed := r.All(new([]byte))
				if err = errors.Join(err, failed); err != nil || !bytes.Equal(got, want) {
					t.Errorf("goroutine %d has read %v (%v)", value, got, err)
					return
				}
				a.Free(r)
				a.Shrink()
			}
		})
	}
	all.Wait()
}
