package raster

import (
	"bytes"
	"cmp"
	"compress/flate"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/storage"
	"halorun/internal/worker"
)

// ListName is the name of a list's root: a virtual file whose content ListFiles makes. No real file
// can have this name.
const ListName = "/dev/null/list"

// fileList is the content of that root. It has all that the check has found out, so that other
// processes open only the files whose planes they read.
type fileList struct {
	Files
	// Unchecked has the options for a check that is still to be done. Only Files is then set.
	Unchecked *Options `json:",omitempty"`
	// OwnGrids says that the files are not aligned with each other, since they are a partner.
	OwnGrids bool `json:",omitempty"`
	// Inner says where the planes within each file lie along z, channels and time. It is nil if
	// each file is opened as a single plane.
	Inner *metadata.Planes `json:",omitempty"`
	// Alike says that all planes of a series have the same size, samples and chunks.
	Alike bool
	// Layer has the layer of each plane. It is nil unless all files have layers.
	Layer       metadata.Numbers   `json:",omitempty"`
	Bands       *view.ChannelFiles `json:",omitempty"` // nil unless the files are the bands of their planes
	Grid        *listGrid          `json:",omitempty"` // nil if all files lie on that of the first
	Corrections []string           `json:",omitempty"` // of all files
	// Matched has the files that are not read like the first one, by their numbers.
	Matched map[int]fileMatch `json:",omitempty"`
	Scaled  bool              `json:",omitempty"` // some file has a scale or an offset, so Options.Unscale converts all
	Differ  differences       `json:",omitzero"`
	// Varying has the items that differ along z or t.
	Varying metadata.Items `json:",omitempty"`
	// ByReader says that Options.Reader opens the files, and follows their references itself.
	ByReader bool `json:",omitempty"`
}

// differences says in what the files of a list differ.
type differences struct {
	Scales   bool    // the scales or units differ, so all files lose both
	Nodata   bool    // the files mark missing samples differently, so all get one nodata value
	Palettes bool    `json:",omitempty"` // the palettes differ, so a projection gets their colours
	White    float64 `json:",omitempty"` // the greatest, if the files have different ones
	Channels bool    // only some files have a page for each channel; those pages become bands
}

// fileMatch says how a file gives the planes and bands of the first one. Each field may be nil.
type fileMatch struct {
	Planes []int // this file's plane for each plane of the first file
	Order  []int // this file's stored band, from 1, for each band of the first file
	Warp   *worker.Warp
	Series int `json:",omitempty"` // as in Options, if the list has the series of one file
}

// listFormat is not registered, since no user can name a file of it.
func listFormat() *Format {
	return &Format{Name: "list", Title: "stack", Reads: Decoding{Pages: Paging{Stack: listPlanes}, Refers: Linking{Scope: listScope}}}
}

func (f File) isList() bool { return f.Name == "list" }

// checked returns the file with a list that is checked, if it has one.
func (f File) checked(o Options) (File, error) {
	if !f.isList() && o.Along != "" {
		return f, option.Errorf("stack", " needs a folder, a pattern or a list of files as INPUT")
	} else if !f.isList() {
		return f, nil
	}
	l, err := readList(f.Content)
	if err != nil || l.Unchecked == nil {
		return f, err
	}

	asked := *l.Unchecked
	asked.With, asked.OpenPartner, asked.Reader = o.With, o.OpenPartner, o.Reader
	l.Unchecked = nil
	list, err := l.check(f.In.Context, func(_ context.Context, name string) (storage.File, error) { return f.Source().Link(name) }, asked)
	f.Content = io.NewSectionReader(bytes.NewReader(list), 0, int64(len(list)))
	return f, err
}

// compressors spares each group a megabyte of tables.
var compressors = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, flate.BestSpeed) // the level is valid
	return w
}}

// encode compresses the list, since each rank gets it with its job.
func (l *fileList) encode() ([]byte, error) {
	var b bytes.Buffer
	w := compressors.Get().(*flate.Writer)
	defer compressors.Put(w)
	w.Reset(&b)
	err := cmp.Or(json.NewEncoder(w).Encode(l), w.Close())
	return b.Bytes(), err
}

func readList(src *io.SectionReader) (*fileList, error) {
	l := new(fileList)
	return l, json.NewDecoder(flate.NewReader(io.NewSectionReader(src, 0, src.Size()))).Decode(l)
}

// byRoot returns the format whose folders have a root file of such a name, or the zero Format.
func byRoot(name string) *Format {
	base := path.Base(name)
	return find(func(f *Format) bool { return slices.Contains(f.Reads.Refers.Roots, base) })
}

func isRoot(name string) bool { return byRoot(name).Name != "" }

// refersToFiles reports whether the name of a listed file allows references to other files.
func refersToFiles(name string) bool {
	f := ByExtension(name)
	return isRoot(name) || (f.Reads.Refers.Listed != nil && !f.Folder)
}

// recogniseListed finds the format of a file in a list. Only the file's name can allow it to refer
// to other files.
func recogniseListed(in storage.File, name string, o Options) (File, error) {
	if refersToFiles(name) {
		return Identify(in, o)
	}
	alone := storage.File{Context: in.Context, Object: storage.Lend(in.Object)}
	f, err := Identify(alone, o)
	if err == nil && f.Reads.Refers.Sidecar != "" && f.Format == ByExtension(name) {
		return Identify(in, o)
	}
	return f, err
}

// listScope has the files, and those to which they refer.
func listScope(src *io.SectionReader, o Options) (*Scope, error) {
	l, err := readList(src)
	if err != nil {
		return nil, err
	}
	scope := &Scope{Names: slices.Clone(l.Names), Confined: map[string]bool{}}
	add := make(map[*Format]func(*io.SectionReader, string) error)
	for _, name := range l.Names {
		ending := ByExtension(name).Reads.Refers.Sidecar
		if ending != "" {
			scope.Names = append(scope.Names, name+ending)
		}
		if (l.ByReader && !isRoot(name)) || !refersToFiles(name) {
			continue
		}
		in, err := o.File.Link(name)
		if err != nil {
			return nil, source.InFile(name, err)
		}
		f, err := Identify(in, Options{})
		if err == nil && f.Reads.Refers.Listed != nil {
			if add[f.Format] == nil {
				add[f.Format] = f.Reads.Refers.Listed(scope, o)
			}
			err = add[f.Format](f.Content, name)
		}
		in.Close()
		if err != nil {
			return nil, source.InFile(name, err)
		}
	}
	return scope, nil
}

// fullName returns the name by which users know the image with a root file.
func fullName(root string) string {
	if isRoot(root) {
		return strings.TrimSuffix(root, "/"+path.Base(root))
	}
	return root
}

// shortNames returns the names of the files for messages, without the folder that all share.
func (l *fileList) shortNames() []string {
	names := slices.Clone(l.Names)
	shared, _ := path.Split(names[0])
	for i, name := range l.Names {
		names[i] = fullName(name)
		for !strings.HasPrefix(names[i], shared) {
			shared, _ = path.Split(strings.TrimSuffix(shared, "/"))
		}
	}
	for i, name := range names {
		names[i] = name[len(shared):]
		if series := l.Matched[i].Series; series > 0 {
			names[i] = fmt.Sprint("series ", series-1)
		}
	}
	return names
}
