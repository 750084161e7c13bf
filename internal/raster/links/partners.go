package links

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/worker"
)

// Partner has the files of another input of a job, as they were when the job began. They are a Set of their own, so
// INPUT can refer to no more files than without partners, wherever these lie.
type Partner struct {
	raster.With
	Files  *Set             `json:"files"`
	Root   storage.Identity `json:"root"`
	Format string           `json:"format"`
	Shared bool             `json:"shared,omitempty"` // by all images of a job that has many

	HasWorldFile bool   `json:"-"` // the reader opens it for that reason
	RootSum      string `json:"-"` // Files.Sum without the files that the reader names; "" if it names none
}

// Partners are in the order of raster.Options.With.
type Partners []*Partner

// sampleKey chooses the blocks of Partner.Root.
var sampleKey = []byte("halorun")

// DescribePartner describes the files of a partner, whose File may also name a Zarr's folder.
// follows reports whether its root file may refer to others. reader may be nil. Errors name the
// partner.
func DescribePartner(ctx context.Context, from anywhere.Store, with raster.With, reader *worker.Reader, follows func(root string) bool) (*Partner, error) {
	p := &Partner{With: with}
	err := p.describeFiles(ctx, from, follows)
	if err == nil && reader != nil && p.MayNeedReader {
		err = p.askReader(ctx, from, reader)
	}
	if err != nil {
		return nil, p.Blame(err)
	}
	return p, nil
}

// DescribeStacked describes a partner that is a result of raster.Files.AsPartner, and has the given
// Set.
func DescribeStacked(ctx context.Context, with raster.With, files *Set) (*Partner, error) {
	root, err := storage.Identify(storage.File{Context: ctx, Object: ListRoot(files.List)}, sampleKey)
	return &Partner{With: with, Files: files, Root: root, Format: "list"}, err
}

// askReader adds the files that the reader names, if it opens the partner: the .dbf of a shapefile,
// for example. GDAL also opens an image whose place it takes from a world file.
func (p *Partner) askReader(ctx context.Context, from anywhere.Store, reader *worker.Reader) error {
	world := ""
	if p.Format != "" && p.Form == "" {
		if world = p.worldFile(ctx, from); world == "" || !reader.Warps() {
			return nil
		}
	}
	behind, err := reader.PartnerFiles(ctx, p.Form, p.File)
	if err != nil || len(behind) == 0 {
		return err
	}
	if world != "" {
		if !slices.Contains(behind, world) { // a GeoTIFF's own place comes first
			return nil
		}
		p.Form, p.HasWorldFile = worker.FileMark, true
	}
	p.RootSum = p.Files.Sum
	p.Files, err = DescribeFiles(ctx, from, p.File, behind...)
	return err
}

// worldFile returns the path of the partner's world file. It is "" if there is none, or if GDAL
// would leave out pages.
func (p *Partner) worldFile(ctx context.Context, from anywhere.Store) string {
	stem := strings.TrimSuffix(p.File, path.Ext(p.File))
	var names []string
	for _, ext := range raster.WorldExtensions(p.File) {
		names = append(names, stem+ext, stem+strings.ToUpper(ext))
	}
	found := slices.IndexFunc(names, func(name string) bool {
		_, err := os.Stat(name)
		return err == nil
	})
	if found < 0 || p.Format == raster.GeoJSON {
		return ""
	}

	f, err := storage.Open(ctx, from, p.File)
	if err != nil {
		return "" // reading the partner reports it
	}
	defer f.Close()
	if pages, _ := raster.Pages(f, 0); pages > 1 {
		return ""
	}
	return names[found]
}

func (p *Partner) describeFiles(ctx context.Context, from anywhere.Store, follows func(root string) bool) error {
	root, err := from.Root(ctx, p.File, raster.ShapeOf)
	if err != nil {
		return err
	}
	f, err := openOne(ctx, from, root)
	if err != nil {
		return err
	}
	defer f.Close()
	s := &Set{Root: root, Partial: true}
	s.Dir, _ = platform.Abs(".") // only a name that needs it reports the error
	if follows(root) {
		_, err := s.readScope(ctx, from, f.Object)
		if err != nil && !p.MayNeedReader {
			return err
		} else if err != nil {
			s.scope = nil // so no format can follow its references
		}
	}
	if s.Single = s.scope == nil; s.Single {
		if _, err := s.readScope(ctx, from, f.Object); err != nil {
			return err
		}
	}
	linked := s.linked(ctx, storage.Lend(f.Object), from)
	defer linked.Close()
	if p.Format, err = p.Recognise(linked); err != nil && !p.MayBeRaw && !p.MayNeedReader {
		return err
	}
	if p.Root, err = storage.Identify(f, sampleKey); err != nil {
		return err
	}
	p.File = root
	p.Files, err = s.describeFiles(ctx, from)
	return err
}

