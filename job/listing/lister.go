package listing

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"unicode/utf8"

	"halorun/internal/casefold"
	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/pathmap"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/ranks/folder"
)

// Lister makes entries of listed files. It ensures that no two images have the same output, and
// that no output overwrites an input.
type Lister struct {
	// Pages returns the numbers of the pages to convert, or none if opening the input will report an error. If it is nil,
	// each input is one image.
	Pages func(*folder.Entry) ([]int, error)
	// PagesNeedPartners says that Pages needs Entry.With.
	PagesNeedPartners bool
	// MayJoinPages allows one output for all pages of an input, if the Pattern gives them one name.
	MayJoinPages bool
	// Polygons returns the polygons that lie in an image. Unless it is nil, each gets an entry instead of the image.
	Polygons func(*folder.Entry) ([]raster.Polygon, error)
	// Describe returns the entry of an input, without its output. The default knows only local files.
	Describe func(path string) (folder.Entry, error)
	// SeriesNames returns the name of the series of each page, for {description}.
	SeriesNames func(*folder.Entry) ([]string, error)
	// Warn reports an earlier output that the job leaves stale. It may be nil.
	Warn func(string)
	// Partners finds and describes the partners of an image. It may be nil.
	Partners func(name string, n, page int) (links.Partners, error)

	output  string
	pattern *Pattern
	dir     func() (string, error) // the working folder
	n       int                    // how many images have been listed
	entered int                    // and how many entries

	inputs  pathmap.Map[input]
	outputs pathmap.Map[output]      // by their Spelled names
	files   pathmap.Map[fileUse]     // by fileOf
	parts   map[folder.Source]string // the outputs of pages and polygons in an earlier run
	paired  map[*links.Partner]bool  // the partners whose files are in files

	spellings casefold.Spellings // of the output folder
	folders   files.FreshFolders // of inputs and outputs
}

type input struct {
	added   bool       // or another input that stands for it is
	earlier pathmap.ID // its output in an earlier run
}

// output has the inputs that want a name.
type output struct {
	owner   pathmap.ID
	claimer pathmap.ID // has reserved it before it is added
	usual   pathmap.ID // the Pattern gives it this name; not for formats of low priority
	kept    bool       // the claimer had it in an earlier run
	existed bool
	former  pathmap.ID // is gone, and its result has this name
}

// fileUse says whether a file is an input, or an output that already exists.
type fileUse struct{ input, output pathmap.ID }

// fileOf identifies a file: by its inode, or else by its address.
func fileOf(name string, device, inode uint64) string {
	if device == 0 && inode == 0 {
		return name
	}
	return strconv.FormatUint(device, 36) + "/" + strconv.FormatUint(inode, 36)
}

// protect notes a file of an input, unless it is the output of another image, which it then
// returns.
func (l *Lister) protect(f, name string) (output string) {
	use := l.files.Put(f)
	if use.output != 0 && l.outputs.At(use.output).owner != 0 {
		return l.outputs.Path(use.output)
	}
	use.input = l.inputs.Add(name)
	return ""
}

// abs is storage.Abs without its system calls.
func (l *Lister) abs(path string) (string, error) {
	if filepath.IsAbs(path) || storage.IsAddress(path) {
		return storage.Abs(path)
	}
	dir, err := l.dir()
	return storage.Join(dir, path), err
}

// inputFiles returns the paths of what no output may replace: the input, and the sources of a VRT.
// Their keys are from fileOf.
func inputFiles(e *folder.Entry) map[string]string {
	all := map[string]string{fileOf(e.In, e.Device, e.Inode): e.In}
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
		Describe: folder.NewEntry, output: output, pattern: p, spellings: casefold.In(output), folders: make(files.FreshFolders),
		dir:   sync.OnceValues(func() (string, error) { return storage.Abs(".") }),
		parts: make(map[folder.Source]string), paired: make(map[*links.Partner]bool),
	}
}

// Spelled returns one name for all spellings that mean the same file in the output folder.
func (l *Lister) Spelled(name string) string { return l.spellings.First(name) }

// maxPages is the largest number of pages listed for a file. A bad file could claim nearly as many
// pages as it has bytes.
const maxPages = 1 << 20

// PageRange returns the numbers from first to last, for Lister.Pages.
func PageRange(first, last int) (pages []int, _ error) {
	if count := last - first + 1; count > maxPages {
		return nil, notice.Errorf("%d pages exceed the limit of %d pages per file", count, maxPages)
	}
	for page := first; page <= last; page++ {
		pages = append(pages, page)
	}
	return pages, nil
}

// Clash means that an image cannot be computed because of its name or the name of its output.
type Clash struct {
	In       string
	Why      notice.Text
	Kind     notice.Fault
	Isolated bool // other images are not concerned
}

func (e *Clash) Error() string { return e.Words().String() }

func (e *Clash) Words() notice.Text { return notice.Textf("%s: %s", e.In, e.Why) }

