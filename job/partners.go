package job

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/job/listing"
	"halorun/launcher/jobs"
)

// pairing checks the patterns of Read.With. r is the result of withFormat.
func (o *Request) pairing(r recipe.Recipe) (*listing.Pairing, error) {
	if mask := r.Read.MaskFile(); mask != nil {
		maskOnly := r
		maskOnly.Read.With = []raster.With{*mask}
		if _, err := o.pairingFor("mask", maskOnly); err != nil {
			return nil, err
		}
	}
	return o.pairingFor("with", r)
}

// pairingFor parses and checks the patterns of Read.With. Its errors name the given option.
func (o *Request) pairingFor(option string, r recipe.Recipe) (*listing.Pairing, error) {
	if r.Read.With == nil {
		return nil, nil
	}
	many := cmp.Or(o.Many, new(Many))
	outputs, err := o.pattern(r)
	if err != nil {
		return nil, err
	}
	input := ""
	if files := cmp.Or(o.Many, o.Stacked); files != nil && files.List == "" && !files.File {
		input = o.Input
	}
	p, err := listing.NewPairing(o.Store, input, r.Read, outputs)
	switch {
	case err != nil:
		return nil, optionErrorf(option, "%w; write {{ and }} for braces in a name", err)
	case p.Uses(listing.AnyField) && o.Input == "-":
		return nil, optionErrorf(option, "placeholders need the name of an image, which stdin does not have")
	case p.Uses("n") && o.Stacked != nil:
		return nil, optionErrorf(option, "{n} counts images, and a stack is one; pair its files by * or {stem}")
	case p.Uses("page") && !many.Pages && (r.Read.Page == 0 || r.Read.LastPage > 0):
		return nil, optionErrorf(option, "{page} works only with option page=N, or if each page becomes a file; for a stack, name a partner with the same planes")
	}
	return p, nil
}

// describePartners finds the partners of a job on one image, and describes their files. group is
// nil unless the planes of the image are files.
func (s *inspector) describePartners(ctx context.Context, asked recipe.Recipe, group *listing.Group) (all links.Partners, _ error) {
	pairing, err := s.pairing(asked)
	if pairing == nil {
		return nil, err
	}
	name := storage.Unescape(s.Input, path.Base(s.Input))
	if group != nil {
		pairing.AddGroup(group)
		name = group.Name
	}
	named, err := pairing.Names(name, 1, 0)
	if err != nil {
		return nil, s.inputError(err)
	}
	for _, with := range named {
		var p *links.Partner
		if with.Along != "" {
			p, err = pairing.DescribeStacked(ctx, with)
		} else {
			p, err = pairing.DescribeOne(ctx, with.With, func(string) bool { return true })
		}
		if err != nil {
			return nil, &raster.InputError{Err: err}
		}
		if err := s.checkNotReplaced(ctx, p.Files, p.Title()); err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// logPartnerSidecars names the files beside partners that are not read, though they may have a place or a mask.
// folders remembers which folders may have sidecars. told keeps many images from repeating a notice.
func logPartnerSidecars(o *Request, all links.Partners, folders, told map[string]bool) {
	for _, p := range all {
		if p.Format == raster.GeoJSON || p.HasWorldFile || p.MayNeedReader && p.Format == "" { // its library may read them
			continue
		}
		for _, text := range (sidecars{store: o.Store, folders: folders}).notices(p.File) {
			if !told[p.Name+text] {
				o.Log.Info(o.Words(p.Notices(notice.Plain(text)...)[0].Words()))
			}
			told[p.Name+text] = true
		}
	}
}

// recordPartners adds the partners to the description and the receipt of a new job.
func (rec *jobRecord) recordPartners(ctx context.Context, all links.Partners, receipt *receipt) error {
	rec.partners = all
	for _, p := range all {
		full, err := rec.hasher().PartnerSum(ctx, p)
		if err != nil {
			return &raster.InputError{Err: p.Blame(err)}
		}
		rec.job.With = append(rec.job.With, jobs.Partner{Links: recordOf(p.Files), Sample: p.Root.Sample, Full: full})
		receipt.addInput(p.Files, full)
	}
	return nil
}

// checkPartners returns an error if a partner differs from that of an earlier job with the same settings.
func (rec *jobRecord) checkPartners(ctx context.Context, old *jobs.Job) error {
	if len(old.With) != len(rec.job.With) {
		return optionErrorf("", "the record of job %s does not describe its partners; remove that job first: '%s'", old.ID, rec.removeCommand(old.ID))
	}
	for i, p := range rec.partners {
		var err error
		switch was, is := old.With[i], rec.job.With[i]; {
		case was.Links.Sum != is.Links.Sum && !p.Files.Single:
			err = rec.linksChanged(ctx, old.ID, was.Links, p.Files)
		case !bytes.Equal(was.Sample, is.Sample), was.Full != "" && is.Full != "" && was.Full != is.Full:
			err = rec.changedSince(old.ID, "its content is different")
		case was.Links.Sum != is.Links.Sum:
			err = rec.changedSince(old.ID, "it has another size or modification time")
		}
		if err != nil {
			return &raster.InputError{Err: p.Blame(err)}
		}
	}
	return nil
}

// partnersText returns the partners for Request.Settings.
func partnersText(all []raster.With) string {
	var words []string
	for _, with := range all {
		words = append(words, fmt.Sprintf("%s=%q", with.Name, with.OwnName()))
	}
	return strings.Join(words, " ")
}

func partnerReports(all []raster.With) (reports []PartnerReport) {
	for _, with := range (raster.PartnerOptions{With: all}).Partners() {
		reports = append(reports, PartnerReport{with.Name, with.Shown})
	}
	return reports
}

// maskReport returns nil unless one of the files is a mask.
func maskReport(all []raster.With, blocks recipe.Blocks) *MaskReport {
	if mask := (raster.PartnerOptions{With: all}).MaskFile(); mask != nil {
		return &MaskReport{mask.Shown, blocks}
	}
	return nil
}
