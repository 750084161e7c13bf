package objects

import "container/heap"

// readers is a heap, by the keys of their records.
type readers []*runReader

func (h readers) Len() int           { return len(h) }
func (h readers) Less(i, j int) bool { return h[i].key < h[j].key }
func (h readers) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *readers) Push(r any)        { *h = append(*h, r.(*runReader)) }
func (h *readers) Pop() any {
	*h = (*h)[:len(*h)-1]
	return nil
}

// merge calls use for the records of all runs, by ascending key.
func merge(sources []Source, use func(record) error) error {
	var all readers
	for _, from := range sources {
		r := &runReader{from: from}
		if more, err := r.advance(); err != nil {
			return err
		} else if more {
			heap.Push(&all, r)
		}
	}
	for len(all) > 0 {
		if err := use(all[0].record); err != nil {
			return err
		}
		if more, err := all[0].advance(); err != nil {
			return err
		} else if more {
			heap.Fix(&all, 0)
		} else {
			heap.Pop(&all)
		}
	}
	return nil
}

// mergeTo makes one run of several.
func mergeTo(w *runWriter, sources []Source) error {
	if err := merge(sources, w.add); err != nil {
		return err
	}
	return w.close()
}
