package python

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"halorun/internal/lru"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/worker"
)

// Series has the planes of all arrays that a reader returns for a file.
type Series struct {
	source.Arrangement
	Arrays []*Array // nil for those that were not chosen
	starts []int    // the first plane of each
}

// arranged caches the latest stacks, without their files. Each page that becomes an image opens its
// file again. Without the cache, it would also list all planes again.
var arranged lru.Cache[string, *Series]

const arrangedBytes = 64 << 20

// LoadSeries opens a file with a reader, which gets the given name. chosen is the only series that will be read, from 1,
// or 0. index is Arrangement.Index from another process, or nil.
func LoadSeries(f source.File, name string, reader *worker.Reader, chosen int, index []byte, o source.Request) (*Series, error) {
	ctx := cmp.Or(f.Context, context.Background())
	reader, release := reader.Holding()
	defer release()
	reader, err := reader.OfSeries(max(0, chosen-1)).Through(f.File, name)
	if err != nil {
		return nil, err
	}

	key := fmt.Sprintln(reader.Key(), name, chosen, index == nil, o.Axes, len(o.Bands), o.Copy)
	shared, err := arranged.Get(ctx, key, arrangedBytes, func() (*Series, int64, error) {
		const stackBytes, planeBytes = 1 << 20, 48
		s, err := arrangeSeries(ctx, name, reader, chosen, index, o)
		if err != nil {
			return nil, 0, err
		}
		return s, stackBytes + planeBytes*int64(s.Count), nil
	})
	if err != nil {
		return nil, err
	}

	s := *shared
	s.Arrays, s.Series, s.Notices = slices.Clone(s.Arrays), slices.Clone(s.Series), slices.Clip(s.Notices)
	for n, a := range s.Arrays {
		if a == nil {
			continue
		}
		if s.Count == 1 || a.Files != "" { // the key does not cover other files
			arranged.Delete(key)
		}
		own := *a
		own.file, own.name, own.ctx = f, name, ctx
		own.reader = reader.OfSeries(n)
		s.Arrays[n] = &own
	}
	return &s, nil
}

func arrangeSeries(ctx context.Context, name string, reader *worker.Reader, chosen int, index []byte, o source.Request) (_ *Series, err error) {
	var all []*worker.Array
	if index != nil {
		err = json.Unmarshal(index, &all)
	} else {
		all, err = describeSeries(ctx, reader, name, chosen)
	}
	if err != nil {
		return nil, err
	}

	s := &Series{Alike: true, Arrays: make([]*Array, len(all))}
	if len(all) > 1 { // a library may need a second for each
		if s.Index, err = json.Marshal(all); err != nil {
			return nil, err
		}
	}
	for n, described := range all {
		if described != nil {
			s.Arrays[n] = &Array{Array: described}
			err = s.Arrays[n].prepare(o)
		}
		if err != nil {
			return nil, inSeries(n, len(all), err)
		}
		if s.add(s.Arrays[n]); s.Count > source.MaxArrayPlanes {
			return nil, notice.Errorf("the series have more than %d planes; choose one with option series=N", source.MaxArrayPlanes)
		}
	}
	if !slices.Contains(s.Arrays, nil) {
		s.collectNotices()
	}
	if len(all) == 1 {
		s.Series[0].Of = nil
	}
	if !slices.ContainsFunc(s.Arrays, func(a *Array) bool { return a != nil && a.Layer != nil }) {
		s.Layer = nil
	}
	return s, nil
}

// describeSeries opens only the chosen series, so that the others need not be readable.
func describeSeries(ctx context.Context, reader *worker.Reader, name string, chosen int) ([]*worker.Array, error) {
	first, err := reader.OfSeries(max(0, chosen-1)).Open(ctx, name)
	if err != nil {
		return nil, err
	}
	all := make([]*worker.Array, max(1, first.SeriesCount))
	all[min(max(1, chosen), len(all))-1] = first // view.Series refuses a number that is too large
	for n := 1; chosen == 0 && n < len(all); n++ {
		if all[n], err = reader.OfSeries(n).Open(ctx, name); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// collectNotices gives the stack those notices that the first series lacks. Otherwise a series that looks like an
// earlier one would lose them.
func (s *Series) collectNotices() {
	for n, a := range s.Arrays[1:] {
		for i, text := range a.Array.Notices {
			if !slices.Contains(s.Arrays[0].Array.Notices, text) {
				a.Array.Notices[i] = fmt.Sprintf("series %d: %s", n+1, text)
				s.Notices.Addf("%s", a.Array.Notices[i])
			}
		}
	}
}

func inSeries(n, count int, err error) error {
	if count > 1 {
		return fmt.Errorf("series %d: %w", n, err)
	}
	return err
}

// add appends the planes of an array. If that is nil, one plane keeps the number of the series.
func (s *Series) add(a *Array) {
	series := metadata.Series{Places: make(metadata.Places, 1)}
	if a != nil {
		series = a.Series[0]
		series.Name = a.SeriesName
	}
	firstLayer := 0
	if s.Count > 0 {
		firstLayer = s.Layer[s.Count-1] + 1
	}
	for i := range series.Places {
		layer := i
		if a != nil && a.Layer != nil {
			layer = a.Layer[i]
		}
		series.Of, s.Layer = append(series.Of, s.Count+i), append(s.Layer, firstLayer+layer)
	}
	s.Series, s.starts = append(s.Series, series), append(s.starts, s.Count)
	s.Count += len(series.Places)
}

// Open implements source.Planes.
func (s *Series) Open(plane int, o source.Request) (source.Source, error) {
	return s.OpenLayer([]int{plane}, o)
}

// OpenLayer implements source.Layers.
func (s *Series) OpenLayer(planes []int, o source.Request) (source.Source, error) {
	after, _ := slices.BinarySearch(s.starts, planes[0]+1)
	array, own := s.Arrays[after-1], make([]int, len(planes))
	for i, plane := range planes {
		own[i] = plane - s.starts[after-1]
	}
	if o.Scale.IsWindow() && array.Display != nil {
		array, o = array.windowed(o)
	}
	h, err := array.Header(own, o)
	if err != nil {
		return nil, err
	}
	return array.file.Open(h, o)
}