// leaveOutResults is the remedy if the output of an image is an input, too.
func leaveOutResults(image, out string) notice.Text {
	if filepath.Ext(image) == filepath.Ext(out) {
		return "; name another folder"
	}
	return notice.Textf("; name another folder, or leave out such inputs with option exclude='*%s'", filepath.Ext(out))
}

// pagesAtOnce is the most pages that get their outputs at once. It takes a fraction of a second.
const pagesAtOnce = 1 << 14

// Add yields the entries of a file in portions: one entry for each page, or one for the whole file. It yields none
// if the file was listed before, or if an earlier image Joins it. An error ends it. With a *Clash, there is one entry,
// without an output.
func (l *Lister) Add(path, name string) iter.Seq2[[]*folder.Entry, error] {
	return func(yield func([]*folder.Entry, error) bool) {
		first, pages, err := l.firstEntry(path, name)
		for done := 0; done < len(pages) && err == nil; done += pagesAtOnce {
			var all []*folder.Entry
			first.Page = pages[done]
			if all, err = l.entries(first, name, pages[done:min(done+pagesAtOnce, len(pages))]); err == nil {
				if !yield(all, nil) {
					return
				}
			}
		}
		if clash, ok := errors.AsType[*Clash](err); ok {
			l.n++
			l.entered++
			first.N, clash.In = l.entered, first.In
			yield([]*folder.Entry{&first}, clash)
		} else if err != nil {
			yield(nil, err)
		}
	}
}

// firstEntry returns the entry of a file's first page, without number and output, and the pages of
// the file's entries.
func (l *Lister) firstEntry(path, name string) (first folder.Entry, pages []int, err error) {
	path, err = l.abs(path)
	if l.spellings != nil && casefold.IsBelow(path, l.output) {
		path = l.Spelled(path) // so that fileAt finds the same inode
	}
	if err != nil || l.inputs.Get(path).added {
		return first, nil, err
	}
	l.inputs.Put(path).added = true
	l.folders.Refresh(path)
	first, statErr := l.Describe(path) // a missing file is reported when it is opened
	for _, member := range joinedFiles(&first) {
		l.inputs.Put(member).added = true
	}
	bad := func(clash Clash) (folder.Entry, []int, error) {
		first.In = path
		return first, nil, &clash
	}
	if !utf8.ValidString(path) || !utf8.ValidString(name) {
		return bad(Clash{Why: "file names must be valid UTF-8; rename it", Isolated: true})
	}
	if errors.As(statErr, new(*raster.InputError)) {
		return bad(Clash{Why: notice.TextOf(statErr), Kind: notice.BlameOf(statErr).Kind, Isolated: true})
	}
	if statErr == nil {
		for f, name := range inputFiles(&first) {
			if mine := l.protect(f, name); mine != "" && name == path {
				remedy := leaveOutResults(l.inputs.Path(l.outputs.Get(mine).owner), mine)
				return bad(Clash{Why: notice.Textf("it is also the output %s of another image%s", mine, remedy)})
			} else if mine != "" {
				return bad(Clash{Why: notice.Textf("its source %s is also the output %s of another image", name, mine)})
			}
		}
	}
	if l.Pages != nil {
		first.Page = 1
		if l.PagesNeedPartners {
			first.With, _ = l.Partners(name, l.n+1, 1) // pair reports the error
		}
		if pages, err = l.Pages(&first); err != nil {
			return bad(Clash{Why: notice.TextOf(err), Kind: notice.BlameOf(err).Kind, Isolated: true})
		}
	}
	first.Whole = len(pages) > 1 && l.MayJoinPages && l.pattern.joinsPages(name)
	if pages == nil || first.Whole {
		pages = []int{0}
	}
	return first, pages, nil
}

// entries returns the entries of some pages of the file of first. Its error is a *Clash.
func (l *Lister) entries(first folder.Entry, name string, pages []int) ([]*folder.Entry, error) {
	var descriptions []string
	if l.pattern.describes {
		var err error
		if descriptions, err = l.SeriesNames(&first); err != nil {
			return nil, &Clash{Why: notice.TextOf(err), Kind: notice.BlameOf(err).Kind, Isolated: true}
		}
	}

	var all []*folder.Entry
	for i, page := range pages {
		e := first
		e.Page = page
		in := source{e.Source(), name, l.n + 1 + i, max(1, e.Page), l.pattern}
		if in.page <= len(descriptions) {
			in.pattern = l.pattern.described(safeName(descriptions[in.page-1]))
		}

		clash := l.pair(&e, name, in.n)
		switch {
		case clash != nil:
		case l.Polygons != nil:
			all, clash = l.appendPolygons(all, e, in)
		default:
			if e.Out, clash = l.out(in); clash == nil {
				all = append(all, &e)
			}
		}
		if clash != nil {
			for _, before := range all {
				l.outputs.Put(l.Spelled(before.Out)).owner = 0
			}
			return nil, clash
		}
	}

	l.n += len(pages)
	for _, e := range all {
		l.entered++
		e.N = l.entered
	}
	return all, nil
}

