package job

import (
	"cmp"
	"context"
	"path"
	"regexp"
	"slices"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/job/listing"
	"halorun/ranks"
)

// stackedInputs returns the files of an INPUT that option stack or the reader makes one image.
func stackedInputs(o Request) *inputList {
	o.Many = cmp.Or(o.Stacked, new(Many))
	search := listing.Search{Reader: o.Read.Reader, Format: o.Format, FollowLinks: o.FollowLinks, Exclude: o.Exclude}
	return &inputList{
		Request: &o, source: sourceOf(o.Store, cmp.Or(o.Many.List, o.Input)),
		catalog: &listing.Catalog{Store: o.Store, Admit: o.Admit, Search: search},
		skip:    o.Output, stdin: o.Stdin, streams: o.Many.List == "-",
	}
}

// openFiles opens an INPUT with option stack. Its root is a list of the files that a folder job
// would take.
func (s *inspector) openFiles(ctx context.Context, img *image) (err error) {
	if s.Input == "-" {
		return optionErrorf("stack", "INPUT must be a folder, a pattern or a list, such as @- for names on stdin")
	}
	in := stackedInputs(*s.Request)
	if err := in.awaitStdin(ctx); err != nil {
		return err
	}
	if img.group, err = s.findGroup(ctx, in); err != nil {
		return err
	}
	in.logOmitted()
	files := img.group.Files
	if files.Names, err = listing.Absolute(files.Names); err != nil {
		return err
	}
	s.notices.ofInput(in.stackNotices(files, map[string]bool{}))

	read := s.Read
	if read.GridFile() != nil {
		named, err := s.describePartners(ctx, img.job.Recipe, img.group)
		if err != nil {
			return err
		}
		read.With = named.Options()
	}
	names := slices.Clone(files.Names) // ListFiles replaces them by those of root files
	list, err := raster.ListFiles(ctx, files, func(ctx context.Context, name string) (storage.File, error) {
		return s.Store.OpenInput(ctx, name, raster.ShapeOf)
	}, read)
	var set *links.Set
	if err == nil {
		set, err = links.DescribeList(ctx, s.Store, list, s.Read.Reader, names)
	}
	if err != nil {
		return s.inputError(err)
	}
	img.job.Input, img.object = ranks.File{Name: s.Input, Path: set.Root, Store: s.Store, Links: set}, links.ListRoot(list)
	return s.checkNotReplaced(ctx, set, "INPUT "+s.Input)
}

// findGroup returns the files of the one image that INPUT names.
func (s *inspector) findGroup(ctx context.Context, in *inputList) (*listing.Group, error) {
	files, err := in.allFiles(ctx, refuseUnreadable)
	if err != nil {
		return nil, err
	}

	if s.Groups != nil {
		groups := s.Groups.Group(files)
		if groups == nil {
			return nil, in.errNoImages()
		} else if groups[0].Err != nil {
			return nil, s.inputError(groups[0].Err)
		}
		return groups[0], nil
	}
	if files == nil {
		return nil, in.errNoImages()
	}

	var names []string
	byPath := func(a, b listing.Found) int { return listing.CompareNaturally(a.Path, b.Path) }
	for i := range files {
		if files[i].Path, err = storage.Abs(files[i].Path); err != nil {
			return nil, err
		}
		names = append(names, files[i].Name)
	}
	if in.Many.List != "" && !slices.IsSortedFunc(files, byPath) {
		s.notices.ofInput(notice.Plain("the files of the list were sorted by name; with option stack=c, option bands chooses another order"))
	}
	if countsTwoAxes(names) {
		s.notices.ofInput(notice.Plain("the file names have two counters, as in z01_c2, but all files were stacked along " + s.Read.Along +
			"; name the axes in INPUT, as in 'z{z}_c{c}.tif'"))
	}
	slices.SortFunc(files, byPath)
	return listing.Stack(s.Read.Along, files), nil
}

// stackNotices names gaps between files, and the sidecars that are not read. folders is as in
// sidecars.
func (in *inputList) stackNotices(files raster.Files, folders map[string]bool) notice.List {
	var notices []string
	var gaps notice.List
	if in.Read.Grid == "" || in.Read.Project == "" { // the tiles of a mosaic lie at their own places
		gaps = notice.Quoted(listing.GapNotices(files)...)
	}
	if in.Read.Reader.GroupsFiles() {
		notices = append(notices, "the files were stacked by their names, whatever their headers say; without option stack or axes in INPUT, the reader sorts them")
	}
	beside := sidecars{in.Store, in.Read, folders, in.catalog.Saw}
	for _, name := range files.Names {
		notices = append(notices, beside.notices(name)...)
	}
	slices.Sort(notices)
	return append(gaps, notice.Plain(slices.Compact(notices)...)...)
}

// findGroups calls found for each group of the files of INPUT.
func (in *inputList) findGroups(ctx context.Context, found listing.Find, unreadable onUnreadable) error {
	files, err := in.allFiles(ctx, unreadable)
	if err != nil {
		return err
	}

	groups, folders := in.Groups.Group(files), map[string]bool{}
	if in.Read.Along == "" && in.Read.Reader.GroupsFiles() {
		if groups, err = in.catalog.SplitByReader(ctx, in.Groups, groups, &in.omitted); err != nil {
			return err
		}
	}
	for _, g := range groups {
		if g.Err == nil && in.Read.Along != "" {
			g.Files.Notices.Add(in.stackNotices(g.Files, folders)...)
		}
	}
	return in.visitGroups(groups, found)
}

// visitGroups makes all groups known to the catalog, and then calls found for each.
func (in *inputList) visitGroups(groups []*listing.Group, found listing.Find) error {
	for _, g := range groups {
		if g.Err == nil && in.Read.Along == "" && g.Images == nil { // it is an ordinary file
			continue
		}
		if err := in.catalog.AddGroup(g); err != nil {
			return err
		}
	}
	for _, g := range groups {
		if err := found(g.Path, g.Name); err != nil {
			return err
		}
	}
	return nil
}

// recordedInput returns INPUT for a record, from which a job can resume in any folder.
func (r *run) recordedInput() (string, error) {
	if r.Read.Along != "" || r.Stacked != nil {
		return stackedInputs(*r.Request).absolute()
	}
	return storage.Abs(r.Input)
}

// countsTwoAxes reports whether names such as z01_c2.tif have two or more counters, in all their combinations.
func countsTwoAxes(names []string) bool {
	counter, values := regexp.MustCompile(`[A-Za-z][0-9]+`), map[int]map[string]bool{}
	for _, name := range names {
		for i, value := range counter.FindAllString(path.Base(name), -1) {
			if values[i] == nil {
				values[i] = map[string]bool{}
			}
			values[i][value] = true
		}
	}
	axes, combinations := 0, 1
	for _, seen := range values {
		if len(seen) > 1 {
			axes, combinations = axes+1, min(combinations*len(seen), len(names)+1)
		}
	}
	return axes > 1 && combinations == len(names)
}
