package kernels

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// paramFile describes the files that a parameter accepts as @FILE.
type paramFile struct {
	kind    string // such as "a CSV file"
	most    int64  // bytes
	instead string // what to write where files are not allowed
	// text converts the content to the normalised text of the parameter. If it is nil, Normalise reads the file.
	text func(content []byte) (string, error)
}

// read returns the normalised text for the named file.
func (p *paramFile) read(name string) (string, error) {
	content, err := readFile(name, p.kind, p.most)
	if err != nil {
		return "", err
	}
	return p.text(content)
}

// readFile reads the regular file that a parameter names. Devices and pipes might never end, or
// block. kind is what the user should name instead.
func readFile(name, kind string, most int64) ([]byte, error) {
	if name == "" {
		return nil, errors.New("missing file name after @")
	}
	st, err := os.Stat(name)
	switch {
	case err != nil:
		return nil, bare(err)
	case st.IsDir():
		return nil, errors.New("is a directory; use " + kind)
	case !st.Mode().IsRegular():
		return nil, errors.New("not a regular file; use " + kind)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, bare(err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, most+1))
	switch {
	case err != nil:
		return nil, bare(err)
	case int64(len(b)) > most:
		return nil, fmt.Errorf("the file is larger than %d MiB", most>>20)
	}
	return b, nil
}

// bare returns the error without the operation and the path, because the message already shows the
// path.
func bare(err error) error {
	if p := new(fs.PathError); errors.As(err, &p) {
		return p.Err
	}
	return err
}
