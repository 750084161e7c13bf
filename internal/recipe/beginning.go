package recipe

import (
	"halorun/internal/raster"
)

// DescribeWithPartners describes the result of the first operations of a chain, whose rows keep the partners.
func (r Request) DescribeWithPartners(ops []string, in *raster.Reader) (*Image, error) {
	q := r.Beginning(ops, in)
	q.keepsPartners = true
	return q.Describe(in.Info(), in.Reading())
}

// Beginning returns the Request for the first operations of a chain.
func (r Request) Beginning(ops []string, in *raster.Reader) Request {
	chain := r.Chain()
	// TIFF holds all samples. Without metadata, added colours are those of sRGB.
	first := Recipe{Ops: ops, Format: "tiff", Read: raster.Options{MetaOptions: raster.MetaOptions{Strip: true}}}
	return Request{Recipe: first, Cutouts: r.Cutouts, jobMissingRules: new(r.missingRules(in.Info(), chain))}
}
