package main

import (
	"errors"
	"slices"
	"strings"
)

func assignIdentity(r request) (any, error) {
	m := r.namedMachine()
	group, scope := r.value("resource-group"), r.value("scope")
	account, _ := strings.CutPrefix(scope, accountID(group, ""))
	switch {
	case m == nil:
		return nil, r.missing("name")
	case scope != groupID(group) && r.Accounts[account] == nil:
		return nil, r.missing("scope")
	}
	m.Identity = true
	return nil, nil
}

// login does not know on which machine it runs, so any identity is enough.
func login(r request) (any, error) {
	for _, g := range r.groups {
		if slices.ContainsFunc(g.Machines, func(m *machine) bool { return m.Identity }) {
			return nil, nil
		}
	}
	return nil, errors.New("no machine has a managed identity")
}
