package hostfiles

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"unicode"

	"halorun/internal/files"
	"halorun/internal/plaintext"
)

const (
	maxHosts = 1 << 16
	maxSlots = 1 << 16
	maxLine  = 64 << 10
	maxFile  = 16 << 20
)

// Read reads a hostfile. Errors name the file, and the line if possible.
func Read(path string) ([]Host, error) { return new(Parser).Read(path) }

// Parse reads a hostfile. Errors refer to it by the given name.
func Parse(r io.Reader, name string) ([]Host, error) { return new(Parser).Parse(r, name) }

// ParseList parses the hosts of a command line, such as a:2,b:2 or vm[1-4].
func ParseList(list string) ([]Host, error) { return new(Parser).ParseList(list) }

// Parser reads hosts, and notes what is valid but may be a mistake.
type Parser struct {
	Notice string // about the first number of slots that looks like a port, or ""

	unstated *collection // the hosts of lines without a number of slots
}

// LacksSlots reports whether a host that the Parser has read has one slot only because its line states no number.
func (p *Parser) LacksSlots(h Host) bool {
	if p.unstated == nil {
		return false
	}
	_, listed := p.unstated.index[h.Name]
	return listed && h.Slots == 1
}

// Read is like the function Read.
func (p *Parser) Read(path string) ([]Host, error) {
	f, err := os.Open(path)
	if err == nil {
		defer f.Close()
		var st fs.FileInfo
		if st, err = f.Stat(); err == nil && st.IsDir() {
			err = errors.New("is a folder, not a hostfile")
		}
	}
	if err != nil {
		return nil, fmt.Errorf("hostfile %s: %w", path, files.WithoutPath(err))
	}
	return p.Parse(f, path)
}

// Parse is like the function Parse.
func (p *Parser) Parse(r io.Reader, name string) ([]Host, error) {
	var hosts collection
	limited := &io.LimitedReader{R: r, N: maxFile + 1}
	lines := bufio.NewScanner(plaintext.NewReader(limited))
	lines.Buffer(nil, maxLine)
	for n := 1; lines.Scan() && lines.Err() == nil; n++ {
		if b := lines.Bytes(); len(b) == 0 || b[0] == '#' {
			continue
		}
		at := fmt.Sprintf("%s:%d", name, n)
		if err := p.line(&hosts, joinCells(lines.Text()), at); err != nil {
			return nil, fmt.Errorf("%s: %w", at, err)
		}
	}
	err := lines.Err()
	switch {
	case errors.Is(err, bufio.ErrTooLong):
		return nil, fmt.Errorf("hostfile %s: a line has more than %d bytes; a hostfile has one host a line", name, maxLine)
	case err != nil:
		return nil, fmt.Errorf("hostfile %s: %w", name, err)
	case limited.N <= 0:
		return nil, fmt.Errorf("hostfile %s: file has more than %d bytes; is this a hostfile?", name, maxFile)
	case len(hosts.hosts) == 0:
		return nil, fmt.Errorf("hostfile %s: contains no hosts; write one on each line, such as 'vm1 slots=4'", name)
	}
	return hosts.hosts, nil
}

// joinCells replaces the marks that a spreadsheet puts around and between its cells by blanks.
func joinCells(line string) string {
	line, _, _ = strings.Cut(line, "#")
	if before, after, ok := strings.Cut(line, "binding=user:"); ok { // its commas separate cores
		line = before + "binding=user " + strings.TrimLeft(after, "0123456789,+-")
	}
	cells := splitOutside(strings.NewReplacer(`"`, " ", ";", ",").Replace(line))
	return strings.Join(cells, " ")
}

// ParseList is like the function ParseList.
func (p *Parser) ParseList(list string) ([]Host, error) {
	const origin = "--host"
	var hosts collection
	items := splitOutside(list)
	if last := len(items) - 1; last > 0 && strings.TrimSpace(items[last]) == "" {
		items = items[:last] // a comma may end the list
	}
	for _, item := range items {
		if item = strings.TrimSpace(item); item == "" {
			return nil, fmt.Errorf("%s %q: empty host name; use a list such as a,b:4", origin, list)
		}
		if strings.ContainsFunc(item, unicode.IsSpace) {
			return nil, fmt.Errorf("%s %q: %q contains a space; separate hosts by commas", origin, list, item)
		}
		if err := p.line(&hosts, item, origin); err != nil {
			return nil, fmt.Errorf("%s %q: %w", origin, list, err)
		}
	}
	return hosts.hosts, nil
}

