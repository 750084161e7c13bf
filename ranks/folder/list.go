package folder

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"halorun/internal/plaintext"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
)

// Find is called with each picture's path and its name, which is relative to a base folder and uses
// slashes.
type Find func(path, name string) error

// Search says which files are pictures.
type Search struct {
	// ByReader says that a reader opens them. So all files count, except those that usually lie beside pictures.
	ByReader bool
}

// Walk calls find for each picture in dir and its subfolders, sorted by name. Pictures are regular
// files, or symbolic links to them, that have the extension or content of a picture, and Zarr folders. Walk omits
// hidden, temporary and backup files, hidden folders, symbolic links to folders, and the folder
// skip. It calls unreadable for each subfolder that it cannot read, and goes on if that returns nil.
// It returns the files that it leaves out because of their format.
func (s Search) Walk(ctx context.Context, dir, skip string, find Find, unreadable func(path string, err error) error) (left Foreign, err error) {
	without, err := os.Stat(skip)
	if err != nil {
		without = nil
	}
	w := &walker{skip: without, find: find, unreadable: unreadable, left: Foreign{byReader: s.ByReader}}
	err = w.walk(ctx, dir, "")
	return w.left, err
}

type walker struct {
	skip       fs.FileInfo // or nil
	find       Find
	unreadable func(path string, err error) error
	left       Foreign
}

// walk visits the entries of dir, whose name relative to the first folder is below.
func (w *walker) walk(ctx context.Context, dir, below string) error {
	for e, err := range (local.Store{}).List(ctx, dir) {
		path, name := dir+string(filepath.Separator)+e.Name, below+e.Name
		switch {
		case err != nil && (below == "" || ctx.Err() != nil):
		case err != nil && slices.Contains(systemFolders, filepath.Base(dir)):
			return nil
		case err != nil:
			return w.unreadable(dir, err)
		case isTemporary(e.Name):
		case e.Folder:
			if st, missing := os.Stat(path); missing == nil && w.skip != nil && os.SameFile(st, w.skip) {
				break
			}
			if local.ZarrRoot(path) != "" {
				err = w.find(path, name)
			} else {
				err = w.walk(ctx, path, name+"/")
			}
		case w.left.takesFile(ctx, path):
			err = w.find(path, name)
		}
		if err != nil {
			return err
		}
	}
	return context.Cause(ctx) // otherwise files may have been left out
}

// systemFolders lists folders that file systems and operating systems reserve for themselves.
var systemFolders = []string{"lost+found", "System Volume Information", "$RECYCLE.BIN"}

func (f *Foreign) takesFile(ctx context.Context, path string) bool {
	return f.takes(path, exists, func() (string, error) { return content(ctx, path) })
}

// takes reports whether a file is a picture to compute, and counts it if not. content is as raster.Recognise.
func (f *Foreign) takes(path string, exists func(string) bool, content func() (string, error)) bool {
	switch {
	case isPictureName(path):
		return true
	case isBackup(path):
		f.backups.add("." + extension(path))
		return false
	case raster.IsCameraRawName(path) && !f.byReader:
		f.add(path)
		return false
	case isSidecar(path, exists):
		f.sidecars.add("." + extension(path))
		return false
	case f.byReader:
		ext := extension(path)
		inSlide := exists(filepath.Dir(path) + ".mrxs") // its folder has the tiles
		return !inSlide && !slices.Contains(notPictures, ext) && !slices.Contains([]string{"aux", "hdr", "py", "pyc"}, ext)
	}
	format, err := content()
	other, _ := errors.AsType[*raster.FormatError](err)
	switch {
	case err == nil:
		return !raster.Named(format).Data // arrays are often no pictures
	case errors.As(err, new(*raster.CameraRawError)):
		f.formats.add("camera raw")
	case other != nil && other.Links && raster.ByExtension(path).Title == other.Kind:
		f.linking = true
		f.formats.add(fmt.Sprintf(".%s (%s)", extension(path), other.Kind))
	case other == nil || other.Kind == "":
		f.add(path)
	case slices.Contains(foreign, extension(path)):
		f.formats.add(fmt.Sprintf(".%s (%s)", extension(path), other.Kind))
	default: // DICOM files often have numbers in place of an extension
		f.formats.add(other.Kind)
	}
	return false
}

// isSidecar reports whether a file has GDAL's mask or overviews of another file. Both are TIFFs.
func isSidecar(path string, exists func(string) bool) bool {
	ext := extension(path)
	return (ext == "msk" || ext == "ovr") && exists(strings.TrimSuffix(path, filepath.Ext(path)))
}

