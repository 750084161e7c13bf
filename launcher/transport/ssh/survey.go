package ssh

import (
	"context"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"halorun/hostfiles"
)

// route is what a login must know beforehand.
type route struct {
	kex, session []string // options
	proxy, jump  string   // see settings.proxy and firstJump
}

func (s settings) route(defaults settings) route {
	return route{s.kexOption(defaults), s.sessionOptions(), s.proxy(), s.firstJump()}
}

// routeKeywords are those of ssh_config on which a route may depend.
var routeKeywords = strings.Fields("kexalgorithms proxyjump proxycommand stdinnull sessiontype forkafterauthentication include")

// survey finds the routes of hosts that log in together. ssh -G takes half the processor time of a
// login, so hosts share an answer if ssh's configuration cannot give them different routes. Only ssh
// says what the configuration means.
type survey struct {
	blocks   answers[blocks]
	defaults answers[settings]
	settings answers[settings] // by blocks.kind
}

func (v *survey) routeTo(ctx context.Context, c client, h hostfiles.Host) route {
	b := v.blocks.get("", func() blocks {
		s, log := c.settingsFor(ctx, h)
		b := readBlocks(log, slices.Concat(c.Program, c.Args))
		b.opaque = b.opaque || len(s) == 0
		v.settings.get(b.kind(h), func() settings { return s })
		return b
	})
	s := v.settings.get(b.kind(h), func() settings {
		s, _ := c.settingsFor(ctx, h)
		return s
	})
	if !b.opaque && !b.namesKex {
		return s.route(s)
	}
	if !strings.Contains(s["kexalgorithms"], ","+quickKex) { // it is first already, or not allowed
		return s.route(nil)
	}
	return s.route(v.defaults.get("", func() settings { return c.defaults(ctx) }))
}

// answers asks once for each key.
type answers[T any] struct{ byKey sync.Map }

func (a *answers[T]) get(key string, ask func() T) T {
	entry, asked := a.byKey.LoadOrStore(key, make(chan T, 1))
	slot := entry.(chan T)
	if !asked {
		slot <- ask()
	}
	answer := <-slot
	slot <- answer
	return answer
}

// blocks describes the parts of ssh's configuration that have routeKeywords.
type blocks struct {
	patterns []string // of their Host lines
	opaque   bool     // they depend on more than these patterns, or are unknown
	namesKex bool
}

var (
	fileInLog    = regexp.MustCompile(`Reading configuration data ([^\r\n]+)`)
	plainPattern = regexp.MustCompile(`^[\w.:*?-]+$`)
)

// readBlocks reads the files that ssh -v has named in its log. args are those of the user.
func readBlocks(log string, args []string) (b blocks) {
	b.opaque = !strings.Contains(log, "OpenSSH_")
	for _, arg := range args {
		arg = strings.ToLower(arg)
		b.namesKex = b.namesKex || strings.Contains(arg, "kexalgorithms")
		b.opaque = b.opaque || strings.Contains(arg, "%")
	}
	for _, match := range fileInLog.FindAllStringSubmatch(log, -1) {
		text, err := os.ReadFile(match[1])
		b.opaque = b.opaque || err != nil
		b.add(string(text))
	}

	// After Match final or CanonicalizeHostname, ssh compares the patterns with another name.
	secondPass := strings.Contains(strings.ToLower(log), "re-parsing configuration")
	b.opaque = b.opaque || (secondPass && len(b.patterns) > 0)
	return b
}

// add adds the blocks of a file.
func (b *blocks) add(text string) {
	var patterns []string // of the present block, until it has one of the routeKeywords
	for line := range strings.Lines(text) {
		words := strings.Fields(strings.NewReplacer("=", " ", `"`, " ").Replace(line))
		if len(words) == 0 {
			continue
		}
		keyword, value := strings.ToLower(words[0]), strings.Join(words[1:], " ")
		switch {
		case keyword == "host" && value == "*", keyword == "match" && (value == "all" || value == "final all"):
			patterns = nil
		case keyword == "host":
			patterns = strings.Fields(strings.ReplaceAll(value, "!", ""))
		case keyword == "match":
			patterns = []string{line} // not a plainPattern
		case keyword == "canonicalizehostname":
			b.opaque = true
		case slices.Contains(routeKeywords, keyword):
			hasTokens := keyword != "proxycommand" && strings.Contains(value, "%")
			isOdd := slices.ContainsFunc(patterns, func(p string) bool { return !plainPattern.MatchString(p) })
			b.opaque = b.opaque || hasTokens || isOdd
			b.namesKex = b.namesKex || keyword == "kexalgorithms"
			b.patterns, patterns = append(b.patterns, patterns...), nil
		}
	}
}

// kind returns the same text for hosts to which the same blocks apply.
func (b blocks) kind(h hostfiles.Host) string {
	if b.opaque {
		return destination(h)
	}
	var kind []bool
	for _, pattern := range b.patterns {
		for _, name := range []string{h.Name, strings.ToLower(h.Name)} { // versions of ssh differ
			matches, _ := path.Match(pattern, name) // it is a plainPattern
			kind = append(kind, matches)
		}
	}
	return fmt.Sprint(kind)
}