// pair gives an image its partners, and registers their files as inputs that no output may replace.
func (l *Lister) pair(e *folder.Entry, name string, n int) *Clash {
	if l.Partners == nil {
		return nil
	}
	e.With, e.Unpaired = l.Partners(name, n, e.Page)
	for _, p := range e.With {
		if l.paired[p] {
			continue
		}
		root := folder.Entry{In: p.File, Device: p.Root.Device, Inode: p.Root.Inode, Store: e.Store}
		if !p.Files.Single {
			root.Links = p.Files
		}
		for f, name := range inputFiles(&root) {
			if mine := l.protect(f, name); mine != "" {
				return &Clash{Why: notice.Textf("the file %s of its %s is also the output %s of another image", name, p.Title(), mine)}
			}
		}
		l.paired[p] = true
	}
	return nil
}

// out returns the output of an image, or the reason why there is none.
func (l *Lister) out(in source) (string, *Clash) {
	if l.pattern.format == raster.NoImage {
		return l.pattern.parts[0].text, nil
	}
	p := in.pattern
	out, err := p.Name(in.name, in.n, in.page)
	if p.description != "" && !p.named && !slices.Contains([]string{"", in.In}, l.owner(out, in.In)) { // a scan was repeated
		stem := p.fieldsOf(in.name, in.n, in.page).stem
		out, err = p.described(p.description+"-"+stem).Name(in.name, in.n, in.page)
	}
	if err != nil {
		return "", &Clash{Why: notice.Textf("invalid output name: %v", err), Isolated: true}
	}
	self := l.inputs.Add(in.In)
	if in.IsPart() {
		out = cmp.Or(l.parts[in.Source], out)
	} else if kept := l.outputs.Path(l.inputs.At(self).earlier); kept != "" {
		out = l.keptName(in, out, kept)
	}
	out = l.avoidFolder(in, out)
	switch other := l.owner(out, in.In); {
	case l.outputs.Get(l.Spelled(out)).owner == self && in.Polygon != "":
		return "", &Clash{Why: notice.Textf("several polygons have the same output %s; in option patches, name a property whose values differ, or none for numbers", out)}
	case l.outputs.Get(l.Spelled(out)).owner == self:
		return "", &Clash{Why: notice.Textf("several pages have the same output %s; add {page} to option output-name", out)}
	case other != "" && in.Polygon != "" && !l.succeeds(in, other, out):
		return "", &Clash{Why: notice.Textf("the output %s of a polygon is also one of %s; use option output-name='{name}.{ext}'", out, other)}
	case other != "" && l.pattern.counts && !l.pattern.named:
		return "", &Clash{Why: notice.Textf("an earlier run gave its output %s to %s: "+NumbersMove, out, other)}
	case other != "" && l.pattern.groups != nil:
		return "", &Clash{Why: notice.Textf("its output %s is also the output of %s; choose an option output-name with {stem}, which has all names of the pattern and of a reader's series", out, other)}
	case other != "" && !l.pattern.named:
		return "", &Clash{Why: notice.Textf("its output %s is also the output of %s; use option output-name='{name}.{ext}'", out, other)}
	case other != "" && !l.succeeds(in, other, out):
		out = l.alternativeName(in, other)
	case other != "":
		out = l.succeed(in, other, out)
	}
	if f, isFolder, ok := l.fileAt(out); ok {
		if input := l.inputs.Path(l.files.Get(f).input); input != "" {
			return "", &Clash{Why: notice.Textf("its output %s would overwrite the input %s%s", out, input, leaveOutResults(in.In, out))}
		}
		if format, _ := raster.FormatFor(l.pattern.format, out); isFolder && !raster.Named(format).Folder {
			return "", &Clash{Why: notice.Textf("its output %s is a folder", out), Isolated: true}
		}
		l.files.Put(f).output = l.outputs.Add(l.Spelled(out))
		l.outputs.Put(l.Spelled(out)).existed = true
	}
	l.outputs.Put(l.Spelled(out)).owner = self
	return out, nil
}

// fileAt identifies the file that an output would replace, if there may be one.
func (l *Lister) fileAt(out string) (f string, isFolder, ok bool) {
	name := storage.Join(l.output, out)
	if l.pattern.Keys {
		return name, false, true
	}
	l.folders.Refresh(name)
	st, err := os.Stat(l.Spelled(name))
	if err != nil {
		return f, false, false
	}
	v := local.VersionOf(st)
	return fileOf(name, v.Device, v.Inode), st.IsDir(), true
}

// Existed reports whether something had the name of a local output when its image was added.
func (l *Lister) Existed(out string) bool { return l.outputs.Get(l.Spelled(out)).existed }

// Listed returns the number of entries so far.
func (l *Lister) Listed() int { return l.entered }
