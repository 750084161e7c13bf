package raster

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"halorun/internal/raster/source"
	"halorun/internal/storage"
	"halorun/internal/worker"
)

// beginBytes is how many bytes of a file tell its format.
const beginBytes = 512

// file is an image's file whose format is known.
type file struct {
	*Format
	src *io.SectionReader
	in  storage.File
}

// recognise returns the format in which a file is read with the given options.
func recognise(in storage.File, o Options) (file, error) {
	info, err := in.Stat()
	if err != nil {
		return file{}, err
	}
	if info.Size == 0 {
		return file{}, errors.New("the file is empty")
	}
	src := io.NewSectionReader(in, 0, info.Size)
	if info.Name == ListName {
		return file{listFormat(), src, in}, nil
	}
	if o.ReaderFor(info.Name) != nil {
		return file{readerFormat(), src, in}, nil
	}
	if o.Geometry != nil {
		return file{find(func(f *Format) bool { return f.Headerless() && f.Reads.parse != nil }), src, in}, nil
	}
	begin := make([]byte, min(beginBytes, info.Size))
	if _, err := src.ReadAt(begin, 0); err != nil {
		return file{}, source.TruncatedError(err)
	}
	if err := checkCameraRaw(info.Name, begin); err != nil {
		return file{}, err
	}
	f := find(func(f *Format) bool { return recognisable(f) && f.Reads.recognise(begin) })
	if f.Name == "" {
		f = ByRoot(info.Name)
	}
	if f.Name == "" {
		return file{}, Unsupported(info.Name, begin)
	}
	if f.Reads.refuse != nil {
		if err := f.Reads.refuse(file{f, src, in}, begin, o); err != nil {
			return file{}, err
		}
	}
	if _, follows := in.Object.(storage.Linker); f.Links() && !follows {
		return file{}, &FormatError{Kind: f.Title, Links: true}
	}
	if f.Reads.walks {
		var v storage.Prefetch
		v.Add(in.Object, 0, info.Size)
		v.Stream()
	}
	return file{f, src, in}, nil
}

// ReaderFor returns the reader that opens a file, or nil. With a NIfTI as INPUT, the reader dicom only serves the partners.
func (o Options) ReaderFor(name string) *worker.Reader {
	if o.Reader != nil && o.Reader.Name == "dicom" && ByExtension(name).Scan {
		return nil
	}
	return o.Reader
}

func recognisable(f *Format) bool { return f.Reads.recognise != nil }

// source describes the file to the sources of its planes.
func (f file) source() source.File {
	return source.File{
		File: f.in, Size: f.src.Size(), Format: f.Name, Codec: f.Reads.Codec,
		Links: f.Links(), Explains: f.Reads.explains,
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
	return f.Reads.recognise(bytes.TrimLeft(next[:n], " \r\n"))
}

// beginsWith returns a function that recognises a format by any of its first bytes.
func beginsWith(prefixes ...string) func([]byte) bool {
	return func(begin []byte) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return hasPrefix(begin, p) })
	}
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
	f, err := recognise(in, o)
	if err = source.UnlessFailed(in, err); err != nil {
		return "", err
	}
	return f.Name, nil
}

// Walks reports whether reading the header of a file takes a pass over all its bytes.
func Walks(in storage.File, o Options) bool { return Named(FormatIn(in, o)).Reads.walks }

// Pages returns the number of pages or frames that Options.Page can choose from, with Options.Level.
func Pages(in storage.File, level int) (int, error) {
	f, err := recognise(in, Options{Request: Request{Bands: []int{1}}}) // with bands, some raw files are read as TIFFs
	if err != nil || f.Reads.Pages.Count == nil {
		return 1, source.UnlessFailed(in, nil) // Open reports other errors
	}
	pages, err := f.Reads.Pages.Count(f.src, level)
	return pages, source.UnlessFailed(in, err)
}