// splitOutside splits the list at commas outside brackets.
func splitOutside(list string) []string {
	var items []string
	depth, begin := 0, 0
	for i, c := range list {
		switch c {
		case '[':
			depth++
		case ']':
			depth--
		case ',':
			if depth <= 0 {
				items = append(items, list[begin:i])
				begin = i + 1
			}
		}
	}
	return append(items, list[begin:])
}

// line adds the hosts of a line, if there are any.
func (p *Parser) line(c *collection, line, origin string) error {
	line, _, _ = strings.Cut(line, "#")
	words := strings.Fields(line)
	if len(words) == 0 {
		return nil
	}
	h := Host{Slots: 1, Origin: origin}
	names, counted, err := h.address(words[0])
	if err != nil {
		return err
	}
	settings, err := pairs(words[1:])
	if err != nil {
		return err
	}
	seen := make(map[string]bool)
	for _, s := range settings {
		key := strings.ReplaceAll(strings.ToLower(s.key), "-", "_")
		if usual, ok := otherKeys[key]; ok {
			key = usual
		}
		if seen[key] || key == "slots" && counted {
			return fmt.Errorf("%s is given twice", key)
		}
		seen[key] = true
		if err := h.set(key, s); err != nil {
			return err
		}
	}
	if h.MaxSlots > 0 && h.Slots > h.MaxSlots {
		return fmt.Errorf("max_slots=%d is less than the %d slots", h.MaxSlots, h.Slots)
	}
	if counted && h.Port == 0 && looksLikePort(h.Slots) && p.Notice == "" {
		p.Notice = fmt.Sprintf("%s: %s means %d slots, not port %[3]d; in a hostfile, write port=%[3]d or slots=%[3]d after the name", origin, words[0], h.Slots)
	}
	if !counted && !seen["slots"] {
		p.unstated = cmp.Or(p.unstated, new(collection))
		_ = p.unstated.add(names, h) // c finds the same mistakes
	}
	return c.add(names, h)
}

// looksLikePort reports whether a number is more likely a port of ssh than a number of cores.
func looksLikePort(n int) bool { return n == 22 || n == 222 || n == 443 || n == 1022 || n >= 2000 }

type setting struct{ key, value string }

// pairs parses settings of the form key=value. Spaces around the equals sign are allowed.
func pairs(words []string) ([]setting, error) {
	text := strings.Join(words, " ")
	for strings.Contains(text, " =") || strings.Contains(text, "= ") {
		text = strings.ReplaceAll(strings.ReplaceAll(text, " =", "="), "= ", "=")
	}
	var all []setting
	for word := range strings.FieldsSeq(text) {
		key, value, ok := strings.Cut(word, "=")
		if !ok {
			return nil, fmt.Errorf("unknown setting %q; write one host a line, and use %s", word, knownKeys)
		}
		all = append(all, setting{key, value})
	}
	return all, nil
}

// otherKeys are further names of settings in Open MPI's hostfiles.
var otherKeys = map[string]string{"cpu": "slots", "count": "slots", "slots_max": "max_slots", "username": "user"}

const knownKeys = "slots=N, max_slots=N, port=N or user=NAME"

func (h *Host) set(key string, s setting) error {
	var err error
	switch key {
	case "slots":
		h.Slots, err = number(s.key, s.value, maxSlots)
	case "max_slots":
		h.MaxSlots, err = number(s.key, s.value, maxSlots)
	case "port":
		h.Port, err = number(s.key, s.value, 65535)
	case "user":
		if h.User != "" && h.User != s.value {
			return errors.New("user is given twice")
		}
		h.User, err = s.value, checkUser(s.value)
	case "binding", "ifname": // of MPICH's Hydra; the options bind-to and iface do the same for all hosts
	default:
		err = fmt.Errorf("unknown setting %q; use %s", s.key, knownKeys)
	}
	return err
}

func number(key, value string, most int) (int, error) {
	n, err := strconv.Atoi(value)
	if err != nil || n < 1 || n > most || !isDigit(value[0]) {
		return 0, fmt.Errorf("%q: must be a number from 1 to %d", key+"="+value, most)
	}
	return n, nil
}

func isDigit(b byte) bool { return '0' <= b && b <= '9' }

// checkUser rejects names that ssh or a shell might interpret as something else.
func checkUser(user string) error {
	if !isSafeName(user, "._-+@\\$") {
		return fmt.Errorf("invalid user name %q", user)
	}
	return nil
}

func isSafeName(name, punctuation string) bool {
	return name != "" && len(name) <= 253 && name[0] != '-' && plaintext.IsWord(name, punctuation)
}

func checkName(name string) error {
	if !isSafeName(name, "._-") {
		return fmt.Errorf("invalid host name %q", name)
	}
	return nil
}
