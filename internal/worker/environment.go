package worker

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"strings"

	"halorun/kernels"
)

// Missing stands for the version of a module that the code has failed to import.
const Missing = "missing"

// Environment is an interpreter, and what it has imported so far apart from the standard library.
type Environment struct {
	Python string `json:"python"`
	// Modules has the versions of packages. A module without a version has "sha256:" and the start of its
	// file's checksum.
	Modules map[string]string `json:"modules"`
	// Unfound are modules that the code's import statements name, but that were not on the search path
	// when it was loaded. The code may never reach these statements.
	Unfound []string `json:"unfound,omitempty"`
	// Start counts the interpreters of a Pool.
	Start int `json:"start"`
}

// noteEnvironment reports whether an answer of the interpreter is news of its Environment, and then takes it.
func (s *slot) noteEnvironment(ctx context.Context, answer error) bool {
	r, ok := errors.AsType[*refusal](answer)
	if !ok || r.rest != 0 || !strings.HasPrefix(r.text, "{") || json.Unmarshal([]byte(r.text), &s.environment) != nil {
		return false
	}
	if tell := s.pool.Imported; tell != nil {
		known := s.environment
		known.Modules = maps.Clone(known.Modules)
		tell(ctx, known)
	}
	return true
}

// Check verifies that the code can be loaded, in a Pool that will get no block. It also notices a
// command that is missing.
func (p *Pool) Check(ctx context.Context, code []kernels.UserCode) error {
	ctx, cancel := context.WithTimeout(ctx, loadTime)
	defer cancel()
	for _, c := range code {
		err := p.use(ctx, c, func(ctx context.Context, s *slot) error {
			if err := s.ready(ctx, c); err != nil || c.Op == "python" {
				return err
			}
			s.process.in.Close()
			if s.process.endsWithin(exitTime) && cannotRun(s.process.status) {
				return p.missingCommand(c, &crash{status: s.process.status})
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
