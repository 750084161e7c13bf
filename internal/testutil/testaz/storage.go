package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
)

// account is a storage account. It has the content of each blob, by container and name.
type account map[string]map[string][]byte

var (
	accountName   = regexp.MustCompile(`^[a-z0-9]{3,24}$`)
	containerName = regexp.MustCompile(`^[a-z0-9](-?[a-z0-9]){2,62}$`)
)

func accountID(group, name string) string {
	return groupID(group) + "/providers/Microsoft.Storage/storageAccounts/" + name
}

// registerProvider saves the registration in each resource group, because only groups are saved.
func registerProvider(r request) (any, error) {
	for _, g := range r.groups {
		g.Providers = append(g.Providers, r.value("namespace"))
	}
	return nil, nil
}

func createAccount(r request) (any, error) {
	name := r.value("name")
	switch {
	case !slices.Contains(r.Providers, "Microsoft.Storage"): // https://github.com/Azure/azure-cli/issues/29267
		return nil, errors.New("(SubscriptionNotFound) Microsoft.Storage is not registered")
	case !accountName.MatchString(name):
		return nil, fmt.Errorf("(AccountNameInvalid) %s", name)
	case r.Accounts[name] == nil:
		r.Accounts[name] = account{}
	}
	return object{"name": name}, nil
}

func listAccounts(r request) (any, error) {
	all := []any{}
	for _, name := range slices.Sorted(maps.Keys(r.Accounts)) {
		all = append(all, object{"name": name, "id": accountID(r.value("resource-group"), name)})
	}
	return all, nil
}

func createContainer(r request) (any, error) {
	a, name := r.Accounts[r.value("storage-account")], r.value("name")
	switch {
	case a == nil:
		return nil, r.missing("storage-account")
	case !containerName.MatchString(name):
		return nil, fmt.Errorf("(ContainerOperationFailure) invalid name %s", name)
	case a[name] == nil:
		a[name] = map[string][]byte{}
	}
	return object{"name": name}, nil
}

func (r request) container() (map[string][]byte, error) {
	for _, g := range r.groups {
		if blobs := g.Accounts[r.value("account-name")][r.value("container-name")]; blobs != nil {
			return blobs, nil
		}
	}
	return nil, r.missing("container-name")
}

func uploadBlob(r request) (any, error) {
	blobs, err := r.container()
	if err == nil {
		blobs[r.value("name")], err = os.ReadFile(r.value("file"))
	}
	return nil, err
}
