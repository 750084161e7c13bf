package job

import (
	"context"
	"fmt"
	"io"
	"path"
	"strings"

	"halorun/internal/codec/zarr"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/formats"
	"halorun/internal/storage"
	"halorun/launcher/observe/messages"
	"halorun/ranks/sink"
)

// labelsPlace returns the parts of an OUTPUT that is IMAGE/labels/NAME. All are "" for another one.
func (o *Request) labelsPlace() (image, group, name string) {
	output, err := storage.Abs(o.Output)
	group, name = path.Split(strings.TrimRight(output, "/"))
	image, ok := strings.CutSuffix(group, "/"+zarr.LabelsFolder+"/")
	if err != nil || !ok {
		return "", "", ""
	}
	return image, group, name
}

// FindParent returns the OME-Zarr among whose labels OUTPUT lies, or nil, and the Format that follows from that.
func (o *Request) FindParent(ctx context.Context) (parent *metadata.Parent, format string) {
	image, _, name := o.labelsPlace()
	named, _ := raster.FormatFor(o.Format, name)
	if image == "" || (named != "" && !strings.HasPrefix(named, "ome-zarr")) {
		return nil, o.Format
	}
	root, err := o.Store.Root(ctx, image, raster.ShapeOf)
	if err != nil || root == image {
		return nil, o.Format // writing OUTPUT reports what is wrong with its store
	}

	f, err := o.Store.OpenInput(ctx, root, raster.ShapeOf)
	if err == nil {
		defer f.Close()
		parent, err = formats.ParentIn(f)
	}
	if err != nil {
		o.Log.Warn(messages.OneLine(o.Words(notice.Textf("OUTPUT %s is not listed among the labels of its image, which cannot be read: %v", o.Output, err))))
	}
	if parent == nil {
		return nil, o.Format
	}

	own := formats.FormatAmong(parent)
	if o.Format != "" && o.Format != own {
		o.Log.Warn(o.Words(notice.Textf("OUTPUT %s is not listed among the labels of its image, which has the format %s; leave out option format", o.Output, own)))
		return nil, o.Format
	}
	return parent, own
}

// makeLabelsFolder creates the folder of an OUTPUT among labels.
func (r *run) makeLabelsFolder() error {
	if r.Parent == nil {
		return nil
	}
	_, group, _ := r.labelsPlace()
	return r.Store.MakeFolder(group, false)
}

// listLabels adds the finished OUTPUT to the labels of its image, if it belongs there.
func (r *run) listLabels(ctx context.Context) error {
	if r.Parent == nil {
		return nil
	}
	ctx = context.WithoutCancel(ctx) // the work is done
	image, group, name := r.labelsPlace()
	list, others := zarr.LabelsFiles(r.Parent)
	own, err := readSmall(ctx, r.Store, group+name+"/"+list)
	if err == nil && !zarr.MarksLabels(own) {
		r.Log.Warn(fmt.Sprintf("OUTPUT %s is not listed among the labels of its image, because labels are integers; end the chain with cast", r.Output))
		return nil
	}
	for i := 0; err == nil && i < len(others); i++ {
		err = r.Store.Amend(ctx, group+others[i].Name, r.Fsync, func(old []byte) ([]byte, error) {
			if old != nil {
				return nil, nil
			}
			return others[i].Content, nil
		})
	}
	if err == nil {
		err = r.Store.Amend(ctx, group+list, r.Fsync, func(old []byte) ([]byte, error) { return zarr.Listed(r.Parent, old, name) })
	}
	if err != nil {
		return &sink.Error{Name: r.Output, Err: fmt.Errorf("it is complete, but cannot be listed in %s: %w", group+list, err)}
	}
	for _, folder := range []string{image + "/", group} {
		if text, _ := readSmall(ctx, r.Store, folder+zarr.ConsolidatedFile(r.Parent)); zarr.IsConsolidated(text) {
			r.Log.Warn(fmt.Sprintf("the consolidated metadata of %s does not describe the new labels, so some programs miss them; "+
				"renew it with zarr.consolidate_metadata in Python", folder))
			break
		}
	}
	return nil
}

// readSmall returns a file of metadata, or its beginning.
func readSmall(ctx context.Context, store storage.Store, name string) ([]byte, error) {
	const most = 32 << 20
	f, err := storage.Open(ctx, store, name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, 0, most))
}
