package listing

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/ranks/folder"
)

// source is an image that needs a name for its output.
type source struct {
	folder.Source
	name    string   // relative to the input folder, with slashes
	n, page int      // the values of {n} and {page}, from 1
	pattern *Pattern // with the image's description
}

// Claim announces an image before it is added, so that the names of outputs depend less on the
// order of the list. An image's usual output is the name that the Pattern gives it. Two images may
// have the same usual output; one of them then gets an alternativeName.
//
// Claim reserves the usual output if that has the extension of the input. So if a.jpg and a.png are
// converted to JPEG, they become a.jpg and a.png.jpg, whichever is added first. An image whose
// format has LowPriority never gets the usual output of an image in another format.
func (l *Lister) Claim(path, name string) {
	out, badName := l.pattern.Name(name, 1, 1)
	path, err := l.abs(path)
	if badName != nil || err != nil || l.pattern.counts || l.pattern.describes {
		return
	}
	if !raster.ByExtension(name).LowPriority {
		l.outputs.Put(l.Spelled(out)).usual = l.inputs.Add(path)
	}
	// Otherwise the output's name is still unknown, or another image may have it.
	if l.Pages == nil && l.Polygons == nil && l.pattern.keepsExtension(name) {
		o := l.outputs.Put(l.Spelled(out))
		o.claimer = cmp.Or(o.claimer, l.inputs.Add(path))
	}
}

// Protect registers a remote input before it is added, so that Add refuses an earlier image whose
// output would overwrite that input. The Lister does not ask a store which objects exist.
func (l *Lister) Protect(address string) { l.protect(address, address) }

// Settled reports whether the image called name can be added, now that a listing in byte order has
// reached the name next. That is so once the listing has passed all names with the same stem, since
// only those images can Claim the same usual output.
func (l *Lister) Settled(name, next string) bool {
	dir, base := path.Split(name)
	stem, _ := l.pattern.split(base)
	return next >= dir+stem+"/" // the slash follows the dot
}

// Keep reserves the output that an image had in an earlier run, so that images which were added
// since then do not get it. Of two images with one output, the later has taken the place of the other.
func (l *Lister) Keep(of folder.Source, out string) {
	if !l.pattern.Keys && !filepath.IsLocal(filepath.FromSlash(out)) {
		return
	}
	o := l.outputs.Put(l.Spelled(out))
	o.claimer, o.kept = l.inputs.Add(of.In), true
	if of.IsPart() {
		l.parts[of] = out
	} else {
		l.inputs.Put(of.In).earlier = l.outputs.Add(out)
	}
}

// succeeds reports whether an image has taken the place of another one that has reserved its output, as
// mug.jpg does if mug.png is gone.
func (l *Lister) succeeds(in source, other, out string) bool {
	if o := l.outputs.Get(l.Spelled(out)); !o.kept || o.owner != 0 || storage.Dir(in.In) != storage.Dir(other) {
		return false
	}
	_, err := l.Describe(other)
	return errors.Is(err, fs.ErrNotExist)
}

// succeed returns the output of an image that succeeds another one. The other's result may be its only copy. Files on a disk
// get a backup; all others stay.
func (l *Lister) succeed(in source, other, out string) string {
	_, isFolder, exists := l.fileAt(out)
	if !exists || !(isFolder || l.pattern.Keys) {
		l.outputs.Put(l.Spelled(out)).former = l.inputs.Add(other)
		return out
	}
	own := l.alternativeName(in, other)
	if l.Warn != nil {
		l.Warn(fmt.Sprintf("%s is the result of %s, which is gone; it stays, and the result of %s is %s", out, path.Base(other), in.name, own))
	}
	return own
}

// Former returns the input that is gone, if an output replaces its result. Otherwise it returns "".
func (l *Lister) Former(out string) string {
	return l.inputs.Path(l.outputs.Get(l.Spelled(out)).former)
}

// keptName returns the output of an image that an earlier run has given one. If the image that had
// its usual name is gone, it takes that once its own result is removed. Until then, Warn names both.
func (l *Lister) keptName(in source, usual, kept string) string {
	if l.pattern.Masks && filepath.Ext(usual) != filepath.Ext(kept) { // 0.6.0 gave them a lossy format
		return usual
	}
	if usual == kept || l.pattern.Keys {
		return kept
	}
	other := l.owner(usual, in.In)
	if other == "" || !l.succeeds(in, other, usual) {
		return kept
	}
	_, _, isStale := l.fileAt(usual)
	_, _, hasOwn := l.fileAt(kept)
	if !hasOwn {
		return usual
	}
	if isStale && l.Warn != nil {
		l.Warn(fmt.Sprintf("%s is the result of %s, which is gone; to renew it from %s, remove %s", usual, filepath.Base(other), in.name, kept))
	}
	return kept
}

// owner returns another input that has or claims an output, or "".
func (l *Lister) owner(out, path string) string {
	switch o := l.outputs.Get(l.Spelled(out)); {
	case o.owner != 0:
		return l.inputs.Path(o.owner)
	case o.claimer == 0 && raster.ByExtension(path).LowPriority:
		return l.inputs.Path(o.usual)
	case o.claimer != l.inputs.Find(path):
		return l.inputs.Path(o.claimer)
	}
	return ""
}

// alternativeName returns a free output for an image whose usual output belongs to another one. If
// the inputs have different names, the output keeps the input's extension. Otherwise it gets the
// input's parent folders. The last resort is a number.
func (l *Lister) alternativeName(in source, other string) string {
	whole := in.pattern.whole()
	free := func(p *Pattern, name string) (string, bool) {
		out, err := p.Name(name, in.n, in.page)
		return out, err == nil && l.owner(out, in.In) == ""
	}
	if filepath.Base(in.In) != filepath.Base(other) {
		if out, ok := free(whole, in.name); ok {
			return out
		}
	} else if above, ok := strings.CutSuffix(strings.TrimPrefix(in.In, storage.Scheme(in.In)+":/"), "/"+in.name); ok {
		for name := in.name; above != "" && above != "/"; above = path.Dir(above) {
			name = path.Join(path.Base(above), name)
			if out, ok := free(in.pattern, name); ok {
				return out
			}
		}
	}
	ext := path.Ext(in.name)
	for i := 2; ; i++ {
		if out, ok := free(whole, strings.TrimSuffix(in.name, ext)+"-"+strconv.Itoa(i)+ext); ok {
			return out
		}
	}
}

// avoidFolder returns another name for an output without an extension, if a folder beside the image has its name.
// That folder's images go there.
func (l *Lister) avoidFolder(in source, out string) string {
	beside := strings.TrimSuffix(in.In, path.Ext(in.In))
	if !raster.Named(l.pattern.format).IsBare() || !l.pattern.named || beside == in.In || path.Base(out) != path.Base(beside) {
		return out
	}
	if st, err := os.Stat(beside); err != nil || !st.IsDir() {
		return out
	}
	return l.alternativeName(in, beside)
}

// whole returns the pattern with {name} instead of {stem}.
func (p *Pattern) whole() *Pattern {
	q := *p
	q.parts = slices.Clone(p.parts)
	for i := range q.parts {
		if q.parts[i].field == "stem" {
			q.parts[i].field = "name"
		}
	}
	return &q
}

// keepsExtension reports whether {ext} is the extension of the input.
func (p *Pattern) keepsExtension(name string) bool {
	_, ext := p.split(name)
	return ext != "" && p.ext(ext) == ext
}