// isTemporary reports whether a name is that of a hidden, backup or incomplete file.
func isTemporary(name string) bool {
	if strings.HasPrefix(name, ".") || strings.HasSuffix(name, "~") {
		return true
	}
	switch strings.ToLower(filepath.Ext(name)) {
	case ".tmp", ".temp", ".part", ".partial", ".crdownload", ".swp":
		return true
	}
	return false
}

// isPictureName reports whether a name has the extension of a picture that package raster reads.
// Files with nothing but samples, such as .npy, are often no pictures.
func isPictureName(name string) bool {
	f := raster.ByExtension(name)
	return f.Name != "" && !f.Data && !f.Ambiguous && !f.Links()
}

// isBackup reports whether a name is that of a picture, followed by what programs add to the names of
// the copies that they make before they change a file.
func isBackup(name string) bool {
	for _, suffix := range []string{"_original", ".bak", ".backup", ".old", ".orig"} { // exiftool adds _original
		if original, ok := strings.CutSuffix(name, suffix); ok && (isPictureName(original) || raster.IsCameraRawName(original)) {
			return true
		}
	}
	return false
}

// extension returns the extension of a name in lower case, without its dot.
func extension(name string) string {
	return strings.ToLower(strings.TrimPrefix(filepath.Ext(name), "."))
}

