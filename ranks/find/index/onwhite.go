package index

import (
	"context"
	"crypto/sha256"
	"io"
	"maps"
	"os"
	"slices"

	"halorun/internal/files"
	"halorun/internal/recipe"
	"halorun/kernels/features"
)

// Indexes without header.Grounds have all images on white, where white shapes are blank.

// isBlank reports whether an image's miniature is all white.
//
// This file supports older indexes, whose header lacks Grounds. They put every transparent image on
// a white background, so white shapes vanished and their images are blank in the index.
func isBlank(d *features.Detail) bool { return slices.Min(d.Miniature[:]) >= 254 }

// Describe returns the features with which to search for an image. missed means that the index must
// be updated to find it.
func (x *Index) Describe(query *recipe.Reduced) (f *features.Features, missed bool) {
	if !x.allOnWhite {
		return query.Features(), false
	}
	if f = query.OnWhite().Features(); isBlank(&f.Detail) {
		f = query.Features()
		missed = !isBlank(&f.Detail)
	}
	return f, missed
}

// Duplicates returns the groups of images that are copies of each other. Images that may have
// vanished on white are copies only if their files are equal; missed then means that an updated
// index may have more copies.
func (x *Index) Duplicates(ctx context.Context) (groups [][]int, missed bool, err error) {
	if groups, err = x.Collection.Duplicates(ctx); err != nil || !x.allOnWhite {
		return groups, false, err
	}
	var checked [][]int
	for _, group := range groups {
		if d, err := x.Detail(group[0]); err != nil || !isBlank(&d) {
			checked = append(checked, group)
			continue
		}
		equal := make(map[string][]int)
		for _, n := range group {
			if sum, err := hashFile(x.Path(n)); err == nil {
				equal[sum] = append(equal[sum], n)
			}
		}
		checked, missed = slices.AppendSeq(checked, maps.Values(equal)), missed || len(equal) != 1
	}
	slices.SortFunc(checked, slices.Compare)
	return slices.DeleteFunc(checked, func(group []int) bool { return len(group) < 2 }), missed, nil
}

// LearnedFromBlanks reports whether so many images have vanished on white that the Model is useless
// for them. It reads a sample of the records.
func (x *Index) LearnedFromBlanks() bool {
	blank, all := 0, 0
	for n := 0; x.allOnWhite && n < x.Len(); n += 1 + x.Len()/256 {
		if d, err := x.Detail(n); err == nil && isBlank(&d) {
			blank++
		}
		all++
	}
	return 2*blank > all
}

func hashFile(path string) (string, error) {
	f, _, err := files.OpenRegular(path, os.O_RDONLY)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return string(sum.Sum(nil)), err
}
