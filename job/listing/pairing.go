package listing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
	"halorun/internal/worker"
	"halorun/ranks/folder"
)

// Pairing finds the partners of images. Their names have the fields of Pattern, with two differences: {ext} is always
// the input's extension, and only {dir} leads to a subfolder. If a name has the same stars as INPUT, each stands for
// what it matches there. A nil Pairing finds none.
//
// The files of a Group are paired one by one, so its partner may be a stack, too.
type Pairing struct {
	store    anywhere.Store
	outputs  *Pattern       // decides where a stem ends
	read     raster.Options // of the job
	patterns []partnerPattern
	input    matcher           // nil unless INPUT is a pattern
	groups   map[string]*Group // by name
	found    sync.Map          // by partner: a function that returns the result of survey
}

type partnerPattern struct {
	given       raster.With
	file, shown *Pattern
}

// Partner names a partner of an image.
type Partner struct {
	raster.With
	Files raster.Files // if it has Along
}

// NewPairing parses the patterns in the Files of o.With. input is empty unless INPUT is a folder or a pattern.
func NewPairing(store anywhere.Store, input string, o raster.Options, outputs *Pattern) (*Pairing, error) {
	p := &Pairing{store: store, outputs: outputs, read: o, groups: make(map[string]*Group)}
	if first := strings.IndexAny(input, "*?"); outputs.groups != nil {
		p.input = outputs.groups.parts
	} else if first >= 0 {
		p.input = newMatcher(input[strings.LastIndex(input[:first], "/")+1:], special)
	}

	for _, with := range o.With {
		shown, err := parseFields(with.Shown, outputs.groups.allNames())
		if err != nil {
			return nil, err
		}
		file, err := parseFields(with.File, outputs.groups.allNames())
		if err != nil {
			return nil, err
		}

		shown.shareWildcards(with.Shown, input, p.input)
		file.shareWildcards(with.Shown, input, p.input)
		with.MayBeRaw, with.MayNeedReader = o.Geometry != nil, o.Reader != nil
		p.patterns = append(p.patterns, partnerPattern{with, file, shown})
	}
	return p, nil
}

// AnyField makes Uses ask for all fields.
const AnyField = "{}"

// Uses reports whether the name of a partner has a field.
func (p *Pairing) Uses(field string) bool {
	return p != nil && slices.ContainsFunc(p.patterns, func(t partnerPattern) bool { return t.uses(field) })
}

func (t partnerPattern) uses(field string) bool {
	return slices.ContainsFunc(t.file.parts, func(f part) bool { return f.field == field || field == AnyField && f.field != "" })
}

// Names returns the partners of an image without opening them. in is the image's name relative to
// the input folder, and n its position in the list. page is 0 unless each page is an image.
func (p *Pairing) Names(in string, n, page int) (all []Partner, err error) {
	g := p.groups[in]
	if g == nil {
		return p.namesOfFile(in, n, page)
	} else if g.Err != nil {
		return nil, g.Err
	}

	each := make([][]Partner, len(g.Members))
	for i, name := range g.Members {
		if each[i], err = p.namesOfFile(name, n, page); err != nil {
			return nil, err
		}
	}
	for i, t := range p.patterns {
		whole := t.given
		if p.outputs.groups != nil {
			whole = t.filled(p.outputs.fieldsOf(in, n, page))
		}
		all = append(all, stacked(g, each, i, whole))
	}
	return all, nil
}

// namesOfFile is Names for one file.
func (p *Pairing) namesOfFile(in string, n, page int) (all []Partner, _ error) {
	values := p.outputs.fieldsOf(in, n, cmp.Or(page, p.read.Page, 1))
	if values.texts == nil && p.Uses(starField) {
		if values.texts = p.input.matchEnd(in); values.texts == nil {
			return nil, fmt.Errorf("cannot tell what each * of a partner stands for in %s", in)
		}
	}
	for _, t := range p.patterns {
		with := t.filled(values)
		// The keys of a store can have any name, and must not choose among the files of this machine.
		if t.uses(AnyField) && slices.Contains(strings.Split(with.File, "/"), "..") {
			return nil, with.Blame(errors.New("the name of the image leads out of the partner's folder; rename the image"))
		}
		all = append(all, Partner{With: with})
	}
	return all, nil
}

func (t partnerPattern) filled(values fields) raster.With {
	with := t.given
	with.File, with.Shown = t.fill(t.file, values), t.fill(t.shown, values)
	return with
}

// fill returns the name that one of the two patterns gives.
func (t partnerPattern) fill(p *Pattern, values fields) string {
	var b strings.Builder
	afterEmptyDir := false
	for _, f := range p.parts {
		text := values.of(f)
		if afterEmptyDir {
			text = strings.TrimPrefix(text, "/")
		}
		if storage.IsWeb(t.given.File) && f.field != "" {
			text = strings.ReplaceAll(url.PathEscape(text), "%2F", "/")
		}
		afterEmptyDir = f.field == "dir" && text == "" && (b.Len() == 0 || strings.HasSuffix(b.String(), "/"))
		b.WriteString(text)
	}
	return b.String()
}