// openOne opens a name unless it is that of a folder or a stream.
func openOne(ctx context.Context, from anywhere.Store, name string) (storage.File, error) {
	errFolder := errors.New("is a folder, not an image; to pair images by their names, add a pattern such as /{name}")
	if from.IsRemote(name) {
		if storage.IsPrefix(name) {
			return storage.File{}, errFolder
		}
	} else if st, err := os.Stat(name); err == nil && st.IsDir() {
		return storage.File{}, errFolder
	} else if err == nil && !st.Mode().IsRegular() {
		return storage.File{}, errors.New("is a pipe or a device, but ranks must be able to open it again; save it to a file")
	}
	return storage.Open(ctx, from, name)
}

// Options returns raster.Options.With.
func (all Partners) Options() (with []raster.With) {
	for _, p := range all {
		with = append(with, p.With)
	}
	return with
}

// Carried returns the partners that ranks read, or nil. Only the process that looks at INPUT first
// reads a mask or a cutline.
func (all Partners) Carried() (carried Partners) {
	for _, p := range all {
		if !p.IsMask() && p.Name != raster.CutlineName {
			carried = append(carried, p)
		}
	}
	return carried
}

// Sum returns a checksum of their names, their order and their files, or "" if there are none.
func (all Partners) Sum() string {
	if len(all) == 0 {
		return ""
	}
	h := sha256.New()
	for _, p := range all {
		fmt.Fprintf(h, "%q %q %s %x\n", p.Name, p.File, p.Files.Sum, p.Root.Sample)
		fmt.Fprint(h, p.Nodata)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// Check returns an error if the files of a partner have changed. Errors name the partner.
func (all Partners) Check(ctx context.Context, from storage.Store) error {
	for _, p := range all {
		err := p.Files.Check(ctx, from)
		if err == nil && p.Root.Tag == "" && p.Files.List == nil {
			err = p.checkSample(ctx, from)
		}
		if err != nil {
			return p.Blame(err)
		}
	}
	return nil
}

func (p *Partner) checkSample(ctx context.Context, from storage.Store) error {
	f, err := storage.Open(ctx, from, p.File)
	if err != nil {
		return err
	}
	defer f.Close()
	now, err := storage.Identify(f, sampleKey)
	if err == nil && !bytes.Equal(now.Sample, p.Root.Sample) {
		return ErrChanged
	}
	return err
}

// AreHere reports whether the store has the surveyed files of every partner, not copies.
func (all Partners) AreHere(ctx context.Context, from storage.Store) bool {
	return !slices.ContainsFunc(all, func(p *Partner) bool { return !p.Files.IsHere(ctx, from) })
}

// Holding returns the Set that may have a file with the given name, or nil.
func (all Partners) Holding(ctx context.Context, from storage.Store, name string) *Set {
	for _, p := range all {
		if (confined{pinned{p.Files, from}}).allow(ctx, name) == nil {
			return p.Files
		}
	}
	return nil
}

// Opener returns raster.Options.OpenPartner, which opens each partner with the given function.
func (all Partners) Opener(open func(context.Context, *Partner) (storage.File, error)) raster.Opener {
	if len(all) == 0 {
		return nil
	}
	return func(ctx context.Context, file string) (storage.File, error) {
		i := slices.IndexFunc(all, func(p *Partner) bool { return p.File == file })
		if i < 0 {
			return storage.File{}, errors.New("it is not a file of this job")
		}
		f, err := open(ctx, all[i])
		if errors.Is(err, fs.ErrNotExist) {
			return f, storage.ErrUnseen
		} else if err != nil {
			return storage.File{}, err
		}
		if err := all[i].checkVersion(f); err != nil {
			f.Close()
			return storage.File{}, err
		}
		return f, nil
	}
}

// From returns an Opener that opens the partners in this process's own store. If head is not nil,
// files that the store lacks are fetched from the head.
func (all Partners) From(own storage.Store, head *Head) raster.Opener {
	return all.Opener(func(ctx context.Context, p *Partner) (storage.File, error) { return p.Open(ctx, own, head) })
}

// Open opens the root file. If head is not nil, files that own lacks are fetched from the head.
func (p *Partner) Open(ctx context.Context, own storage.Store, head *Head) (storage.File, error) {
	if head == nil || p.Files.IsHere(ctx, own) {
		return p.Files.Open(ctx, own)
	}
	return p.Files.Fetch(ctx, own, *head)
}

// checkVersion keeps a rank that starts late from computing tiles from a newer root file.
func (p *Partner) checkVersion(f storage.File) error {
	now, err := f.Stat()
	if err == nil && !unchanged(now, storage.Info{Size: p.Root.Size, Version: p.Root.Version}) {
		return ErrChanged
	}
	return err
}
