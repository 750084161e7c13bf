package formats

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"

	"halorun/internal/codec/tiff"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// An OME-TIFF may spread its planes over several files, called members. Its OME-XML lists them by
// name and UUID, and lies in INPUT or in a file to which INPUT refers. This file finds and checks
// the members; tiffMembers reads them.

// tiffFiles says where the planes of an OME-TIFF in several files are.
type tiffFiles struct {
	XML    string     // the name of the file that has the OME-XML; "" for INPUT
	Files  []tiffFile // as in metadata.Contents.Files
	Planes metadata.Joined
}

type tiffFile struct {
	Name  string // for storage.Linker; "" for INPUT
	Size  int64
	Pages tiff.Index
}

// omeSet is the OME-XML of an OME-TIFF in several files, with the names of these files.
type omeSet struct {
	*metadata.Contents
	xml   string             // the name of the file that has the OME-XML; "" for INPUT
	files []metadata.OMEFile // with names for storage.Linker; "" for INPUT
}

// contentsOfXML parses OME-XML without the directories of its file.
func contentsOfXML(text []byte) *metadata.Contents {
	return metadata.ReadContents(text, 0, func(int) int { return 1 })
}

// readOMESet follows the OME-XML of INPUT to the file that describes all planes.
func readOMESet(own *metadata.Contents, uuid string, o raster.Options) (set omeSet, err error) {
	set.Contents = own
	holder := uuid // of the file with the XML
	if file, ok := own.MetadataFile(); ok {
		if set.xml, err = memberName("", file); err != nil {
			return set, err
		}
		text, err := readOMEXML(set.xml, o)
		if err != nil {
			return set, err
		}
		set.Contents, holder = contentsOfXML(text), metadata.UUIDOf(text)
		if err := checkUUID(set.xml, holder, file.UUID); err != nil {
			return set, err
		}
	}
	set.files = set.Files()
	uses := make(map[string]int) // some programs give one UUID to all files
	for _, file := range set.files {
		uses[file.UUID]++
	}
	for i, file := range set.files {
		switch name := &set.files[i].Name; {
		case uuid != "" && file.UUID == uuid && uses[uuid] == 1: // also if INPUT was renamed
			*name = ""
		case file.Name == "" && file.UUID == holder:
			*name = set.xml
		default:
			if *name, err = memberName(set.xml, file); err != nil {
				return set, err
			}
		}
	}
	return set, nil
}

// memberName returns the name for storage.Linker of a file to which the OME-XML in another one refers.
func memberName(xml string, file metadata.OMEFile) (string, error) {
	switch {
	case file.Name == "":
		return "", fmt.Errorf("the OME-XML gives no name for its file %.60q", file.UUID)
	case !filepath.IsLocal(file.Name) || storage.IsAddress(file.Name):
		return "", fmt.Errorf("the OME-XML refers to %.200q, but only files in its own folder are read", storage.Public(file.Name))
	}
	return path.Join(path.Dir(xml), file.Name), nil
}

func checkUUID(name, has, listed string) error {
	if has != "" && listed != "" && has != listed {
		return fmt.Errorf("%s belongs to another OME-TIFF: it has the UUID %.60s instead of %.60s", name, has, listed)
	}
	return nil
}

// linkMember opens a file of an OME-TIFF. Its error is not fs.ErrNotExist, which would be taken to be about INPUT.
func linkMember(name string, o raster.Options) (storage.File, int64, error) {
	f, err := o.File.Link(name)
	if err != nil {
		return f, 0, memberError(name, err)
	}
	info, err := f.Stat()
	if err != nil {
		f.Close()
		return f, 0, memberError(name, err)
	}
	return f, info.Size, nil
}

// readOMEXML reads a companion file, or the description of a TIFF.
func readOMEXML(name string, o raster.Options) ([]byte, error) {
	f, size, err := linkMember(name, o)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := tiff.OMEXML(io.NewSectionReader(f, 0, size))
	if err = source.UnlessFailed(f, err); err != nil {
		return nil, memberError(name, err)
	}
	return text, nil
}

