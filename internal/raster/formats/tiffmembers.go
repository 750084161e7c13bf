package formats

import (
	"cmp"
	"errors"
	"fmt"
	"image"
	"io"
	"io/fs"
	"slices"
	"sync"

	"halorun/internal/codec/tiff"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// tiffMembers reads the files (members) over which an OME-TIFF spreads its planes. It opens them on
// demand, and keeps two counts. The holders of a file are reading it now, so it must stay open. The
// users are open planes and running calls that may read any file soon. While there are users, up to
// mostMembers files stay open; without users, every file without a holder is closed.
type tiffMembers struct {
	*tiffFiles
	options  raster.Options // for links
	sources  []func() (*tiff.Source, error)
	contents func() (*metadata.Contents, error)

	mu     sync.Mutex
	open   []*openMember // the least recently used first
	users  int           // the last one closes all files
	failed error         // of the first read that has failed; decoders may take that for damage, and forgive it
}

type openMember struct {
	storage.File
	number, holders int
}

// mostMembers is how many files stay open while they are not being read.
const mostMembers = 16

func newTIFFMembers(f raster.File, root *tiff.Source, files *tiffFiles) *tiffMembers {
	m := &tiffMembers{tiffFiles: files, options: raster.Options{Resources: raster.Resources{File: f.Source()}}}
	for i := range files.Files {
		m.sources = append(m.sources, sync.OnceValues(func() (*tiff.Source, error) {
			s, err := tiff.Indexed(io.NewSectionReader(tiffMember{m, i}, 0, files.Files[i].Size), files.Files[i].Pages)
			if err == nil {
				s.TakeColours(root)
			}
			return s, err
		}))
	}
	m.contents = sync.OnceValues(func() (*metadata.Contents, error) {
		if files.XML == "" {
			return root.Contents(), nil
		}
		text, err := readOMEXML(files.XML, m.options)
		return contentsOfXML(text), err
	})
	return m
}

// Directories implements metadata.OMEMembers.
func (m *tiffMembers) Directories(file int) int {
	pages := m.Files[file].Pages
	if pages.Pages() == 0 { // the file is missing
		return 0
	}
	return pages.Stored(pages.Pages()-1) + 1
}

// Bands implements metadata.OMEMembers.
func (m *tiffMembers) Bands(file, directory int) int {
	if s, _ := m.sources[file](); s != nil {
		return s.Bands(directory)
	}
	return 1 // parsing reports the error
}

func (m *tiffMembers) openPlane(plane int, o raster.Options) (source.Source, error) {
	var c *metadata.Contents
	var err error
	if !o.Bare {
		if c, err = m.contents(); err != nil {
			return nil, err
		}
	}
	defer m.use()()
	member := tiffMember{m, m.Planes.File[plane]}
	parsed, err := member.parse(m.Planes.Directory[plane], o, func(bands int) []byte { return c.Listed(m.Planes, plane, bands) })
	if err != nil {
		return nil, err
	}
	return o.File.Open(tiffImageHeader(parsed, o, &member), o.Request)
}

// use keeps files open until its result is called.
func (m *tiffMembers) use() (done func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.users++
	return sync.OnceFunc(func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.users--
		m.trim()
	})
}

// trim closes the least recently used files beyond the limit. m.mu must be held.
func (m *tiffMembers) trim() {
	excess := len(m.open)
	if m.users > 0 {
		excess -= mostMembers
	}
	m.open = slices.DeleteFunc(m.open, func(f *openMember) bool {
		if excess <= 0 || f.holders > 0 {
			return false
		}
		excess--
		f.Close()
		return true
	})
}

func (m *tiffMembers) failure() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.failed
}

// tiffMember is one of the files. It is opened whenever it is read.
type tiffMember struct {
	*tiffMembers
	number int
}

// hold opens the file until release is called.
func (m tiffMember) hold() (_ storage.File, release func(), err error) {
	listed := m.Files[m.number]
	if listed.Name == "" {
		return m.options.File.File, func() {}, nil
	}
	f := m.take(nil)
	if f == nil {
		opened, size, err := linkMember(listed.Name, m.options)
		if err != nil {
			return opened, nil, err
		}
		if size != listed.Size {
			opened.Close()
			return opened, nil, memberError(listed.Name, storage.ErrChanged)
		}
		f = m.take(&openMember{File: opened, number: m.number})
	}
	return f.File, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		f.holders--
		m.trim()
	}, nil
}

// take counts one more holder of this member, and marks it as most recently used. f is the newly
// opened file. If f is nil, take looks among the open files, and returns nil if the member is not
// open.
func (m tiffMember) take(f *openMember) *openMember {
	m.mu.Lock()
	defer m.mu.Unlock()
	if f == nil {
		i := slices.IndexFunc(m.open, func(f *openMember) bool { return f.number == m.number })
		if i < 0 {
			return nil
		}
		f = m.open[i]
		m.open = slices.Delete(m.open, i, i+1)
	}
	f.holders++
	m.open = append(m.open, f)
	return f
}

// ReadAt implements io.ReaderAt.
func (m tiffMember) ReadAt(b []byte, at int64) (n int, err error) {
	f, release, err := m.hold()
	if err == nil {
		defer release()
		if n, err = f.ReadAt(b, at); err == nil || err == io.EOF {
			return n, err
		}
		err = memberError(m.Files[m.number].Name, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failed = cmp.Or(m.failed, err)
	return n, err
}

func (m tiffMember) parse(directory int, o raster.Options, describe func(bands int) []byte) (*tiff.Image, error) {
	f, release, err := m.hold()
	if err != nil {
		return nil, err
	}
	defer release()
	s, err := m.sources[m.number]()
	if err != nil {
		return nil, m.blame(err)
	}
	page, _ := s.Page(directory) // join has checked it
	options := tiffOptions(o, f.Object)
	if options.Expect != nil {
		options.Expect = func(at, n int64) { m.with(func(f storage.Object) { storage.Expect(f, at, n) }) }
	}
	parsed, err := s.Parse(page, options, o.Bare, describe)
	return parsed, m.blame(err)
}

// deliver completes the source of a page in this file.
func (m tiffMember) deliver(page *tiff.Image, d *source.Decoder) source.Source {
	if m.options.File.Prefetches("") {
		d.Locate = func(area image.Rectangle, v *storage.Prefetch) {
			if f, release, err := m.hold(); err == nil { // reading reports the error
				v.AtEnd(release)
				page.Locate(area, func(at, n int64) { v.Add(f.Object, at, n) })
			}
		}
	}
	return source.OnClose(source.WithErrors(d, m.blame), m.use())
}

// with calls do with the open file. It ignores a failure to open the file, which reading reports.
func (m tiffMember) with(do func(storage.Object)) {
	if f, release, err := m.hold(); err == nil {
		do(f.Object)
		release()
	}
}

// blame returns the error of a failed read, or else names the file in an error, which may be nil.
func (m tiffMember) blame(err error) error {
	if failed := m.failure(); failed != nil || err == nil {
		return failed
	}
	return memberError(m.Files[m.number].Name, err)
}

var errNoMember = errors.New("a file of this OME-TIFF, is missing")

// memberError hides errors of the file system, which an InputError would take to be about INPUT.
func memberError(name string, err error) error {
	path, isPath := errors.AsType[*fs.PathError](err)
	switch {
	case name == "":
		return err
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s, %w", name, errNoMember)
	case isPath:
		err = path.Err
	}
	return fmt.Errorf("its file %s: %w", name, err)
}
