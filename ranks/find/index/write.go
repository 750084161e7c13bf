package index

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/internal/storage/anywhere"
	"halorun/kernels/features"
	"halorun/ranks/find"
)

// Image is an image to be written to an index.
type Image struct {
	Path  string // absolute, or an address
	Stamp Stamp
	Hash  []byte // of its content
	// Features loads the features. If it is nil, the image is number N of Content.Old.
	Features func() (*features.Features, error)
	N        int
}

// Content is what an index is made of.
type Content struct {
	Folder  string // the indexed folder's absolute path or address, or ""
	Images  []Image
	Old     *Index // whose Model is kept; if nil, a Model is learned from the Images
	Skipped int    // how many unreadable files were left out
	Samples Samples
}

// batch is how many images a thread codes and writes at a time.
const batch = 64

// Write writes an index to w, which will get the name path. It sorts the Images.
func (c *Content) Write(ctx context.Context, w io.WriterAt, path string) error {
	model, learned, err := c.model(ctx)
	if err != nil {
		return err
	}
	slices.SortFunc(c.Images, func(a, b Image) int { return cmp.Compare(a.Path, b.Path) })
	front, codes, err := c.front(path, model.Encode(), learned)
	if err != nil {
		return err
	}
	group, working := errgroup.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	for first := 0; first < len(c.Images) && working.Err() == nil; first += batch {
		group.Go(func() error {
			records := make([]byte, 0, batch*recordBytes)
			for n := first; n < min(first+batch, len(c.Images)); n++ {
				code, record, err := c.encode(model, &c.Images[n])
				if err != nil {
					return err
				}
				copy(codes[n*find.CodeBytes:], code)
				seal(uint32(n), record)
				records = append(records, record...)
			}
			_, err := w.WriteAt(records, int64(len(front))+int64(first)*recordBytes)
			return err
		})
	}
	if err := cmp.Or(group.Wait(), context.Cause(ctx)); err != nil {
		return err
	}
	seal(0, front)
	_, err = w.WriteAt(front, 0)
	return err
}

// model returns the Model, and how many images there were when it was learned.
func (c *Content) model(ctx context.Context) (*find.Model, int, error) {
	if c.Old != nil {
		return c.Old.Model, c.Old.Learned, nil
	}
	slices.SortFunc(c.Images, func(a, b Image) int { return cmp.Or(bytes.Compare(a.Hash, b.Hash), cmp.Compare(a.Path, b.Path)) })
	var sample []*features.Features
	for i := 0; i < len(c.Images) && len(sample) < find.SampleSize; i++ {
		if i > 0 && bytes.Equal(c.Images[i].Hash, c.Images[i-1].Hash) {
			continue
		}
		f, err := c.Images[i].Features()
		if err != nil {
			return nil, 0, err
		}
		sample = append(sample, f)
	}
	// Learning takes seconds, which is too long to wait after Ctrl-C.
	var model *find.Model
	done := make(chan error, 1)
	go func() {
		var err error
		model, err = find.Learn(sample, find.OwnSteps())
		done <- err
	}()
	select {
	case err := <-done:
		return model, len(c.Images), err
	case <-ctx.Done():
		return nil, 0, context.Cause(ctx)
	}
}

// front returns all that comes before the records, and the place for the codes within it.
func (c *Content) front(path string, model []byte, learned int) (front []byte, codes []int8, err error) {
	var names []byte
	for _, p := range c.Images {
		name, err := nameIn(c.Folder, p.Path)
		if err != nil {
			return nil, nil, err
		}
		names = append(append(names, name...), 0)
	}
	h := header{
		Features: features.Name, Model: find.ModelName, Vocabulary: vocabularyOf(model), Learned: learned,
		Images: int64(len(c.Images)), Folder: c.Folder, ModelBytes: int64(len(model)), NameBytes: int64(len(names)),
		Skipped: c.Skipped, Samples: c.Samples, Grounds: true,
	}
	if h.Relative, err = anywhere.Way(path, c.Folder); err != nil {
		return nil, nil, err
	}
	line, err := json.Marshal(h)
	if err != nil {
		return nil, nil, err
	}
	head := fmt.Appendf(nil, "%s%s\n%s\n", magic, version, line)
	front = make([]byte, int64(len(head))+h.bodyBytes())
	return front, signed(front[copy(front, slices.Concat(head, model, names)):]), nil
}

// encode returns an image's code, and its record without the checksum.
func (c *Content) encode(model *find.Model, p *Image) (code []int8, record []byte, err error) {
	if p.Features == nil {
		record, err = c.Old.record(p.N)
		return c.Old.Codes[p.N*find.CodeBytes:][:find.CodeBytes], record, err
	}
	f, err := p.Features()
	if err != nil {
		return nil, nil, err
	}
	record = make([]byte, recordBytes)
	copy(record, f.EncodeDetail())
	copy(record[features.DetailBytes:], p.Stamp[:])
	return model.Code(f), record, nil
}
