package sink

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"

	"halorun/internal/testutil/testfacts"
)

func TestErrorNamesOutputButNotTheDraft(t *testing.T) {
	for _, c := range []struct {
		err  error
		fact string // occurs once
	}{
		{&fs.PathError{Op: "write", Path: "hidden", Err: errBroken}, "write"},
		{&fs.PathError{Op: "sync", Path: "hidden", Err: errBroken}, "sync"},
		{&fs.PathError{Op: "mkdir", Path: "hidden", Err: errBroken}, "folder"},
		{&os.LinkError{Op: "rename", Old: "hidden", New: "hidden", Err: errBroken}, "rename"},
		{fmt.Errorf("%s: %w", outputName, errBroken), outputName},
	} {
		err := &Error{outputName, c.err}
		if !testfacts.States(err, outputName, errBroken.Error()) || strings.Count(err.Error(), c.fact) != 1 {
			t.Errorf("%v gives %v", c.err, err)
		}
		if testfacts.States(err, "hidden") {
			t.Errorf("%v names the draft", err)
		}
		if !errors.Is(err, errBroken) || err.Blamed().Subject != outputName {
			t.Errorf("%v has lost its cause or its subject", err)
		}
	}
}
