package recipe

import (
	"halorun/internal/option"
	"halorun/kernels"
)

// checkPartners returns an error if the chain cannot use a partner. Only a function's signature tells which ones
// python takes.
func (r Recipe) checkPartners() error {
	if r.Read.Partners() == nil || r.Stats || r.Measures() {
		return nil
	}
	chain := r.Chain()
	if chain == nil && len(r.Ops) > 0 {
		return nil // Describe reports the error
	}
	var with kernels.Partners
	for _, w := range r.Read.Partners() {
		if chain.UserCode() == nil && !chain.NamesPartner(w.Name) {
			return option.Errorf("with", ": nothing uses the name %s; use it in calc or as a parameter of the Python function, or leave it out", w.Name)
		}
		with = append(with, kernels.Partner{Name: w.Name})
	}
	return chain.CheckPartners(with)
}
