package files

import (
	"crypto/rand"
	"fmt"
	"os"
)

// NewDraftFolder creates the folder temp, or a hidden folder beside name if temp is "". It returns the path.
func NewDraftFolder(name, temp string) (_ string, err error) {
	if temp == "" {
		var id [4]byte
		rand.Read(id[:]) // cannot fail
		if temp, err = Temporary(name, id); err != nil {
			return "", err
		}
	}
	RemoveDraft(temp) // of an earlier attempt
	return temp, os.Mkdir(temp, 0o777)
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