// Of describes the partners that Names returns. Images that have the same partner get the same
// version of it.
func (p *Pairing) Of(ctx context.Context, in string, n, page int) (all links.Partners, _ error) {
	if p == nil {
		return nil, nil
	}
	named, err := p.Names(in, n, page)
	if err != nil {
		return nil, err
	}
	for i, with := range named {
		t := p.patterns[i]
		partner, err := p.describe(ctx, with, t)
		if err != nil && strings.Contains(in, "/") && t.file.named && !t.file.dir {
			return nil, fmt.Errorf("%w; {dir} stands for the subfolder of an image", err)
		} else if err != nil {
			return nil, err
		}
		all = append(all, partner)
	}
	return all, nil
}

// CheckShared returns an error unless the partners that all images have can be read.
func (p *Pairing) CheckShared(ctx context.Context) error {
	if p == nil {
		return nil
	}
	for _, t := range p.patterns {
		if t.uses(AnyField) {
			continue
		}
		with := Partner{With: t.filled(fields{})}
		if _, err := p.describe(ctx, with, t); err != nil {
			return &raster.InputError{Err: err}
		}
	}
	return nil
}

// describe calls survey once for each partner.
func (p *Pairing) describe(ctx context.Context, with Partner, t partnerPattern) (*links.Partner, error) {
	// One pattern, such as clouds/{t}.tif, stands for other files in a group with other dates.
	key := [2]any{with.With, strings.Join(with.Files.Names, "\x00")}
	once, _ := p.found.LoadOrStore(key, sync.OnceValues(func() (*links.Partner, error) {
		if with.Along != "" {
			return p.DescribeStacked(ctx, with)
		}
		return p.survey(ctx, with.With, t)
	}))
	return once.(func() (*links.Partner, error))()
}

func (p *Pairing) survey(ctx context.Context, with raster.With, t partnerPattern) (*links.Partner, error) {
	shared := !t.uses(AnyField)
	_, ext := raster.SplitName(with.File, true)
	// A partner may refer to other files only if its extension allows that, or if the user has named this very file.
	partner, err := p.DescribeOne(ctx, with, func(root string) bool {
		return shared || raster.Named("ome-tiff").Fits(strings.TrimPrefix(ext, ".")) || allowsReferences(ctx, p.store, with.File, root)
	})
	if err != nil {
		return nil, err
	}
	partner.Shared = shared
	if partner.Files, err = partner.Files.Extend(ctx, p.store, math.MaxInt); err != nil {
		return nil, with.Blame(err)
	}
	return partner, nil
}

// DescribeOne is links.DescribePartner, but also takes a folder in which the reader finds one image.
func (p *Pairing) DescribeOne(ctx context.Context, with raster.With, follows func(root string) bool) (*links.Partner, error) {
	if p.read.Reader.GroupsFiles() {
		if st, err := os.Stat(local.Root(with.File)); err == nil && st.IsDir() {
			if with.Images, err = p.imageIn(ctx, with.File); err != nil {
				return nil, with.Blame(err)
			}
			// The Form keeps Halorun from reading the first file by itself.
			with.File, with.Form = with.Images.Root(), worker.FileMark
		}
	}
	return links.DescribePartner(ctx, p.store, with, p.read.Reader.With(with.Images), follows)
}

// imageIn returns the only image that the reader finds in a folder.
func (p *Pairing) imageIn(ctx context.Context, dir string) (*worker.Images, error) {
	c := Catalog{Store: p.store, Reader: p.read.Reader, FollowLinks: true}
	var files []Found
	left, err := c.Walk(ctx, dir, "", func(path, name string) error {
		files = append(files, Found{path, name})
		return nil
	}, func(_ string, err error) error { return err })
	if err != nil {
		return nil, err
	}

	groups, err := c.GroupByReader(ctx, files, &left)
	if err != nil {
		return nil, err
	}
	if len(groups) != 1 {
		return nil, fmt.Errorf("the reader finds %d images in the folder; name a folder with one, or pair images by a pattern such as /{dir}", len(groups))
	}
	return groups[0].Images, nil
}

// prefetching wraps a search, so that it describes the partners of the next images meanwhile. An
// error of a store that would fail all images ends the search.
func (p *Pairing) prefetching(ctx context.Context, each func(Find) error) func(Find) error {
	if !p.Uses(AnyField) || p.Uses("n") || p.Uses("page") { // only the Lister knows these two
		return each
	}
	return func(found Find) error {
		o := newSequence(ctx)
		return o.wait(each(func(path, name string) error {
			var err error
			return o.after(func(context.Context) { _, err = p.Of(ctx, name, 1, 1) }, func() error {
				if p.isOutage(err) {
					return &raster.InputError{Err: err}
				}
				return found(path, name)
			})
		}))
	}
}

// isOutage reports whether an error of Of says that a store cannot be reached.
func (p *Pairing) isOutage(err error) bool {
	return slices.ContainsFunc(p.patterns, func(t partnerPattern) bool {
		start := t.file.parts[0].text
		return storage.IsAddress(start) && folder.OutageWeight(start, err, false) >= folder.FullOutage
	})
}

// MayBeIn reports whether the partner of an image that is still to be listed may lie in a folder.
func (p *Pairing) MayBeIn(folder string) bool {
	folder = strings.TrimSuffix(folder, "/") + "/"
	return p != nil && slices.ContainsFunc(p.patterns, func(t partnerPattern) bool {
		start := t.file.parts[0].text
		if !storage.IsAddress(start) { // links may lead anywhere
			return t.uses(AnyField) && !storage.IsAddress(folder)
		}
		return t.uses(AnyField) && (strings.HasPrefix(start, folder) || strings.HasPrefix(folder, start))
	})
}
