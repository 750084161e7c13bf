package formats

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/codec/tiff"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// This file decides which pages of a TIFF are planes, and where they lie along z, channels and
// time. The description in the TIFF (OME-XML, or that of ImageJ or tifffile) names the axes, and
// Options.Axes may rename them. An OME-TIFF may have further planes in other files, its members; to
// join is to read those files, too.
//
// One process walks through all directories and stores the result as a tiffIndex. The other
// processes get the index in Options.Known, and skip the walk.

// tiffSource has the planes of a TIFF.
type tiffSource struct {
	tiffIndex
	file    raster.File
	pages   *tiff.Source
	members *tiffMembers // nil unless the planes are in several files
}

// tiffIndex is all that another process needs of a tiffSource. Arrangement.Index has it as compressed JSON.
type tiffIndex struct {
	Arrangement raster.Arrangement
	Pages       tiff.Index
	Files       *tiffFiles `json:",omitempty"`
	// Split, unless it is 0, is the number of planes that each page holds as its bands.
	Split int `json:",omitempty"`
	// Stop says how a time lapse ends early. In one file, Kept then has the pages that are read, from 0.
	Stop metadata.Stop    `json:",omitzero"`
	Kept metadata.Numbers `json:",omitempty"`
}

// tiffPlanes returns the stored planes of a TIFF. It implements Paging.Stack.
func tiffPlanes(f raster.File, o raster.Options) (source.Planes, error) {
	s := &tiffSource{file: f}
	if o.Known != nil && o.Known.Index != nil {
		return s, s.restore(o.Known.Index)
	}
	var err error
	if s.pages, err = tiff.List(f.Content); err != nil {
		if o.Planes == raster.MainPlanes {
			return raster.OnePlane{File: f, Options: o}, nil // parsing reports the damage, if it matters
		}
		return nil, err
	}
	s.Pages = s.pages.Index
	a := &s.Arrangement
	if s.joins(o) {
		err = s.join(o)
	} else {
		err = s.arrangePages(o)
	}
	if err == nil && o.Axes != "" {
		err = s.nameAxes(o)
	}
	a.Notices.Add(s.Stop.Notices()...)
	switch {
	case err != nil:
		return nil, err
	case a.Count == 1 && o.Planes == raster.MainPlanes && o.Project == "" && o.Series == 0 && s.members == nil && s.Kept == nil:
		return raster.OnePlane{File: f, Options: o}, nil
	case a.Count > 1:
		a.Index = s.encode()
	}
	return s, nil
}

func (s *tiffSource) Arranged() *raster.Arrangement { return &s.Arrangement }

// Stated is for source.StatedBy.
func (s *tiffSource) Stated() source.Stated {
	return source.Stated{NamesAxes: true, Incomplete: s.Stop.Dropped > 0}
}

// encode returns the tiffIndex as compressed JSON, which restore reads in another process.
func (s *tiffSource) encode() []byte {
	var b bytes.Buffer
	w, _ := flate.NewWriter(&b, flate.BestSpeed) // the level is valid
	_ = json.NewEncoder(w).Encode(s.tiffIndex)   // its numbers are finite, and a Buffer does not fail
	_ = w.Close()
	return b.Bytes()
}

func (s *tiffSource) restore(index []byte) (err error) {
	if err := json.NewDecoder(flate.NewReader(bytes.NewReader(index))).Decode(&s.tiffIndex); err != nil {
		return fmt.Errorf("read the index of the pages: %w", err)
	}
	s.Arrangement.Index = index
	if s.pages, err = tiff.Indexed(s.file.Content, s.Pages); err == nil && s.Files != nil {
		s.members = newTIFFMembers(s.file, s.pages, s.Files)
	}
	return err
}

// needsWhole reports whether the options refuse a stack that lacks planes in any way.
func needsWhole(o raster.Options) bool {
	return o.Whole || o.Planes == raster.MainPlanes && o.Project == ""
}

// projectsOwnZ reports whether Options.Project reduces the z axis that the file itself has.
func projectsOwnZ(o raster.Options) bool {
	return o.Project != "" && !strings.HasPrefix(o.Project, "t:") && o.Axes == ""
}

// follows reports whether the file's references to other files can be opened.
func follows(f raster.File) bool {
	_, ok := f.In.Object.(storage.Linker)
	return ok
}

// joins reports whether the planes of other files are read, too.
// If an image of this file continues in other files, they are read for a complete stack, for a
// chosen series and for a projection. A projection along z does without them if this file's pages
// form complete z stacks.
func (s *tiffSource) joins(o raster.Options) bool {
	c := s.pages.Contents()
	switch {
	case !follows(s.file):
		return false
	case c.CheckOneFile() == nil: // the images of other files are read only on request
		return o.Series > 0 && len(c.Files()) > 1
	case needsWhole(o) || o.Series > 0:
		return true
	case projectsOwnZ(o):
		_, _, err := s.pages.ZStacks()
		return err != nil
	}
	return o.Project != ""
}

