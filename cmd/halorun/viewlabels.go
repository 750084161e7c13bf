package main

import (
	"context"
	"path"
	"path/filepath"
	"strings"

	"halorun/cmd/internal/server/tiles"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/cloud"
)

// ownLabels returns the names of the labels that an OME-Zarr lists.
func ownLabels(f storage.File, name string) (names []string) {
	d, err := raster.Describe(f, name)
	if err != nil || d.LabelFolders == nil { // opening the image reports the error
		return nil
	}
	for _, folder := range d.LabelFolders() {
		if folder = path.Clean("./" + folder); filepath.IsLocal(folder) {
			names = append(names, strings.TrimSuffix(name, "/")+"/"+folder)
		}
	}
	return names
}

// openLayer opens a file of labels over an image. The caller closes the layer, and then its file.
func openLayer(ctx context.Context, stores *cloud.Access, image *tiles.Image, name string, memory int64) (*tiles.Labels, func() error, error) {
	in, err := openImage(ctx, stores, &name)
	if err != nil {
		return nil, nil, err
	}
	c := image.Config
	c.File, c.Name, c.Memory = in.Image(ctx).Object, in.Name, memory
	c.Read = raster.Options{MaxPixels: c.Read.MaxPixels, Spare: c.Read.Spare, Strict: c.Read.Strict, Salvage: c.Read.Salvage}
	l, err := image.OpenLabels(ctx, c)
	if err != nil && image.Read.Axes != "" { // an array of labels names no axes either
		c.Read.Axes = strings.ReplaceAll(image.Read.Axes, "c", "")
		withAxes, again := image.OpenLabels(ctx, c)
		if option.Blamed(again) != "axes" { // otherwise the labels have other axes
			l, err = withAxes, again
		}
	}
	if err != nil {
		in.Close()
		return nil, nil, err
	}
	for _, notice := range l.Notices {
		c.Log.Warn(in.Name + ": " + notice)
	}
	return l, in.Close, nil
}
