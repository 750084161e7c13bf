package formats

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"halorun/internal/codec/vrt"
	"halorun/internal/raster"
	"halorun/internal/raster/mosaic"
	"halorun/internal/storage"
)

// mostSpellings is how many names one inner VRT may have, such as a.vrt and ./a.vrt.
const mostSpellings = 256

// nestedVRT is an inner VRT whose files are in the Scope.
type nestedVRT struct {
	*vrt.Tree // nil if it is not a VRT after all
	names     []string
}

// vrtScope lists the sources, and those of the VRTs among them.
func vrtScope(src *io.SectionReader, o raster.Options) (*raster.Scope, error) {
	scope := &raster.Scope{Confined: map[string]bool{}}
	tree, err := addVRT(scope, o, src, "", 0, map[string]nestedVRT{})
	if err == nil && tree.Multiplies() {
		err = mosaic.ErrMultiplies
	}
	return scope, err
}

// listedVRTs implements Linking.Listed.
func listedVRTs(s *raster.Scope, o raster.Options) func(*io.SectionReader, string) error {
	listed := make(map[string]nestedVRT)
	return func(src *io.SectionReader, name string) error {
		_, err := addVRT(s, o, src, name, 1, listed)
		return err
	}
}

// addVRT adds the files of a VRT that the outermost one knows by the given name. listed has those that are done,
// by their cleaned names.
func addVRT(s *raster.Scope, o raster.Options, src *io.SectionReader, name string, depth int, listed map[string]nestedVRT) (*vrt.Tree, error) {
	const mostNames = 4 << 20
	if depth >= mosaic.MaxNesting {
		return nil, mosaic.ErrNesting
	}
	d, err := vrt.Parse(src, src.Size())
	if err != nil {
		return nil, err
	}
	outermost := o.File.Name()
	o.File.Context = storage.Following(storage.Following(o.File.Context, outermost), name)
	confined := storage.IsWithinOrigin(o.File.Context)
	var inner []*vrt.File
	whole := map[*vrt.File]string{}
	for _, l := range d.Layers {
		linked, err := mosaic.LinkName(o.File, l.File)
		if err == nil {
			s.Given = append(s.Given, linked)
			linked, err = storage.Resolve(name, linked)
		}
		if err == nil {
			_, err = storage.Resolve(outermost, linked)
		}
		if err != nil {
			return nil, mosaic.Blame(l.File, err)
		}
		first := len(s.Names)
		s.Names = append(s.Names, plainName(l.File, linked))
		if d.Reduction(l) > 0 && l.File.Secret == "" {
			s.Names = append(s.Names, linked+mosaic.LevelsEnding)
		}
		if slices.ContainsFunc(l.Picks, l.NeedsMask) && l.File.Secret == "" {
			s.Names = append(s.Names, linked+mosaic.MaskEnding)
		}
		for i := first; confined && i < len(s.Names); i++ {
			s.Confined[s.Names[i]] = true
		}
		if len(s.Names) > mostNames {
			return nil, fmt.Errorf("the VRT refers to more than %d files", mostNames)
		} else if raster.ByExtension(l.File.Name).Name == "vrt" && whole[l.File] == "" {
			inner, whole[l.File] = append(inner, l.File), linked
		}
	}
	const ahead = 64
	expected, tree := 0, &vrt.Tree{Dataset: d, Inner: map[*vrt.File]*vrt.Tree{}}
	for i, file := range inner {
		for ; expected < min(i+ahead, len(inner)); expected++ {
			o.File.Expect(storage.Expected{Name: whole[inner[expected]]}, nil)
		}
		linked := whole[file]
		done := listed[path.Clean(linked)]
		if done.Tree != nil {
			tree.Inner[file] = done.Tree
		}
		if slices.Contains(done.names, linked) {
			continue
		}
		if len(done.names) >= mostSpellings {
			return nil, mosaic.ErrMultiplies
		}
		f, err := o.File.Link(linked)
		if storage.IsAddress(linked) && err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, mosaic.Blame(file, err) // all processes must find the same scope
		} else if err != nil {
			continue // reading reports it, if the job needs the source
		}
		if known, unknown := raster.Identify(f, raster.Options{}); unknown == nil && known.Name == "vrt" {
			var own *vrt.Tree
			own, err = addVRT(s, o, known.Content, plainName(file, linked), depth+1, listed)
			tree.Inner[file] = cmp.Or(done.Tree, own)
		}
		f.Close()
		if err != nil {
			return nil, mosaic.Blame(file, err)
		}
		listed[path.Clean(linked)] = nestedVRT{tree.Inner[file], append(done.names, linked)}
	}
	return tree, nil
}

// plainName returns the name under which a source is linked, without secrets.
func plainName(f *vrt.File, linked string) string {
	if f.Secret != "" {
		return f.Name
	}
	return linked
}
