package listing

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/plaintext"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/storage/web"
)

// maxName is the largest size of a name in a list, in bytes.
const maxName = 64 << 10

// Read calls found for each path or address in a list. The byte end, a newline or 0, ends each name.
// Lines may also be those of a CSV. Relative names are relative to dir. For files outside dir, the
// name passed to found is the base name.
func (c *Catalog) Read(list io.Reader, end byte, dir string, found Find) error {
	find := func(path, name string) error {
		if c.Exclude.Has(path, strings.TrimPrefix(path, dir+"/")) {
			return nil
		}
		return found(path, name)
	}
	take := func(text string) error {
		text = withoutReason(text)
		if text == "" || end == '\n' && strings.TrimSpace(text) == "" {
			return nil
		}
		if address, name, err := c.address(text, end, dir); err != nil {
			return err
		} else if address != "" {
			return find(address, name)
		}

		path := within(dir, text)
		if end == '\n' && !exists(path) {
			if strings.TrimFunc(text, isFiller) == "" {
				return nil
			}
			if variant, ok := findUnicodeVariant(dir, text); ok {
				path = within(dir, variant)
			} else if meant := suggestName(dir, text); meant != "" {
				c.misspelled.Store(storage.Clean(path), notice.Textf("; did you mean %q? the list has %q", meant, text))
			}
		}
		name, err := filepath.Rel(dir, storage.Clean(path))
		if err != nil || name == ".." || strings.HasPrefix(name, ".."+string(filepath.Separator)) {
			if c.RemoteList {
				return fmt.Errorf("%q is a local file, which a list from a store or the web may not name; name a URL, or download the list", storage.Public(text))
			}
			name = filepath.Base(path)
		}
		return find(path, filepath.ToSlash(name))
	}
	if end != '\n' {
		return readNames(list, end, take)
	}

	isFile := func(text string) bool {
		name, ok := findUnicodeVariant(dir, withoutReason(text))
		st, err := os.Stat(local.Root(within(dir, name)))
		return ok && err == nil && !st.IsDir()
	}
	err := readLines(list, isFile, take)
	if errors.Is(err, plaintext.ErrZeroByte) {
		return notice.Errorf("%w, or use option null if zero bytes end the names", err)
	}
	return err
}

// FromTSV undoes the escapes in a field of failed.tsv.
var FromTSV = strings.NewReplacer(`\\`, "\\", `\t`, "\t", `\n`, "\n", `\r`, "\r")

// withoutReason returns the image in a line of failed.tsv. Other lines stay.
func withoutReason(line string) string {
	name, _, ok := strings.Cut(line, "\t")
	if ok && (filepath.IsAbs(name) || storage.IsAddress(name)) && !exists(line) {
		return FromTSV.Replace(name)
	}
	return line
}

// readNames calls take for the text before each byte end.
func readNames(list io.Reader, end byte, take func(name string) error) error {
	s := bufio.NewScanner(list)
	s.Buffer(nil, maxName)
	s.Split(func(b []byte, last bool) (int, []byte, error) {
		if i := slices.Index(b, end); i >= 0 {
			return i + 1, b[:i], nil
		}
		if last && len(b) > 0 {
			return len(b), b, nil
		}
		return 0, nil, nil
	})
	for s.Scan() {
		if err := take(s.Text()); err != nil {
			return err
		}
	}
	if errors.Is(s.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("name longer than %d bytes; the list must contain file names", maxName)
	}
	return s.Err()
}

func within(dir, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return storage.Join(dir, name)
}

// address returns the address that a line of a list names, and its name for Find. Both are "" for a path.
func (c *Catalog) address(line string, end byte, dir string) (address, name string, err error) {
	if end == '\n' {
		line = strings.Trim(strings.TrimSpace(line), `"`)
	}
	if err := c.checkURL(line, dir); err != nil {
		return "", "", err
	}
	prefix := strings.TrimSuffix(dir, "/") + "/"
	line = storage.Beside(prefix, line)
	if !c.Store.IsRemote(line) {
		return "", "", nil
	}
	address = storage.Public(line)
	if c.Admit != nil {
		if storage.IsWeb(line) && !strings.ContainsAny(line, "?# ") {
			line += "?" // it is another image than the same URL with a query
		}
		if address, err = c.Admit(line); err != nil {
			return "", "", err
		}
	}
	name, inside := strings.CutPrefix(address, prefix)
	name = strings.TrimSuffix(name, "/")
	if !inside {
		name = path.Base(address)
	}
	if plain := storage.Unescape(address, name); strings.Count(plain, "/") == strings.Count(name, "/") {
		name = plain
	}
	return address, name, nil
}

// checkURL refuses a line with an address in another form. As the name of a missing file, its query would be
// recorded.
func (c *Catalog) checkURL(line, dir string) error {
	if c.Admit == nil || !strings.Contains(line, "://") || storage.IsAddress(line) || exists(within(dir, line)) {
		return nil
	}
	if _, err := c.Admit(line); err != nil {
		return err
	}
	if redacted(line) != strings.Join(strings.Fields(line), " ") {
		return fmt.Errorf("%s: a line must have only the URL", redacted(line))
	}
	return nil
}

// redacted returns a text of a list without secrets.
func redacted(text string) string {
	if !strings.Contains(text, "://") {
		return text
	}
	before, _, _ := strings.Cut(text, "?")
	return web.Redact(before)
}
