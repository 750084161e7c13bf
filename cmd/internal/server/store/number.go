package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/ranks/checkpoint/journal"
)

// ErrReplaced reports that another server has taken over the data folder. This server must stop.
var ErrReplaced = errors.New("another server has taken over the data folder")

const journalPrefix = "journal-"

func journalName(number int) string { return journalPrefix + strconv.Itoa(number) }

// journalID seeds the checksums of a journal.
func journalID(number int) (id journal.ID) {
	copy(id[:], "halorun serve "+strconv.Itoa(number))
	return id
}

// numbers returns the numbers of all journals in the folder, in ascending order.
func numbers(dir string) ([]int, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var all []int
	for _, e := range entries {
		text, ok := strings.CutPrefix(e.Name(), journalPrefix)
		if n, err := strconv.Atoi(text); ok && err == nil && n > 0 && journalName(n) == e.Name() {
			all = append(all, n)
		}
	}
	slices.Sort(all)
	return all, nil
}

// claim creates and locks the journal with the given number. If another server was faster, the error
// is an fs.ErrExist.
func claim(dir string, number int) (*os.File, error) {
	f, err := os.CreateTemp(dir, ".journal-")
	if err != nil {
		return nil, err
	}
	defer os.Remove(f.Name())
	name := filepath.Join(dir, journalName(number))
	if err = platform.Lock(f); err == nil {
		err = os.Link(f.Name(), name)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	if err = files.SyncFolder(dir); err == nil {
		err = highest(dir, number)
	}
	if err != nil {
		// This server must not take the journal for that of a newer one.
		err = errors.Join(err, os.Remove(name))
		f.Close()
		return nil, err
	}
	return f, nil
}

// highest returns ErrReplaced if there is a journal with a higher number. This server was then
// suspended for so long that its number came free again.
func highest(dir string, number int) error {
	all, err := numbers(dir)
	if err == nil && all[len(all)-1] > number {
		err = ErrReplaced
	}
	return err
}

// newest returns ErrReplaced unless the journal with the given number is the newest. Journals are
// deleted in ascending order, so if this one still exists after the next one was found missing, the
// next one had not been created yet.
func newest(dir string, number int) error {
	_, err := files.Lstat(filepath.Join(dir, journalName(number+1)))
	if errors.Is(err, fs.ErrNotExist) {
		_, err = files.Lstat(filepath.Join(dir, journalName(number)))
		if err == nil {
			return nil
		}
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return ErrReplaced
	}
	return fmt.Errorf("look for a newer server: %w", err)
}
