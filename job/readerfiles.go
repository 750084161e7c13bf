package job

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/worker"
	"halorun/job/listing"
)

// readerGroups returns the images that the reader finds among the files of INPUT.
func (in *inputList) readerGroups(ctx context.Context, unreadable onUnreadable) ([]*listing.Group, error) {
	files, err := in.allFiles(ctx, unreadable)
	if err != nil {
		return nil, err
	}
	return in.catalog.GroupByReader(ctx, files, &in.omitted)
}

// findByReader calls found for each image that the reader finds.
func (in *inputList) findByReader(ctx context.Context, found listing.Find, unreadable onUnreadable) error {
	groups, err := in.readerGroups(ctx, unreadable)
	if err != nil {
		return err
	}
	return in.visitGroups(groups, found)
}

// ImagesAsSeries makes the images that the reader finds in INPUT the series of one image. It sets
// o.Read.Reader.Images, and returns their root file.
func ImagesAsSeries(ctx context.Context, o Request) (root string, _ error) {
	const mostNamed = 20
	in := stackedInputs(o)
	if err := in.awaitStdin(ctx); err != nil {
		return "", err
	}
	groups, err := in.readerGroups(ctx, refuseUnreadable)
	if err != nil {
		return "", err
	}
	if groups == nil {
		return "", in.errNoImages()
	}
	in.logOmitted()

	var images []worker.Image
	var names []string
	for n, g := range groups {
		images = append(images, g.Images.All...)
		names = append(names, fmt.Sprint(n, " is ", g.Name))
	}
	if len(images) > 1 && o.Read.Series == 0 {
		o.Log.Info(fmt.Sprintf("%s has %d series: %s", o.Input, len(images), strings.Join(names[:min(len(names), mostNamed)], ", ")))
	}
	o.Read.Reader.Images = worker.NewImages(images...)
	return o.Read.Reader.Images.Root(), nil
}

// refuseUnreadable is the onUnreadable for the files of one image.
func refuseUnreadable(path string, err error) error {
	return &raster.InputError{Name: path, Err: errors.New(unreadableReason(err))}
}
