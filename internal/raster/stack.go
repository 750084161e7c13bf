package raster

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"sync"

	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// Values of Options.Planes.
const (
	// MainPlanes reads a stack if the image has several planes. The labels and thumbnails of a slide are not planes.
	MainPlanes = "main"
	// AllPlanes reads all pages as a stack, even if there is only one.
	AllPlanes = "all"
)

// Stack reads the planes of an image. It is safe for concurrent use.
type Stack struct {
	*StackInfo
	name     string
	file     File
	planes   *seriesPlanes
	grid     *jobGrid // nil if the planes keep their own
	options  Options
	partners partners    // may be nil
	notices  notice.List // of chooseGrid

	prefetches bool // announcing reads to the store has an effect

	closed source.Counter // the decoded pixels and the damage of closed planes and layers
	zones  sync.Map       // the results of underZones, by plane
}

// Stack returns all planes, or nil unless Info has a Stack. The Reader itself reads the first one.
func (r *Reader) Stack() *Stack {
	if r.source.Describe().Stack == nil {
		return nil
	}
	return r.stack
}

// openStack opens the planes that the options choose.
// A single plane usually becomes an ordinary image, for which r.stack stays nil.
func (r *Reader) openStack(f File, from source.Planes, o Options) (err error) {
	a := from.Arranged()
	s := &Stack{StackInfo: o.Known, name: r.name, file: f, planes: withSeries(from), options: o}

	// Decide whether the planes stay a stack. A stack keeps its depth.
	s.options.PixelSize.Z = stepOfPlanes(a, o.PixelSize)
	single := a.Count == 1 && o.Planes != AllPlanes && a.Groups == nil // a plate of one field stays a plate
	if a.Banded && o.Stacking == ChannelPages && o.Page == 0 && len(o.Bands) != 1 && o.Needs == nil {
		single = false // only a stack can have a page for each channel
	}
	timed := o.ChoosesTimes() && o.Planes != ""
	if timed && o.Project == "" {
		single = false // a lone chosen frame keeps its page number, too
	}
	if (!single || o.LastPage > 0 || timed) && o.Scale == nil {
		s.options.Depth = cmp.Or(o.Depth, DepthKeep)
	}

	// All planes share their partners and their grid.
	if s.partners, err = f.openPartners(o); err != nil {
		return err
	}
	r.partners, r.planes = s.partners, a
	if err := s.chooseGrid(); err != nil {
		return err
	}
	r.jobGrid = s.grid

	// The first plane describes the image. The others are only sorted into forms.
	if r.source, err = s.open(0, r.name, o.Known != nil); err != nil {
		return err
	}
	first := r.source.Describe()
	s.options.Chunks, s.prefetches = first.Chunks, r.source.Chunks().Prefetches
	if !single && s.StackInfo == nil {
		if err := s.survey(r.source); err != nil {
			return err
		}
		if err := s.noteLast(first); err != nil {
			return err
		}
		if o.Units.Voxel {
			if err := s.guessLabels(first); err != nil {
				return err
			}
		}
	}

	first.Notices = slices.Concat(first.Notices, a.Notices, s.notices)
	if !single {
		r.stack, first.Stack = s, s.StackInfo
	}
	if !single && o.Stacking == JoinPlanes {
		return r.join()
	}
	return nil
}

// open returns a plane with its partners. Errors of reading call it name. bare allows a header
// without notices, and without the metadata that no operation uses.
func (s *Stack) open(plane int, name string, bare bool) (source.Source, error) {
	r, err := s.openOwn(plane, bare && s.partners == nil) // they need its place
	if err == nil {
		a := s.planes.Arranged()
		r, err = s.partners.join(r, s.name, a.Original(plane), a.Count)
	}
	if err != nil {
		return nil, err
	}
	return source.Checked(r, name), nil
}

// openOwn returns a plane without its partners.
func (s *Stack) openOwn(plane int, bare bool) (source.Source, error) {
	o := s.options
	o.Bare = bare && s.grid == nil
	r, err := s.planes.open(plane, o)
	if err != nil || s.grid == nil {
		return r, err
	}
	return s.grid.view(r, plane), nil
}

// Plane returns the Reader of a plane, from 0, whose Info may lack metadata. Closing it leaves the file open. Errors are
// of type *InputError.
func (s *Stack) Plane(plane int) (*Reader, error) { return s.reader(plane, true) }

// Described returns a Reader for one plane, with all metadata.
func (s *Stack) Described(plane int) (*Reader, error) { return s.reader(plane, false) }

func (s *Stack) nameOf(plane int) string {
	return fmt.Sprintf("%spage %d", source.MessagePrefix(s.name), s.Page(plane))
}

func (s *Stack) reader(plane int, bare bool) (*Reader, error) {
	lent, err := s.lend(plane, bare)
	if err != nil {
		return nil, err
	}
	return &Reader{name: s.nameOf(plane), source: lent}, nil
}

// lend opens a plane for a caller that closes it, and checks that the plane still has the shape of
// its form. Its decoded pixels and damage count for the stack.
func (s *Stack) lend(plane int, bare bool) (source.Source, error) {
	name := s.nameOf(plane)
	r, err := s.open(plane, name, bare)
	if err = source.UnlessFailed(s.file.In, err); err != nil {
		return nil, &InputError{Name: name, Err: err}
	}
	if form := s.Forms[s.FormOf(plane)].Info; r.Describe().Shape() != form.Shape() {
		r.Close()
		return nil, &InputError{Name: name, Err: fmt.Errorf("it has %s instead of %s; did the file change?", r.Describe().Shape(), form.Shape())}
	}
	return s.counted(r), nil
}

// counted returns a source whose tally is added to that of the stack when it is closed.
func (s *Stack) counted(r source.Source) source.Source {
	return source.OnClose(r, func() { s.closed.Add(r.Tally()) })
}

// Source returns the file whose pages Arrangement.Pages names, or nil.
func (s *Stack) Source() *io.SectionReader {
	if s.Pages == nil {
		return nil
	}
	return s.file.Content
}

// Root returns the file that was opened.
func (s *Stack) Root() storage.File { return s.file.In }
