// Package prices reads lists of machine sizes and their prices, as people type them and as
// spreadsheets save them.
package prices

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"halorun/internal/plaintext"
)

// Size is a kind of machine. Cores, Network and Disk are 0 if the list does not give them.
type Size struct {
	Name     string  `json:"size"`
	Price    float64 `json:"price_per_hour"`
	Currency string  `json:"currency"`
	Cores    int     `json:"cores"`
	Network  float64 `json:"network_bytes_per_second"`
	Disk     float64 `json:"disk_bytes_per_second"`
}

const (
	mostBytes = 4 << 20
	advice    = "write a size and its price an hour, such as 'D4s_v5 0.192', or name the columns: size, price, cores, network, disk"
)

// Read reads a file, which must have at least one size.
func Read(path string) ([]Size, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, errors.Unwrap(err) // callers name the file
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, mostBytes+1))
	if err != nil {
		return nil, errors.Unwrap(err)
	}
	if len(b) > mostBytes {
		return nil, fmt.Errorf("not a text file of at most %d MiB; save the prices as CSV", mostBytes>>20)
	}
	text, err := plaintext.Decode(b)
	if err != nil {
		return nil, err
	}
	return parse(string(text))
}

func parse(text string) (sizes []Size, err error) {
	lines := strings.Split(strings.NewReplacer("\u00a0", " ", "\u202f", " ").Replace(text), "\n")
	header, first := findHeader(lines)
	for i := first; i < len(lines); i++ {
		line := comment().ReplaceAllString(lines[i], "")
		if strings.Trim(line, " \t,;|:-=`\"") == "" || first > 0 && lines[i] == lines[first-1] {
			continue
		}
		var s Size
		if header.columns != nil {
			s, err = sizeOf(split(line, header.separator), header.columns)
		} else {
			s, err = withoutHeader(split(line, separatorOf(line)))
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w; %s", i+1, err, advice)
		}
		if !strings.EqualFold(s.Name, "total") { // a spreadsheet's sums
			sizes = append(sizes, s)
		}
	}
	if len(sizes) == 0 {
		return nil, errors.New("no prices; " + advice)
	}
	return sizes, nil
}

// withoutHeader reads a name, a price, cores, network and disk. Cores may come before the price if
// only that order makes sense.
func withoutHeader(cells []string) (Size, error) {
	n := slices.IndexFunc(cells, quantity.MatchString)
	// A name may have several words, but in "D4 free 4" a word stands in place of the price.
	if n < 0 || n > 1 && !strings.ContainsAny(cells[n-1], "0123456789=") && !likePrice.MatchString(cells[n]) {
		return Size{}, errNoPrice
	}
	cells = append([]string{strings.TrimSpace(strings.Join(cells[:n], " "))}, cells[n:]...)
	s, err := sizeOf(cells, []column{{kind: name}, {kind: price}, {kind: cores}, {kind: network}, {kind: disk}})
	if err != nil {
		if s, other := sizeOf(cells, []column{{kind: name}, {kind: cores}, {kind: price}, {kind: network}, {kind: disk}}); other == nil {
			return s, nil
		}
	} else if len(cells) > 3 && strings.Trim(cells[1], "0123456789") == "" && likePrice.MatchString(cells[3]) {
		err = fmt.Errorf("the price may be %s or %s", cells[1], cells[3]) // as in: cores, memory, price
	}
	return s, err
}

var errNoPrice = errors.New("the price is missing")

func sizeOf(cells []string, columns []column) (Size, error) {
	s := Size{Price: -1}
	for i, cell := range cells {
		if cell == "" || cell == "-" || strings.EqualFold(cell, "n/a") {
			continue
		}
		if i >= len(columns) {
			return s, fmt.Errorf("%.40q comes after the last column", cell)
		}
		if !s.set(columns[i], cell) {
			return s, fmt.Errorf("%.40q is not %s", cell, columns[i].kind)
		}
	}
	if s.Price < 0 {
		return s, errNoPrice
	}
	s.Name = cmp.Or(s.Name, "machine")
	return s, nil
}
