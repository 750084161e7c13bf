package job

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"halorun/internal/files"
	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/storage"
	"halorun/job/listing"
)

// inputList reads the names of the images of INPUT: a folder, a pattern, a prefix, a list or one file.
type inputList struct {
	*Request
	source  inputSource
	catalog *listing.Catalog
	skip    string // the folder for the outputs, which may lie in INPUT
	tiles   bool   // the tiles of Deep Zooms count as images
	stdin   io.Reader
	streams bool // the list is still being read while ranks work

	omitted   listing.Omitted // the files that were left out
	addresses int             // among the images, if the whole list was read at once
}

// onUnreadable is called for each subfolder that cannot be read. The search goes on if it returns nil.
type onUnreadable = func(path string, err error) error

func newInputList(o *Request, c *conversion) *inputList {
	search := listing.Search{Reader: o.Read.Reader, Format: o.Format, FollowLinks: o.FollowLinks, Exclude: o.Exclude}
	return &inputList{
		Request: o, source: sourceOf(o.Store, cmp.Or(o.Many.List, o.Input)),
		catalog: &listing.Catalog{Store: o.Store, Admit: o.Admit, Only: o.Many.File, Search: search, Stacking: o.Read},
		skip:    cmp.Or(o.diverted, c.into), tiles: !c.writesPyramids(), stdin: o.Stdin, streams: o.Many.List == "-",
	}
}

// absolute returns INPUT with an absolute path.
func (in *inputList) absolute() (string, error) {
	switch in.Many.List {
	case "-":
		return in.Input, nil
	case "":
		return storage.AbsFolder(in.Input)
	}
	list, err := storage.AbsFolder(in.Many.List)
	return "@" + list, err
}

// awaitStdin waits for the end of a list on stdin, which then does not stream.
func (in *inputList) awaitStdin(ctx context.Context) error {
	if !in.streams {
		return nil
	}
	list, read := new(bytes.Buffer), make(chan error, 1)
	go func() {
		_, err := io.Copy(list, in.Stdin)
		read <- err
	}()
	select {
	case err := <-read:
		in.stdin, in.streams = list, false
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// longList is the number of images from which their list takes more memory than the program.
const longList = 100_000

// all returns the images that find passes on, in the order that {n} counts.
func (in *inputList) all(find func(listing.Find) error) (all []listing.Found, _ error) {
	err := find(func(path, name string) error {
		if strings.HasSuffix(path, name) {
			name = path[len(path)-len(name):] // they share their memory
		}
		if all = append(all, listing.Found{Path: path, Name: name}); len(all) == longList {
			machine.CollectOften()
		}
		return nil
	})
	if in.Many.List == "" {
		in.source.sort(in, all)
	}
	return all, err
}

// allFiles is all for the files of INPUT, which it does not group.
func (in *inputList) allFiles(ctx context.Context, unreadable onUnreadable) ([]listing.Found, error) {
	return in.all(func(found listing.Find) error { return in.findFiles(ctx, found, unreadable) })
}

// allowsEarlyStart reports whether work can begin while INPUT is searched.
func (in *inputList) allowsEarlyStart() bool {
	return !in.Many.File && in.Many.List == "" && in.source.allowsEarlyStart(in)
}

// find calls found for each image of INPUT.
func (in *inputList) find(ctx context.Context, found listing.Find, unreadable onUnreadable) error {
	if in.Groups != nil {
		return in.findGroups(ctx, found, unreadable)
	}
	if in.Read.Reader.GroupsFiles() && !in.Many.File {
		return in.findByReader(ctx, found, unreadable)
	}
	return in.findFiles(ctx, found, unreadable)
}

// searched returns INPUT, as a plain pattern if it has named parts.
func (in *inputList) searched() string {
	if in.Groups != nil {
		return in.Groups.Glob()
	}
	return in.Input
}

// findFiles calls found for each file of INPUT.
func (in *inputList) findFiles(ctx context.Context, found listing.Find, unreadable onUnreadable) error {
	m := in.Many
	switch {
	case m.File:
		return found(in.Input, filepath.Base(in.Input))
	case m.List == "":
		return in.source.search(ctx, in, found, unreadable)
	case m.List == "-":
		return asInputError(in.catalog.Read(in.stdin, m.End, m.Dir, found))
	}
	list, err := in.source.openList(ctx, in)
	if err != nil {
		return asInputError(err)
	}
	defer list.Close()

	// A first pass shows which URLs differ only in their query, so that their names do not depend
	// on their order. The second one reports errors.
	text, err := io.ReadAll(io.LimitReader(list, maxList))
	if bytes.Contains(text, []byte("?")) {
		_ = in.catalog.Read(bytes.NewReader(text), m.End, m.Dir, func(_, _ string) error { return nil })
	}
	if err == nil {
		err = in.catalog.Read(io.MultiReader(bytes.NewReader(text), list), m.End, m.Dir, found)
	}
	if err != nil && !isA[*listing.Clash](err) {
		return &raster.InputError{Name: m.List, Err: err}
	}
	return err
}

// asInputError names the file if err is about one.
func asInputError(err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return &raster.InputError{Name: path.Path, Err: err}
	}
	return err
}

// logOmitted says which files of the folder INPUT are left out.
func (in *inputList) logOmitted() {
	for _, line := range in.omitted.Lines() {
		in.Log.Info(line)
	}
}

// errNoImages returns the error for an INPUT without images.
func (in *inputList) errNoImages() error {
	err := errors.New("no images found (by names such as .png, .jpg, .tif or .ppm, or by content)")
	switch {
	case in.omitted.HasArrays:
		pattern := readable.Quote(strings.TrimRight(in.Input, "/") + "/**/*.npy")
		err = fmt.Errorf(".npy files count as images only if a pattern names them; use %s as INPUT", pattern)
	case len(in.omitted.Lines()) > 0:
		err = fmt.Errorf("no images found; %s", strings.Join(in.omitted.Lines(), "; "))
	case in.Exclude.Any():
		err = notice.Errorf("no images found; check option exclude")
	case in.Many.List != "":
		err = errors.New("the list is empty")
	case listing.IsGlob(in.searched()), in.Read.Reader != nil:
		err = errors.New("no files match")
	}
	name := strings.TrimPrefix(in.Input, "@")
	if name == "-" {
		name = "stdin"
	}
	return &raster.InputError{Name: name, Err: err}
}

func unreadableReason(err error) string {
	return fmt.Sprintf("cannot read the folder: %v", files.WithoutPath(err))
}
