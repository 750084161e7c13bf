package files

import (
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// NewDraftFolder creates the folder temp, or a hidden folder beside name if temp is "". It returns the path.
func NewDraftFolder(name, temp string) (_ string, err error) {
	mount, perm := MountAt(filepath.Dir(name)), fs.FileMode(0o777)
	if err := mount.Check(true); err != nil {
		return "", err
	}
	if mount.InOrder { // the draft may lie among the files of all users
		perm = 0o700
	}
	if temp == "" {
		var id [4]byte
		rand.Read(id[:]) // cannot fail
		if temp, err = Temporary(name, id); err != nil {
			return "", err
		}
	}
	RemoveDraft(temp) // of an earlier attempt
	return temp, os.Mkdir(temp, perm)
}

// ResumeDraftFolder returns an error unless temp is a folder that NewDraftFolder could have chosen for name.
func ResumeDraftFolder(name, temp string) error {
	target, err := Target(name)
	if err != nil {
		return err
	}
	if isTemporary(temp, target) {
		if err := Settle(temp); err != nil {
			return err
		}
		if st, err := Lstat(temp); err != nil || st.IsDir() {
			return err
		}
	}
	return fmt.Errorf("%s is not a temporary folder of %s", temp, name)
}
