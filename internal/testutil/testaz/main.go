// Testaz replaces the Azure CLI in tests. It has the commands that Halorun's pages and samples use,
// checks their arguments by Azure's rules, and opens no connection.
//
// It keeps its resources in $AZURE_CONFIG_DIR, by default ~/.azure. The file ADDRESS.keys there has
// the authorized keys of the machine with that private address, for the sshd of a test.
//
// The subscription is a new one. TESTAZ_TRIAL makes it one without Spot machines, and
// TESTAZ_CAPACITY is the number of machines that a scale set can get. TESTAZ_QUOTA is the name of a
// quota that has only 4 vCPUs.
//
// As with az, the exit status is 1 for a refused request, 2 for a wrong command line and 3 for a
// missing resource.
package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
)

var (
	errUsage    = errors.New("wrong command line")
	errNotFound = errors.New("(ResourceNotFound)")
)

// partialError is that of a request which has changed resources before it failed.
type partialError struct{ error }

func main() {
	dir := cmp.Or(os.Getenv("AZURE_CONFIG_DIR"), filepath.Join(os.Getenv("HOME"), ".azure"))
	err := run(dir, os.Args[1:], os.Stdout)
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, "ERROR:", err)
	switch {
	case errors.Is(err, errUsage):
		os.Exit(2)
	case errors.Is(err, errNotFound):
		os.Exit(3)
	}
	os.Exit(1)
}

// run executes one command line on the resources in dir. A refused request changes nothing.
func run(dir string, args []string, stdout io.Writer) error {
	cmd, given, err := parse(args)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	lock, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	r := request{flags: given}
	if r.groups, err = load(dir); err != nil {
		return err
	}
	r.group = r.groups[r.value("resource-group")]
	if r.has("resource-group") && r.group == nil {
		return fmt.Errorf("%w resource group %s", errNotFound, r.value("resource-group"))
	}
	answer, err := cmd.run(r)
	if err != nil && !errors.As(err, new(partialError)) {
		return err
	}
	if err := cmp.Or(save(dir, r.groups), err); err != nil {
		return err
	}
	return writeAnswer(stdout, answer, given)
}

const stateFile = "groups.json"

func load(dir string) (map[string]*group, error) {
	groups := map[string]*group{}
	b, err := os.ReadFile(filepath.Join(dir, stateFile))
	if errors.Is(err, os.ErrNotExist) {
		return groups, nil
	} else if err != nil {
		return nil, err
	}
	err = json.Unmarshal(b, &groups)
	return groups, err
}

func save(dir string, groups map[string]*group) error {
	state, err := json.Marshal(groups)
	if err != nil {
		return err
	}
	files := map[string][]byte{stateFile: state}
	for _, g := range groups {
		for _, m := range g.Machines {
			if !m.Deallocated {
				files[m.Address+".keys"] = []byte(m.Keys)
			}
		}
	}
	// Files are renamed into place, since sshd reads them without the lock.
	next := filepath.Join(dir, "next")
	for name, b := range files {
		if err := os.WriteFile(next, b, 0o600); err != nil {
			return err
		}
		if err := os.Rename(next, filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	keys, err := filepath.Glob(filepath.Join(dir, "*.keys"))
	for _, path := range keys {
		if files[filepath.Base(path)] == nil {
			err = errors.Join(err, os.Remove(path))
		}
	}
	return err
}
