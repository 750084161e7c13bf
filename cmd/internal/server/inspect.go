package server

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/kernels"
	"halorun/ranks"
)

// estimate is what the header of an input tells about the work on it.
type estimate struct {
	from   string // format of the input
	format string // of the result
	etag   string // with quotes
	meant  uint32 // a checksum of the notices' causes that the ETag does not cover

	// work is the estimate of recipe.Image.Work, and memory is the bytes that one rank needs. Both
	// are too low for operations such as trim, whose result only a rank can foresee.
	work, memory int64
	// samples is the bytes of the result without compression. least is the smallest size in bytes
	// that the result's file can have.
	samples, least int64
	pixels         int64 // that are read

	image         *recipe.Image
	input, result size // result is that before trim
}

// size is that of an image in pixels.
type size struct {
	Width  int `json:"width"`
	Height int `json:"height"`
}

// inspect reads the header of the file at path. name is for messages, and sum is the SHA-256 of the
// whole file. The error is a problem if the client is to blame.
func (o *order) inspect(ctx context.Context, path, name string, sum []byte) (estimate, error) {
	return o.inspectOps(ctx, path, name, sum, light)
}

// inspectAll estimates the work on the file at path from its header. Unlike inspect, it also
// refuses an input or a result whose planes together exceed the limit of pixels.
func (o *order) inspectAll(ctx context.Context, path, name string, sum []byte) (estimate, error) {
	e, err := o.forName(name).inspect(ctx, path, name, sum)
	if err == nil && max(e.pixels, e.image.ResultPixels()) > o.Read.MaxPixels {
		err = tooManyPixels(name, o.Read.MaxPixels)
	}
	return e, err
}

// maxForms limits the forms in a stack, that is the different sizes and types of its pages. A small
// file could have millions, and each takes kilobytes to describe.
const maxForms = 4096

// inspectOps estimates the work on the file at path from its header. ops gets the order's chain,
// and returns the operations to estimate.
func (o *order) inspectOps(ctx context.Context, path, name string, sum []byte, ops func(kernels.Chain) []string) (e estimate, err error) {
	f, err := local.Open(ctx, path)
	if err != nil {
		return e, err
	}
	defer f.Close()
	if e.from, e.format, err = o.formats(f); err != nil {
		return e, err
	}
	chain, err := o.chain()
	if err != nil {
		return e, err
	}
	job := ranks.Job{
		Input: ranks.File{Name: name}, Output: ranks.File{Name: "a " + e.format}, Recipe: o.recipe(),
		Memory: math.MaxInt64, // only a rank knows how much it has
	}
	job.Ops, job.Format, job.Read = ops(chain), e.format, job.Read.Unmeasured()
	job.Read.MaxForms = maxForms
	p, _, err := job.Inspect(ctx, f)
	if err != nil {
		return e, o.refusal(err, path, name)
	}
	e.input, e.result = size{p.Input.Width, p.Input.Height}, size{p.Output.Width, p.Output.Height}
	e.pixels = p.Pixels() * int64(max(1, p.Input.Projected))
	e.work, e.memory, e.image = p.Work(), compute.MemoryOfAll(p), p
	e.samples = p.ResultBytes()
	if len(job.Ops) == len(chain) {
		e.least = leastBytes(p)
	}
	e.meant = meantSum(chain.Meaning(o.Meant), p)
	same := *o
	if len(p.Forms()) == 1 { // otherwise a default may have several values
		same.Ops = chain.StringsFor(p.Input.Type, p.Input.Nodata)
	}
	revisions := recipe.RevisionsOf(e.from, o.Read, chain, e.format)
	for _, form := range p.Forms() {
		revisions = revisions.With(form.Corrections())
	}
	e.etag, err = same.etag(sum, e.format, revisions)
	return e, err
}

// formats returns the format of an input and that of its result. The error is a problem.
func (o *order) formats(f storage.File) (from, to string, err error) {
	from = raster.FormatIn(f, o.Read)
	to = cmp.Or(o.Format, o.DefaultFormat(from, o.MakesMask()))
	if (o.AllPages || o.Read.LastPage > 0) && !raster.Named(to).HoldsPages() {
		return from, to, problemf(http.StatusBadRequest, "parameter page=%s needs a result that holds many pages; use parameter format=tif, or choose one with parameter page=N", o.recipe().Read.PagesText())
	}
	return from, to, mistake(o.CheckFor(to))
}

// refusal returns the problem for an error in describing the file at path.
func (o *order) refusal(err error, path, name string) error {
	if errors.As(err, new(*source.SizeError)) || option.Blamed(err) == "max-pixels" {
		return tooManyPixels(name, o.Read.MaxPixels)
	}
	if errors.Is(err, raster.ErrForms) {
		return exceeded(http.StatusRequestEntityTooLarge, "pages", 0, "%s: the pages have more than %d different sizes or types; choose some with parameter page=N-M", name, maxForms)
	}
	if errors.As(err, new(*raster.InputError)) || errors.Is(err, raster.ErrStack) {
		reason := notice.TextOf(err).Without(name + ": ")
		return problemf(http.StatusUnprocessableEntity, "%s: %s", name, strings.ReplaceAll(forClient(reason), path, "the image"))
	}
	return mistake(err)
}

// leastBytes returns the size that the file of a result has at least.
func leastBytes(p *recipe.Image) int64 {
	plane := p.Output
	plane.Stack, plane.Stacked, plane.Axes = nil, false, ""
	size, known := plane.Size()
	if known && p.Stack != nil {
		return p.ResultBytes()
	}
	return size
}

func tooManyPixels(name string, limit int64) error {
	return exceeded(http.StatusRequestEntityTooLarge, "pixels", 0, "%s: the image or its result has more than %d pixels", name, limit)
}

// image returns the order for the ranks.
func (o *order) image(e estimate) Image {
	p := Image{Recipe: o.recipe(), pixels: e.pixels}
	p.Format = e.format
	if s := e.image.Stack; s != nil {
		p.pages = s.Input.Count
	}
	return p
}

func (o *order) chain() (kernels.Chain, error) {
	if len(o.Ops) == 0 {
		return nil, nil
	}
	chain, err := kernels.ParseWithoutFiles(o.Ops) // a stored order may have been edited
	return chain, mistake(err)
}

// light returns the operations that can be inspected without decoding an image. The others need
// little work and never enlarge the result.
func light(chain kernels.Chain) []string {
	return slices.DeleteFunc(slices.Clone(chain), func(c kernels.Call) bool { return c.Def.Content || c.Def.Decodes }).Open()
}

// etag hashes all that the bytes of the result depend on: the input's checksum, the order, and the
// revisions of the code. Settings that do not change the bytes are left out.
func (o *order) etag(sum []byte, format string, revisions recipe.Revisions) (string, error) {
	same := *o
	same.Format, same.Read.MaxPixels = format, 0 // a limit does not change the bytes
	same.Meant, same.Subsampling = nil, same.Settings()["subsampling"]
	if chain, _ := o.chain(); slices.ContainsFunc(chain, func(c kernels.Call) bool { return c.Def.Decodes }) {
		revisions = maps.Collect(maps.All(revisions))
		revisions["colours of overlays"] = 1 // light leaves them out, so their corrections are unknown
	}
	b, err := json.Marshal(struct {
		Input      []byte
		Order      order
		Revisions  recipe.Revisions
		Compressor int
	}{sum, same, revisions, raster.CompressorRevision})
	digest := sha256.Sum256(b)
	return `"` + hex.EncodeToString(digest[:]) + `"`, err
}
