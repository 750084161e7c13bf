package storage

import (
	"fmt"
	"iter"
	"path"
	"strings"
)

// Folder describes an object that consists of many files. Its draft is a folder.
type Folder struct {
	// Roots names the files of the draft that make readers take it for an image. It must have one.
	Roots []string
	// If Files is set, the draft has only this folder and one root. The root becomes the object NAME.EXT, and
	// the folder becomes NAME_FILES beside it. Otherwise the draft itself becomes the object.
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

// Place returns the name of the final folder of an object.
func (f *Folder) Place(name string) string {
	if f.Files == "" {
		return strings.TrimRight(name, "/")
	}
	return strings.TrimSuffix(name, path.Ext(name)) + "_" + f.Files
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
	return &KeptError{name, "is not replaced: it holds the input " + input + "; choose another name"}
}

// KeptError says why an object that consists of many files cannot have its name.
type KeptError struct{ Name, Why string }

func (e *KeptError) Error() string { return e.Name + " " + e.Why }

// Exists is the error for a folder that may not be replaced without Folder.Replace.
func Exists(name string) error {
	return &KeptError{name, "exists; replace it with option overwrite or option update"}
}

// Annotated is the error for a folder with an attribute that Folder.Added returns.
func Annotated(name, entry, attribute string) error {
	return &KeptError{name, fmt.Sprintf("is not replaced: its %s has the attribute %.40q, which Halorun would not write; remove that, or choose another name", entry, attribute)}
}

// Foreign is the error for a folder with an entry that Folder.Owns refuses.
func Foreign(name, entry string) error {
	return &KeptError{name, fmt.Sprintf("is not replaced: it holds %q, which Halorun would not write; move that away, or choose another name", entry)}
}

// Shape says where the root file of an object lies, as far as its name tells. Only callers know formats.
type Shape int

// The shapes of objects.
const (
	AnyShape   Shape = iota
	OwnRoot          // the name is that of a file
	RootInside       // the name is that of a folder with a root file
)
