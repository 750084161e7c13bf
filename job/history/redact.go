package history

import (
	"net/url"
	"slices"
	"strings"

	"halorun/internal/secret"
	"halorun/internal/storage"
)

const hidden = "xxxxx"

// Redact hides the passwords in the URI of a database, even if the URI is invalid. Other text is
// returned unchanged.
func Redact(uri string) string {
	scheme, rest, ok := strings.Cut(uri, "://")
	if !ok {
		return uri
	}
	// A password that was typed without escaping may contain any character, even "@".
	if at := strings.LastIndex(rest, "@"); at >= 0 {
		if user, _, ok := strings.Cut(rest[:at], ":"); ok {
			rest = user + ":" + hidden + rest[at:]
		}
	}
	base, query, ok := strings.Cut(rest, "?")
	if !ok {
		return scheme + "://" + rest
	}
	pairs := strings.FieldsFunc(query, func(r rune) bool { return r == '&' || r == ';' })
	for i, p := range pairs {
		if key, _, ok := strings.Cut(p, "="); ok && isSecret(key) {
			pairs[i] = key + "=" + hidden
		}
	}
	return scheme + "://" + base + "?" + strings.Join(pairs, "&")
}

// isSecret reports whether a parameter of a URI has a secret value.
func isSecret(key string) bool {
	if plain, err := url.QueryUnescape(key); err == nil {
		key = plain
	}
	for _, s := range []string{"password", "token", "secret", "authmechanismproperties"} {
		if strings.Contains(strings.ToLower(key), s) {
			return true
		}
	}
	return false
}

// RedactArgs hides passwords of databases and queries of URLs in a command line, and the values of
// variables for ranks (-x), except for those of the program itself.
func RedactArgs(args []string) []string {
	clean := make([]string, len(args))
	for i, a := range args {
		flag, value, ok := strings.Cut(a, "=")
		switch {
		case i > 0 && (args[i-1] == "-x" || args[i-1] == "--x") && !strings.HasPrefix(a, "HALORUN_"):
			clean[i] = withoutValue(a)
		case ok && (flag == "-x" || flag == "--x") && !strings.HasPrefix(value, "HALORUN_"):
			clean[i] = flag + "=" + withoutValue(value)
		case ok && strings.HasPrefix(a, "-") && strings.Contains(value, "://"):
			clean[i] = flag + "=" + redactWord(value)
		default:
			clean[i] = redactWord(a)
		}
	}
	return clean
}

func redactWord(word string) string {
	if name, address, ok := strings.Cut(word, "="); ok && !strings.ContainsAny(name, ":/ ") && storage.IsAddress(address) { // of --with
		return name + "=" + redactWord(address)
	}
	switch scheme, _, _ := strings.Cut(strings.ToLower(strings.TrimPrefix(word, "@")), "://"); scheme {
	case "az", "s3": // a key may have colons and at signs
		return secret.HideName(word)
	case "http", "https":
		if _, err := url.Parse(strings.TrimPrefix(word, "@")); err == nil {
			return secret.HideName(word)
		}
		return Redact(secret.HideName(word))
	}
	return Redact(secret.Hide(word))
}

func withoutValue(variable string) string {
	name, _, valued := strings.Cut(variable, "=")
	if valued {
		name += "=" + hidden
	}
	return name
}

// HasPassword reports whether the URI of a database contains a secret.
func HasPassword(uri string) bool { return Redact(uri) != uri }

// scrub removes the passwords of the target's URI from a text, such as an error of a driver, and
// makes it one line.
func (t Target) scrub(text string) string {
	for _, password := range secrets(t.uri) {
		if len(password) > 2 { // shorter strings occur in any text
			text = strings.ReplaceAll(text, password, hidden)
		}
	}
	lines := strings.Split(text, "\n")
	for i, l := range lines {
		lines[i] = strings.TrimSpace(l)
	}
	// drivers repeat addresses that they tried twice
	return strings.TrimSpace(strings.Join(slices.Compact(lines), " "))
}

// secrets returns the values that Redact hides, as typed and unescaped.
func secrets(uri string) (all []string) {
	add := func(s string) {
		for _, one := range []string{s, unescaped(s)} {
			if one != "" {
				all = append(all, one)
			}
		}
	}
	_, rest, _ := strings.Cut(uri, "://")
	if at := strings.LastIndex(rest, "@"); at >= 0 {
		if _, password, ok := strings.Cut(rest[:at], ":"); ok {
			add(password)
		}
	}
	_, query, _ := strings.Cut(rest, "?")
	for _, p := range strings.FieldsFunc(query, func(r rune) bool { return r == '&' || r == ';' }) {
		if key, value, ok := strings.Cut(p, "="); ok && isSecret(key) {
			add(value)
		}
	}
	return all
}

func unescaped(s string) string {
	if plain, err := url.PathUnescape(s); err == nil {
		return plain
	}
	return s
}
