package listing

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/ranks/folder"
)

// Prefix calls find for each image at an address, which is a prefix, or a pattern if no key has
// that prefix. Images come in the order of their keys, while the listing goes on. Unless tiles is
// set, a prefix lacks the tiles of Deep Zooms.
func (c *Catalog) Prefix(ctx context.Context, input, skip string, tiles bool, find Find) (Omitted, error) {
	s := &scan{Catalog: c, find: find, tiles: tiles, base: storage.Join(input, ""), zarrs: make(map[string]bool), zooms: make(map[string]bool)}
	s.left.search = c.Search
	start, err := s.parse(ctx, input)
	if err != nil {
		return s.left, err
	}
	if skip = storage.Join(skip, ""); len(skip) > len(s.base) && (s.parts == nil || slices.Contains(s.parts, "**")) {
		s.skip = skip
	}
	s.sequence = newSequence(ctx)
	for info, failed := range c.Store.Remote.Scan(s.ctx, start, len(s.parts) == 1 && s.parts[0] != "**") {
		if err = failed; err == nil {
			err = s.visit(info)
		}
		if err != nil {
			break
		}
	}
	err = s.wait(err)
	return s.left, err
}

// scan is the state of one listing.
type scan struct {
	*Catalog
	*sequence
	find  Find
	tiles bool
	base  string   // what names are relative to; it ends with a slash
	parts []string // of the pattern below base; nil for a prefix
	skip  string   // the prefix to omit, or ""
	left  Omitted  // the files left out; only steps of the sequence may change it

	zarr   string          // the prefix of the latest Zarr
	zarrs  map[string]bool // whether a prefix is a Zarr, if that has been asked
	zooms  map[string]bool // the prefixes of the tiles of Deep Zooms
	before []string        // the listed addresses with which the latest one begins
}

