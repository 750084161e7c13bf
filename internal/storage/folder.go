package storage

import (
	"iter"
	"path"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/notice"
)

// Folder describes an object that consists of many files. Its draft is a folder.
type Folder struct {
	// Roots names the files of the draft that make readers take it for an image. It must have one.
	Roots []string
	// If Files is set, the draft has only this folder and one root. The root becomes the object NAME.EXT, and
	// the folder becomes NAME_FILES beside it. Otherwise the draft itself becomes the object. See
	// also Loose.
	Files string
	// Owns reports whether a name in the final folder is one that Halorun would write. Names of folders end
	// with a slash.
	Owns func(name string) bool
	// Added returns an attribute in such a file that Halorun would not write, or "". It may be nil.
	Added func(name string, read func() []byte) string

	// Replace allows replacing a folder that is not empty. Even then it must have only what Halorun would
	// write, and none of Inputs.
	Replace bool
	Inputs  iter.Seq[string] // may be nil
	// Again says that an earlier attempt may have committed the same files. Create then accepts an existing
	// folder without Replace. Commit always accepts one that equals the draft.
	Again bool
}

// Loose is the Files of an object that shares its folder with anything else. Its entries are two
// numbers, X_Y. For the object NAME.EXT they become the files NAME_X_Y.EXT, and the root is
// discarded.
const Loose = "loose"

// LooseFile returns the final name of an entry of a Loose object.
func LooseFile(name, entry string) string { return stemOf(name) + "_" + entry + path.Ext(name) }

var looseEnd = lazy.Regexp(`_\d+_\d+(\.[^./]*)?$`)

// LooseOwner returns the Loose object to which a file would belong, or else the file itself.
func LooseOwner(file string) string { return looseEnd().ReplaceAllString(file, "$1") }

func stemOf(name string) string { return strings.TrimSuffix(name, path.Ext(name)) }

// HasFront reports whether the root ends up beside the files.
func (f *Folder) HasFront() bool { return f.Files != "" && f.Files != Loose }

// Place returns the name of the final folder of an object. For a Loose one, it is a pattern for
// messages.
func (f *Folder) Place(name string) string {
	switch f.Files {
	case "":
		return strings.TrimRight(name, "/")
	case Loose:
		return LooseFile(name, "*")
	}
	return stemOf(name) + "_" + f.Files
}

// Prefix returns how the final names of an object's entries begin.
func (f *Folder) Prefix(name string) string {
	if f.Files == Loose {
		return stemOf(name) + "_"
	}
	return f.Place(name) + "/"
}

// Entry returns the entry of an object that has the given final name, if there can be one.
func (f *Folder) Entry(name, file string) (entry string, ok bool) {
	entry, ok = strings.CutPrefix(file, f.Prefix(name))
	if ok && f.Files == Loose {
		return stemOf(entry), LooseOwner(file) == name
	}
	return entry, ok
}

// FirstInput returns the first of Inputs that matches, or "".
func (f *Folder) FirstInput(matches func(name string) bool) string {
	if f.Inputs != nil {
		for name := range f.Inputs {
			if matches(name) {
				return name
			}
		}
	}
	return ""
}

// Holds is the error for a folder with one of Folder.Inputs.
func Holds(name, input string) error {
	return &KeptError{name, "is not replaced: it holds the input " + notice.Quote(input) + "; choose another name"}
}

// KeptError says why an object that consists of many files cannot have its name.
type KeptError struct {
	Name string
	Why  notice.Text
}

func (e *KeptError) Error() string { return e.Words().String() }

func (e *KeptError) Words() notice.Text { return notice.Quote(e.Name) + " " + e.Why }

// Exists is the error for a folder that may not be replaced without Folder.Replace.
func Exists(name string) error {
	return &KeptError{name, "exists; replace it with option overwrite or option update"}
}

// Annotated is the error for a folder with an attribute that Folder.Added returns.
func Annotated(name, entry, attribute string) error {
	return &KeptError{name, notice.Textf("is not replaced: its %s has the attribute %.40q, which Halorun would not write; remove that, or choose another name", entry, attribute)}
}

// Foreign is the error for a folder with an entry that Folder.Owns refuses.
func Foreign(name, entry string) error {
	return &KeptError{name, notice.Textf("is not replaced: it holds %q, which Halorun would not write; move that away, or choose another name", entry)}
}

// Shape says where the root file of an object lies, as far as its name tells. Only callers know formats.
type Shape int

// The shapes of objects.
const (
	AnyShape   Shape = iota
	OwnRoot          // the name is that of a file
	RootInside       // the name is that of a folder with a root file
)
