package raster

import (
	"bytes"
	"errors"
	"io"

	"halorun/internal/raster/source"
	"halorun/internal/storage"
	"halorun/internal/worker"
)

// beginBytes is how many bytes of a file tell its format.
const beginBytes = 512

// File is an image's file whose format is known.
type File struct {
	*Format
	Content *io.SectionReader // all bytes of In
	In      storage.File
}

// Identify returns a file with the format in which the options read it.
func Identify(in storage.File, o Options) (File, error) {
	info, err := in.Stat()
	if err != nil {
		return File{}, err
	}
	if info.Size == 0 {
		return File{}, errors.New("the file is empty")
	}
	src := io.NewSectionReader(in, 0, info.Size)
	if info.Name == ListName {
		return File{listFormat(), src, in}, nil
	}
	if o.ReaderFor(info.Name) != nil {
		return File{readerFormat(), src, in}, nil
	}
	if o.Geometry != nil {
		return File{find(func(f *Format) bool { return f.Headerless() && f.Reads.Parse != nil }), src, in}, nil
	}
	begin := make([]byte, min(beginBytes, info.Size))
	if _, err := src.ReadAt(begin, 0); err != nil {
		return File{}, source.TruncatedError(err)
	}
	if err := checkCameraRaw(info.Name, begin); err != nil {
		return File{}, err
	}
	f := find(func(f *Format) bool { return recognisable(f) && f.Reads.Recognise(begin) })
	if f.Name == "" {
		f = byRoot(info.Name)
	}
	if f.Name == "" {
		return File{}, Unsupported(info.Name, begin)
	}
	if f.Reads.Refuse != nil {
		if err := f.Reads.Refuse(File{f, src, in}, begin, o); err != nil {
			return File{}, err
		}
	}
	if _, follows := in.Object.(storage.Linker); f.Links() && !follows {
		return File{}, &FormatError{Kind: f.Title, Links: true}
	}
	if f.Reads.Walks {
		var v storage.Prefetch
		v.Add(in.Object, 0, info.Size)
		v.Stream()
	}
	return File{f, src, in}, nil
}

// ReaderFor returns the reader that opens a file, or nil. With a NIfTI as INPUT, the reader dicom only serves the partners.
func (o Options) ReaderFor(name string) *worker.Reader {
	if o.Reader != nil && o.Reader.Name == "dicom" && ByExtension(name).Scan {
		return nil
	}
	return o.Reader
}

func recognisable(f *Format) bool { return f.Reads.Recognise != nil }

// Source describes the file to the sources of its planes.
func (f File) Source() source.File {
	return source.File{
		File: f.In, Size: f.Content.Size(), Format: f.Name, Codec: f.Reads.Codec,
		Links: f.Links(), Explains: f.Reads.Explains,
	}
}

// isFollowed reports whether another image follows the rows of a plane, as netpbm and NumPy allow.
func isFollowed(s source.Source) bool {
	h, rows := s.Describe(), s.Chunks().InFile
	f := Named(h.Format)
	if rows == nil || f.Reads.Pages.Count != nil || !recognisable(f) {
		return false
	}
	next := make([]byte, 16)
	n, _ := io.NewSectionReader(h.File, 0, h.File.Size).ReadAt(next, max(rows.Offset(0), rows.Offset(h.Height-1))+int64(rows.Bytes))
	return f.Reads.Recognise(bytes.TrimLeft(next[:n], " \r\n"))
}

func hasPrefix(b []byte, prefix string) bool { return bytes.HasPrefix(b, []byte(prefix)) }

// FormatIn returns the name of the format in which Open would read a file, or "" if there is none.
func FormatIn(in storage.File, o Options) string {
	name, _ := Recognise(in, o)
	return name
}

// Recognise returns the name of a file's format, or the reason why it has none, such as a
// *FormatError or *CameraRawError.
func Recognise(in storage.File, o Options) (string, error) {
	f, err := Identify(in, o)
	if err = source.UnlessFailed(in, err); err != nil {
		return "", err
	}
	return f.Name, nil
}

// Walks reports whether reading the header of a file takes a pass over all its bytes.
func Walks(in storage.File, o Options) bool { return Named(FormatIn(in, o)).Reads.Walks }

// Pages returns the number of pages or frames that Options.Page can choose from, with Options.Level.
func Pages(in storage.File, level int) (int, error) {
	f, err := Identify(in, Options{Bands: []int{1}}) // with bands, some raw files are read as TIFFs
	if err != nil || f.Reads.Pages.Count == nil {
		return 1, source.UnlessFailed(in, nil) // Open reports other errors
	}
	pages, err := f.Reads.Pages.Count(f.Content, level)
	return pages, source.UnlessFailed(in, err)
}