// content returns the format of a file, as raster.Recognise does.
func content(ctx context.Context, path string) (string, error) {
	f, err := local.Open(ctx, path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return raster.Recognise(f, raster.Options{})
}

// maxName is the largest size of a name in a list, in bytes.
const maxName = 64 << 10

// Read calls find for each path or address in a list. The byte end, a newline or 0, ends each name. Relative
// names are relative to dir. For files outside dir, the name passed to find is the base name. If a
// line does not name a file exactly, correct returns the name that it means, or "" if there is none.
func (c *Catalog) Read(list io.Reader, end byte, dir string, correct func(dir, name string) string, find Find) error {
	if end == '\n' {
		list = plaintext.NewReader(list)
	}
	s := bufio.NewScanner(list)
	s.Buffer(nil, maxName)
	s.Split(func(b []byte, last bool) (int, []byte, error) {
		if i := slices.Index(b, end); i >= 0 {
			return i + 1, b[:i], nil
		}
		if last && len(b) > 0 {
			return len(b), b, nil
		}
		return 0, nil, nil
	})
	for s.Scan() {
		text := s.Text()
		if text == "" || end == '\n' && strings.TrimSpace(text) == "" {
			continue
		}
		if strings.ContainsRune(text, 0) {
			return fmt.Errorf("name %q contains a zero byte; if zero bytes end the names, use option null", hidden(text))
		}
		if address, name, err := c.address(text, end, dir); err != nil {
			return err
		} else if address != "" {
			if err := find(address, name); err != nil {
				return err
			}
			continue
		}
		path := within(dir, text)
		if end == '\n' && !exists(path) {
			if text = correct(dir, text); text == "" {
				continue
			}
			path = within(dir, text)
		}
		name, err := filepath.Rel(dir, path)
		if err != nil || name == ".." || strings.HasPrefix(name, ".."+string(filepath.Separator)) {
			if c.RemoteList {
				return fmt.Errorf("%q is a local file, which a list from a store or the web may not name; name a URL, or download the list", storage.Public(text))
			}
			name = filepath.Base(path)
		}
		if err := find(path, filepath.ToSlash(name)); err != nil {
			return err
		}
	}
	if errors.Is(s.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("name longer than %d bytes; the list must contain file names", maxName)
	}
	return s.Err()
}

func within(dir, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(dir, name)
}

// Lister makes entries of listed files. It ensures that no two pictures have the same output, and
// that no output overwrites an input.
type Lister struct {
	// Pages returns the number of pages of an input; each page becomes a picture. If Pages is nil,
	// each input is one picture.
	Pages func(*Entry) (int, error)
	// Among chooses among that number of pages, like raster.Options.PagesOf. It may be nil.
	Among func(count int) (first, last int, err error)
	// Describe is NewEntry, unless the caller chooses Catalog.Entry.
	Describe func(path string) (Entry, error)
	// Partners is Pairing.Of. It may be nil.
	Partners func(name string, n, page int) (links.Partners, error)

	output   string
	pattern  *Pattern
	n        int
	inputs   map[string]bool
	outputs  map[string]string       // input by output
	claims   map[string]string       // the same for pictures that have not been added yet
	usual    map[string]string       // the same for the usual outputs of formats that do not yield
	earlier  map[Source]string       // outputs of an earlier run
	files    map[file]string         // inputs
	existing map[file]string         // outputs that already exist
	paired   map[*links.Partner]bool // the partners whose files are in files
}

// file identifies a file.
type file struct {
	device, inode uint64
	address       string // "" if it has an inode
}

func fileOf(name string, device, inode uint64) file {
	if device == 0 && inode == 0 {
		return file{address: name}
	}
	return file{device: device, inode: inode}
}

// files returns the paths of what no output may replace: the input, and the sources of a VRT.
func (e *Entry) files() map[file]string {
	all := map[file]string{fileOf(e.In, e.Device, e.Inode): e.In}
	if e.Links != nil && !e.Links.Tiles {
		for f := range e.Links.All(context.Background(), e.Store) {
			all[fileOf(f.Name, f.Device, f.Inode)] = f.Name
		}
	}
	return all
}

// NewLister returns a Lister for outputs in the given folder, which must be an absolute path or an address.
func NewLister(output string, p *Pattern) *Lister {
	return &Lister{
		Describe: NewEntry, output: output, pattern: p, inputs: make(map[string]bool), outputs: make(map[string]string), claims: make(map[string]string), earlier: make(map[Source]string),
		files: make(map[file]string), existing: make(map[file]string), paired: make(map[*links.Partner]bool), usual: make(map[string]string),
	}
}

// maxPages is the largest number of pages listed for a file. A bad file could claim nearly as many
// pages as it has bytes.
const maxPages = 1 << 20

// Clash means that a picture cannot be computed because of its name or the name of its output.
type Clash struct {
	In, Why string
	Alone   bool // other pictures are not concerned
}

func (e *Clash) Error() string { return e.In + ": " + e.Why }

// pagesAtOnce is the most pages that get their outputs at once. It takes a fraction of a second.
const pagesAtOnce = 1 << 14

// Add yields the entries of a file in portions: one entry for each page, or one for the whole file. It yields none
// if the file was listed before, or if an earlier picture Joins it. An error ends it. With a *Clash, there is one entry,
// without an output.
func (l *Lister) Add(path, name string) iter.Seq2[[]*Entry, error] {
	return func(yield func([]*Entry, error) bool) {
		first, pages, err := l.firstEntry(path, name)
		for done := 0; done < pages && err == nil; done += pagesAtOnce {
			var all []*Entry
			if all, err = l.entries(first, name, min(pagesAtOnce, pages-done)); err == nil {
				if !yield(all, nil) {
					return
				}
				first.Page += pagesAtOnce
			}
		}
		if clash, ok := errors.AsType[*Clash](err); ok {
			l.n++
			first.N, clash.In = l.n, first.In
			yield([]*Entry{&first}, clash)
		} else if err != nil {
			yield(nil, err)
		}
	}
}

// firstEntry returns that of a file's first page, without number and output, and the number of its entries.
func (l *Lister) firstEntry(path, name string) (first Entry, pages int, err error) {
	if path, err = storage.Abs(path); err != nil || l.inputs[path] {
		return first, 0, err
	}
	l.inputs[path] = true
	first, statErr := l.Describe(path) // a missing file is reported when it is opened
	for _, member := range first.members() {
		l.inputs[member] = true
	}
	bad := func(clash Clash) (Entry, int, error) {
		first.In = path
		return first, 0, &clash
	}
	if valid := utf8.ValidString(path) && utf8.ValidString(name); !valid && errors.Is(statErr, fs.ErrNotExist) {
		return bad(Clash{Why: "the file does not exist; if its name has other letters, save the list as UTF-8", Alone: true})
	} else if !valid {
		return bad(Clash{Why: "file names must be valid UTF-8; rename it", Alone: true})
	}
	if errors.As(statErr, new(*raster.InputError)) {
		return bad(Clash{Why: statErr.Error(), Alone: true})
	}
	if statErr == nil {
		for f, name := range first.files() {
			if mine, ok := l.existing[f]; ok && name == path {
				return bad(Clash{Why: fmt.Sprintf("it is also the output %s of another image", mine)})
			} else if ok {
				return bad(Clash{Why: fmt.Sprintf("its source %s is also the output %s of another image", name, mine)})
			}
			l.files[f] = name
		}
	}
	pages = 1
	if l.Pages != nil {
		first.Page = 1
		if pages = first.PageCount; pages == 0 {
			pages, err = l.Pages(&first)
		}
		if errors.As(err, new(*storeError)) {
			return bad(Clash{Why: err.Error(), Alone: true})
		} else if err != nil || pages < 1 {
			pages, first.Page = 1, 0 // the error is reported when the file is opened
		}
		if first.Page > 0 && l.Among != nil {
			from, last, err := l.Among(pages)
			if err != nil {
				return bad(Clash{Why: err.Error(), Alone: true})
			}
			first.Page, pages = from, last-from+1
		}
		if pages > maxPages {
			return bad(Clash{Why: fmt.Sprintf("%d pages exceed the limit of %d pages per file", pages, maxPages), Alone: true})
		}
	}
	return first, pages, nil
}

// entries returns those of some pages, from that of first on. Its error is a *Clash.
func (l *Lister) entries(first Entry, name string, pages int) ([]*Entry, error) {
	all := make([]*Entry, pages)
	for i := range all {
		e := first
		if e.Page > 0 {
			e.Page += i
		}
		clash := l.pair(&e, name, l.n+1+i)
		if clash == nil {
			e.Out, clash = l.out(source{Source{e.In, e.Page}, name, l.n + 1 + i, max(1, e.Page)})
		}
		if clash != nil {
			for _, before := range all[:i] {
				delete(l.outputs, before.Out)
				maps.DeleteFunc(l.existing, func(_ file, out string) bool { return out == before.Out })
			}
			return nil, clash
		}
		e.N = l.n + 1 + i
		all[i] = &e
	}
	l.n += pages
	return all, nil
}

// pair gives a picture its partners, and keeps outputs off their files.
func (l *Lister) pair(e *Entry, name string, n int) *Clash {
	if l.Partners == nil {
		return nil
	}
	e.With, e.Unpaired = l.Partners(name, n, e.Page)
	for _, p := range e.With {
		if l.paired[p] {
			continue
		}
		root := Entry{In: p.File, Device: p.Root.Device, Inode: p.Root.Inode, Store: e.Store}
		if !p.Files.Single {
			root.Links = p.Files
		}
		for f, name := range root.files() {
			if mine, ok := l.existing[f]; ok {
				return &Clash{Why: fmt.Sprintf("the file %s of its %s is also the output %s of another image", name, p.Title(), mine)}
			}
			l.files[f] = name
		}
		l.paired[p] = true
	}
	return nil
}

// out returns the output of a picture, or the reason why there is none.
func (l *Lister) out(in source) (string, *Clash) {
	if l.pattern.format == raster.NoPicture {
		return l.pattern.parts[0].text, nil
	}
	out, err := l.pattern.Name(in.name, in.n, in.page)
	if err != nil {
		return "", &Clash{Why: fmt.Sprintf("invalid output name: %v", err), Alone: true}
	}
	if earlier := l.earlier[in.Source]; earlier != "" {
		out = earlier
	}
	switch other := l.owner(out, in.In); {
	case l.outputs[out] == in.In:
		return "", &Clash{Why: fmt.Sprintf("several pages have the same output %s; add {page} to option output-name", out)}
	case other != "" && !l.pattern.named:
		return "", &Clash{Why: fmt.Sprintf("its output %s is also the output of %s; use option output-name='{name}.{ext}'", out, other)}
	case other != "":
		out = l.apart(in, other)
	}
	if f, isFolder, ok := l.fileAt(out); ok {
		if input, ok := l.files[f]; ok {
			return "", &Clash{Why: fmt.Sprintf("its output %s would overwrite the input %s", out, input)}
		}
		if format, _ := l.pattern.Tiling.FormatFor(l.pattern.format, out); isFolder && !raster.Named(format).Folder {
			return "", &Clash{Why: fmt.Sprintf("its output %s is a folder", out), Alone: true}
		}
		l.existing[f] = out
	}
	l.outputs[out] = in.In
	return out, nil
}

// fileAt identifies the file that an output would replace, if there may be one.
func (l *Lister) fileAt(out string) (f file, isFolder, ok bool) {
	name := storage.Join(l.output, out)
	if l.pattern.Keys {
		return file{address: name}, false, true
	}
	st, err := os.Stat(name)
	if err != nil {
		return f, false, false
	}
	return file{device: deviceOf(st), inode: inodeOf(st)}, st.IsDir(), true
}

// Listed returns the number of pictures listed.
func (l *Lister) Listed() int { return l.n }
