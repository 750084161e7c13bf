package server

import (
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"halorun/internal/plaintext"
)

// Tokens are the clients of a server and the secrets by which it knows them.
type Tokens []client

type client struct {
	name string
	sum  [sha256.Size]byte // of the token
}

const minToken = 16 // bytes; a shorter token could be guessed

const maxClientName = 64 // bytes

func isClientName(s string) bool {
	return len(s) <= maxClientName && !strings.ContainsFunc(s, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("._@-", r)
	})
}

// ParseTokens reads the content of a token file: a line NAME TOKEN for each client. Lines that are
// empty or begin with # are ignored. Errors never contain a token.
func ParseTokens(b []byte) (Tokens, error) {
	text, err := plaintext.Decode(b)
	if err != nil {
		return nil, err
	}
	var all Tokens
	for i, line := range strings.Split(string(text), "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		c, err := parseClient(fields)
		if err == nil && slices.ContainsFunc(all, func(o client) bool { return o.name == c.name || o.sum == c.sum }) {
			err = errors.New("the name or the token stands in an earlier line, too")
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		all = append(all, c)
	}
	if len(all) == 0 {
		return nil, errors.New("contains no tokens; write a line NAME TOKEN for each client")
	}
	return all, nil
}

func parseClient(fields []string) (c client, err error) {
	switch {
	case len(fields) != 2:
		return c, errors.New("use NAME TOKEN, both without spaces")
	case !isClientName(fields[0]):
		return c, fmt.Errorf("a name may contain letters, digits and . _ @ -, and has at most %d bytes", maxClientName)
	case len(fields[1]) < minToken:
		return c, fmt.Errorf("the token has fewer than %d characters; 'openssl rand -hex 32' prints a good one", minToken)
	case strings.ContainsFunc(fields[1], func(r rune) bool { return r <= ' ' || r > '~' }):
		return c, errors.New("the token may contain only printable ASCII characters")
	}
	return client{fields[0], sha256.Sum256([]byte(fields[1]))}, nil
}

// find returns the client with the given token, or nil. The time that it takes depends only on the
// number of clients.
func (t Tokens) find(token string) (found *client) {
	sum := sha256.Sum256([]byte(token))
	for i := range t {
		if subtle.ConstantTimeCompare(sum[:], t[i].sum[:]) == 1 {
			found = &t[i]
		}
	}
	return found
}
