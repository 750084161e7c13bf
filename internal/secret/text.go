// Package secret keeps the credentials and signatures of stores out of texts and out of child processes.
package secret

import (
	"regexp"
	"strings"
	"sync"
)

// signed matches a parameter that grants access: of a SAS, of a signed URL or of a connection string.
const signed = `(?:[?&;]|%26|%3F)(?:sig|[\w-]*(?:signature|token|credential|accountkey))(?:=|%3D)`

var patterns = sync.OnceValue(func() (p struct{ signed, query, user *regexp.Regexp }) {
	p.signed = regexp.MustCompile(`(?i)` + signed)
	// Punctuation at the end belongs to the sentence around the URL.
	p.query = regexp.MustCompile(`(?i)(?:(https?:/[^\s?"]*)\?|(?:\?[^\s"]*)?` + signed + `)(?:[^\s"]*[^\s"':;,.)])?`)
	p.user = regexp.MustCompile(`(?i)(\b(?:https?://[^\s/?"]*|s?ftps?://[^\s/?"]*|(?:az|s3a?)://[^\s/:"]*:[^\s"]*)@)`)
	return p
})

// IsSigned reports whether a text has a signature or a token as a parameter.
func IsSigned(text string) bool {
	return strings.ContainsAny(text, "?&;%") && patterns().signed.MatchString(text)
}

// Hide returns a text without the queries and passwords of the URLs in it, and without other signatures.
func Hide(text string) string {
	if strings.Contains(text, "://") && strings.Contains(text, "@") {
		text = patterns().user.ReplaceAllStringFunc(text, func(start string) string { return start[:strings.Index(start, "://")+3] })
	}
	if strings.Contains(text, "?") || IsSigned(text) {
		text = patterns().query.ReplaceAllString(text, "$1")
	}
	return text
}

// HideName removes the secrets from a single name, in which a query may have spaces and quotes.
func HideName(name string) string {
	before, query, _ := strings.Cut(name, "?")
	scheme, _, _ := strings.Cut(strings.ToLower(before), ":/")
	if isURL := strings.HasSuffix(scheme, "http") || strings.HasSuffix(scheme, "https"); isURL && scheme != strings.ToLower(before) || query != "" && IsSigned("?"+query) {
		name = before
	}
	return Hide(name)
}