// parse sets the base and the parts of a pattern, and returns the beginning of all addresses that may match.
func (s *scan) parse(ctx context.Context, input string) (start string, err error) {
	_, key := storage.Split(input)
	if !IsGlob(key) {
		return s.base, nil
	}
	if plain, err := s.Store.HasKeys(ctx, s.base); plain || err != nil {
		return s.base, err
	}
	s.base, s.parts = storage.Origin(input)+"/", strings.Split(strings.TrimSuffix(key, "/"), "/")
	for len(s.parts) > 1 && !strings.ContainsAny(s.parts[0], "*?") {
		next := s.base + s.parts[0] + "/"
		if IsGlob(s.parts[0]) { // folders have names such as [2024]
			if plain, err := s.Store.HasKeys(ctx, next); err != nil {
				return "", err
			} else if !plain {
				break
			}
		}
		s.base, s.parts = next, s.parts[1:]
	}
	for _, p := range s.parts {
		if _, err := path.Match(p, ""); err != nil {
			return "", fmt.Errorf("invalid pattern %q: %w", input, err)
		}
	}
	return s.base + s.parts[0][:strings.IndexAny(s.parts[0]+"*", `*?[\`)], nil
}

// visit handles an entry of the listing.
func (s *scan) visit(info storage.Info) error {
	address := info.Name
	name, below := strings.CutPrefix(address, s.base)
	if !below || s.skip != "" && strings.HasPrefix(address, s.skip) || s.zarr != "" && strings.HasPrefix(address, s.zarr) {
		return nil
	}
	if s.parts == nil && strings.Contains(name, "/"+UpdatesName) {
		return s.then(func() error {
			s.left.noteUpdates(address, name)
			return nil
		})
	}
	if zarr, err := s.zarrAbove(name, info.Tag == ""); err != nil || zarr != "" {
		s.zarr = s.base + zarr + "/"
		if err != nil || !s.wants(zarr) {
			return err
		}
		return s.then(func() error { return s.find(s.base+zarr, zarr) })
	}
	for len(s.before) > 0 && !strings.HasPrefix(address, s.before[len(s.before)-1]) {
		s.before = s.before[:len(s.before)-1]
	}
	hasOwner := slices.Contains(s.before, strings.TrimSuffix(address, path.Ext(address)))
	s.before = append(s.before, address)
	if !isImageName(name) {
		s.others.Store(address, true)
	}
	if stem, ok := strings.CutSuffix(address, ".dzi"); ok && !s.tiles && s.parts == nil {
		s.zooms[stem+"_files"] = true
	}
	if name == "" || strings.HasSuffix(name, "/") || !s.wants(name) || s.zooms[storage.Dir(storage.Dir(address))] {
		return nil // a key that ends with a slash stands for a folder
	}
	return s.choose(info, name, hasOwner)
}

// choose passes an object on if it is an image, by the rules of Walk or Glob. hasOwner says that
// the listing also had the address without its last extension, such as a.tif for a.tif.ovr.
func (s *scan) choose(info storage.Info, name string, hasOwner bool) error {
	take := func() error {
		s.listed.Store(info.Name, info)
		return s.find(info.Name, name)
	}
	if s.parts != nil && isMatchedImage(name, s.parts[len(s.parts)-1]) {
		return s.then(take)
	}
	format, unknown, unread := "", errUnread, false
	step := func() error {
		if unread || // a thread reports why
			s.left.takes(name, func(string) bool { return hasOwner }, func() (string, error) { return format, unknown }) {
			return take()
		}
		return nil
	}
	if r := s.Earlier.OfSource(folder.Source{In: info.Name}); r != nil && r.Tag == info.Tag && r.Format != "" {
		format, unknown = r.Format, nil
	} else if info.Size > 0 && !isKnownByName(name) && s.Reader == nil {
		return s.after(func(ctx context.Context) {
			o := s.Store.Remote.OpenKnown(info)
			defer o.Close()
			format, unknown = raster.Recognise(storage.File{Context: ctx, Object: o}, raster.Options{})
			unread = storage.Failure(o) != nil
		}, step)
	}
	return s.then(step)
}

var errUnread = errors.New("the content is not read")

// notImages lists the extensions of files that often lie beside each image.
var notImages = []string{
	"aae", "csv", "dbf", "geojson", "gz", "htm", "html", "jgw", "json", "jsonl", "log", "md", "md5", "mp3", "parquet",
	"pgw", "prj", "sha256", "shp", "shx", "tar", "tfw", "tsv", "txt", "wav", "wld", "xml", "xmp", "yaml", "yml", "zip",
}

// isKnownByName reports whether it is not worth a request to look into an object.
func isKnownByName(name string) bool {
	ext := extension(name)
	unsupported := raster.IsCameraRawName(name) || isVideoName(name) || slices.Contains(unsupportedExtensions, ext) && !raster.ByExtension(name).Links()
	return isImageName(name) || raster.ByExtension(name).Scan || isBackup(name) || unsupported || slices.Contains(notImages, ext)
}

// wants reports whether a name matches the pattern. Without one, it must not be hidden.
func (s *scan) wants(name string) bool {
	if s.Exclude.Has(s.base+name, name) {
		return false
	}
	names := strings.Split(name, "/")
	if s.parts == nil {
		return !slices.ContainsFunc(names, func(n string) bool { return isTemporary(n) && !isDots(n) })
	}
	return matchesKey(s.parts, names)
}

// isDots reports whether a part of a key is . or .., which do not count as hidden names.
func isDots(name string) bool { return name == "." || name == ".." }

// matchesKey reports whether the parts of a pattern match those of a key. ** matches any number of
// folders, and only a part that begins with a dot matches a hidden name.
func matchesKey(parts, names []string) bool {
	reached := make([]bool, len(names)+1) // whether the parts so far match so many names
	reached[0] = true
	for i, part := range parts {
		next := make([]bool, len(names)+1)
		next[0] = part == "**" && reached[0] && i < len(parts)-1
		for n, name := range names {
			shown := !isHidden(name) || isDots(name)
			if part == "**" {
				next[n+1] = (reached[n] || next[n]) && shown || reached[n+1] && i < len(parts)-1
			} else {
				next[n+1] = reached[n] && (shown || isHidden(part)) && matches(part, name)
			}
		}
		reached = next
	}
	return reached[len(names)]
}

// zarrAbove returns the name of the outermost Zarr that has an object, or "". The listing has the root of a
// Zarr 3 after its chunks, so the store is asked, but only if a name is like those in a Zarr.
func (s *scan) zarrAbove(name string, isFolder bool) (string, error) {
	last := name[strings.LastIndex(name, "/")+1:]
	isRoot := slices.Contains(local.ZarrRoots, last)
	likeChunk := last != "" && strings.Trim(last, "c.0123456789") == ""
	likeZarrFile := isRoot || likeChunk || strings.Contains(name, ".zarr/")
	if isFolder && !s.wants(strings.TrimSuffix(name, "/")) || !isFolder && !likeZarrFile {
		return "", nil
	}
	for i, c := range name {
		if c != '/' || i == 0 || name[i-1] == '/' {
			continue
		}
		is, known := s.zarrs[name[:i]]
		if isRoot && name[i+1:] == last {
			is = true
		} else if !known {
			folder := s.base + name[:i+1]
			root, err := s.Store.Root(s.ctx, folder, raster.ShapeOf)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return "", err
			}
			is = root != folder
			s.zarrs[name[:i]] = is
		}
		if is {
			return name[:i], nil
		}
	}
	return "", nil
}

// Compare orders the names of images as Walk does.
func Compare(a, b string) int {
	return strings.Compare(strings.ReplaceAll(a, "/", "\x00"), strings.ReplaceAll(b, "/", "\x00"))
}