// arrangePages sets the Arrangement from the pages of this file alone. It returns an error if
// planes that the options need are missing.
func (s *tiffSource) arrangePages(o raster.Options) (err error) {
	a, pages := &s.Arrangement, s.pages
	if needsWhole(o) || o.Series > 0 || o.Project != "" {
		pages, s.Kept, s.Stop = pages.UntilStop()
	}
	a.Count, a.Notices = pages.Pages(), pages.Notices()
	switch {
	case o.Planes == raster.MainPlanes && o.Project == "" && o.Series == 0:
		var others notice.List
		a.Count, others, err = pages.MainPages()
		a.Notices.Add(others...)
	case needsWhole(o), o.Series > 0, o.Project != "" && !projectsOwnZ(o): // these need all planes
		err = pages.CheckWhole()
	case !projectsOwnZ(o):
		if err := pages.CheckPlanes(); err != nil {
			return fmt.Errorf("%w; what is left can be read page by page", err)
		}
	}
	if err != nil {
		return raster.LackingPlanes(err)
	}
	a.Pages = make(metadata.Numbers, a.Count)
	for plane := range a.Pages {
		a.Pages[plane] = s.pageOf(plane) + 1
	}
	a.SetSeries(pages.Series(a.Count))
	if projectsOwnZ(o) {
		if err := s.arrangeForProjection(pages, o); err != nil {
			return option.Errorf("project", ": %v", err)
		}
	}
	if needsWhole(o) && follows(s.file) && len(s.pages.Contents().Files()) > 1 {
		a.Notices.Add(notice.Of("the OME-XML lists further images in other files").
			Use("series=N", "{} reads one of them, from 0"))
	}
	a.Alike = a.Series != nil && !slices.ContainsFunc(a.Series, func(series metadata.Series) bool { return !pages.Alike(series) })
	return nil
}

// pageOf returns the page of this file for a plane. Both count from 0.
func (s *tiffSource) pageOf(plane int) int {
	if s.Kept == nil {
		return plane
	}
	return s.Kept[plane]
}

// arrangeForProjection prepares a projection along z, which only needs to know the z stacks: the
// groups of pages that differ only in z. The series stay if they have as many z stacks as the
// description, or if the user has chosen a series. Otherwise each z stack becomes a series.
func (s *tiffSource) arrangeForProjection(pages *tiff.Source, o raster.Options) error {
	stacks, axes, err := pages.ZStacks()
	if err != nil {
		return err
	}
	a, columns := &s.Arrangement, 0
	for _, series := range a.Series {
		columns += len(series.Places) / series.Z.Size
	}
	if columns == len(stacks) || a.Series != nil && o.Series > 0 {
		return nil
	}
	all := make([]metadata.Series, len(stacks))
	for i, pages := range stacks {
		all[i] = metadata.Series{Planes: metadata.AlongZ(len(pages)), Of: pages}
		all[i].Guessed = !axes
	}
	a.SetSeries(all, nil)
	return nil
}

// nameAxes applies Options.Axes.
func (s *tiffSource) nameAxes(o raster.Options) error {
	a, c := &s.Arrangement, s.pages.Contents()
	named, err := c.NameAxes(o.Axes, a.Series, a.Count)
	switch {
	case err != nil:
		return option.Errorf("axes", " %s: %v", o.Axes, err)
	case named.Same:
		return nil
	case named.Split > 0 && len(o.Bands) > 0 && !slices.Equal(o.Bands, []int{1}):
		return option.Errorf("bands", ": with option axes=%s, the image has one band", o.Axes)
	}
	a.Alike = a.Alike && len(named.Series) == len(a.Series)
	a.Pages, a.Count, s.Split = nil, a.Count*max(1, named.Split), named.Split
	a.SetSeries(named.Series, nil)
	return nil
}

func (s *tiffSource) Open(plane int, request raster.Request) (source.Source, error) {
	opened, err := s.open(plane, request)
	if err == nil && s.Stop.Whole > 0 {
		h := opened.Describe()
		h.Corrections = append(h.Corrections, "stopped time lapses")
	}
	return opened, err
}

func (s *tiffSource) open(plane int, request raster.Request) (source.Source, error) {
	o := raster.Options{Request: request, File: s.file.Source()}
	if s.Split > 0 {
		plane, o.Bands, o.Needs = plane/s.Split, []int{plane%s.Split + 1}, nil
	}
	o.Bare = o.Bare && !o.NamesBands() && !o.NeedsNames // the description has the names
	if s.members != nil {
		return s.members.openPlane(plane, o)
	}
	m, err := s.pages.Parse(s.pageOf(plane), tiffOptions(o, o.File.Object), o.Bare, nil)
	if err != nil {
		return nil, err
	}
	h := tiffImageHeader(m, o, nil)
	if s.Split > 0 {
		h.DenyAlpha()
	}
	return o.File.Open(h, o.Request)
}