// ownOMESet returns the set of files to which a TIFF belongs. The set is empty unless the OME-XML
// refers to other files.
func ownOMESet(src *io.SectionReader, o raster.Options) (omeSet, error) {
	text := tiff.ForeignDescription(src)
	if text == nil {
		return omeSet{}, nil
	}
	own := contentsOfXML(text)
	if own.CheckOneFile() == nil && len(own.Files()) < 2 {
		return omeSet{}, nil
	}
	return readOMESet(own, metadata.UUIDOf(text), o)
}

// tiffScope returns nil for a TIFF that is one file. Reading reports a wrong reference, if the job needs it.
func tiffScope(src *io.SectionReader, o raster.Options) (*raster.Scope, error) {
	set, err := ownOMESet(src, o)
	var names []string
	if set.xml != "" {
		names = append(names, set.xml)
	}
	for _, file := range set.files {
		if err == nil && file.Name != "" {
			names = append(names, file.Name)
		}
	}
	if names == nil {
		return nil, nil
	}
	return &raster.Scope{Names: names}, nil
}

// tiffJoins implements Linking.Joins.
func tiffJoins(f raster.File, o raster.Options) bool {
	if tiff.ForeignDescription(f.Content) == nil {
		return false
	}
	pages, err := tiff.List(f.Content)
	return err == nil && (&tiffSource{file: f, pages: pages}).joins(o)
}

// join arranges the planes of all files.
func (s *tiffSource) join(o raster.Options) error {
	o.File = s.file.Source()
	set, err := readOMESet(s.pages.Contents(), s.pages.UUID(), o)
	if err != nil {
		return raster.LackingPlanes(err)
	}
	s.Files = &tiffFiles{XML: set.xml, Files: make([]tiffFile, len(set.files))}
	s.members = newTIFFMembers(s.file, s.pages, s.Files)
	s.members.contents = func() (*metadata.Contents, error) { return set.Contents, nil }
	defer s.members.use()()
	missing, err := s.listFiles(set, o)
	if err != nil {
		return raster.LackingPlanes(cmp.Or(missing, err))
	}
	planes, err := set.Join(s.members, o.Planes != raster.MainPlanes || o.Series > 0)
	if err != nil || missing != nil && planes.Stop.Whole == 0 {
		return raster.LackingPlanes(cmp.Or(missing, err))
	}
	for plane, file := range planes.File {
		if _, ok := s.Files.Files[file].Pages.Page(planes.Directory[plane]); !ok {
			name := cmp.Or(set.files[file].Name, "this file")
			return raster.LackingPlanes(fmt.Errorf("the OME-XML lists a reduced copy in %s as a plane", name))
		}
	}
	a := &s.Arrangement
	s.Files.Planes, a.Count = planes, len(planes.File)
	s.Stop = planes.Stop
	if missing != nil {
		a.Notices.Addf("%v", missing)
	}
	a.SetSeries(set.JoinedSeries(planes))
	return s.members.failure()
}

// listFiles walks each file, and checks that it is the one that the OME-XML means. A file that
// is missing gets no pages, since a time lapse may have been stopped before it. missing names the first.
func (s *tiffSource) listFiles(set omeSet, o raster.Options) (missing, err error) {
	const ahead = 32
	expected := 0
	for i, file := range set.files {
		for ; expected < min(i+ahead, len(set.files)); expected++ {
			if name := set.files[expected].Name; name != "" {
				o.File.Expect(storage.Expected{Name: name}, nil)
			}
		}
		if file.Name == "" {
			s.Files.Files[i] = tiffFile{Size: s.file.Content.Size(), Pages: s.Pages}
			continue
		}
		f, size, err := linkMember(file.Name, o)
		if errors.Is(err, errNoMember) {
			s.Files.Files[i].Name, missing = file.Name, cmp.Or(missing, err)
			continue
		}
		if err != nil {
			return missing, err
		}
		pages, err := tiff.List(io.NewSectionReader(f, 0, size))
		uuid := ""
		if err == nil {
			s.Files.Files[i], uuid = tiffFile{file.Name, size, pages.Index}, pages.UUID()
		}
		err = source.UnlessFailed(f, err)
		f.Close()
		if err != nil {
			return missing, memberError(file.Name, err)
		}
		if err := checkUUID(file.Name, uuid, file.UUID); err != nil {
			return missing, err
		}
	}
	return missing, nil
}
