package server

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"
)

// guard lets only those requests through that the server is meant for.
type guard struct {
	tokens Tokens // empty: everybody may use the server
	names  []string
	origin *http.CrossOriginProtection
}

func newGuard(tokens Tokens, names []string) *guard {
	return &guard{tokens: tokens, names: append([]string{"localhost"}, names...), origin: http.NewCrossOriginProtection()}
}

// anyone is the client's name if the server has no tokens.
const anyone = "anyone"

// isOpen reports whether a request needs no token. The secret in the path of a link replaces it.
func isOpen(r *http.Request) bool {
	switch r.URL.Path {
	case "/", "/healthz", "/readyz", "/v1/openapi.json":
		return true
	case sessionPath: // logging in and out
		return r.Method == http.MethodPost || r.Method == http.MethodDelete
	}
	return strings.HasPrefix(r.URL.Path, "/page/") || strings.HasPrefix(r.URL.Path, linksPath)
}

// check returns the client that sends a request.
func (g *guard) check(r *http.Request) (client string, err error) {
	// Proxies check the health under their own name for this machine.
	if r.URL.Path != "/healthz" && r.URL.Path != "/readyz" && !g.knows(r.Host) {
		return "", problemf(http.StatusMisdirectedRequest, "unknown host %.100q; use the server's address, or ask its operator to add this public name", r.Host)
	}
	// A page of another site must not use the server through its reader's browser.
	if err := g.origin.Check(r); err != nil {
		return "", problemf(http.StatusForbidden, "requests from pages of other sites are refused")
	}
	if len(g.tokens) == 0 || isOpen(r) {
		return anyone, nil
	}
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if c := g.tokens.find(strings.TrimSpace(token)); c != nil && strings.EqualFold(scheme, "Bearer") {
		return c.name, nil
	}
	if c, err := r.Cookie(sessionCookie); err == nil {
		if client, ok := g.tokens.clientOfSession(c.Value, time.Now()); ok {
			return client, nil
		}
	}
	return "", problemf(http.StatusUnauthorized, "send a valid token in the header Authorization: Bearer TOKEN")
}

// knows reports whether the server has the name in a Host header. Otherwise the name may belong to
// another site, whose owner lets it lead here. Numeric addresses cannot be misused in this way.
func (g *guard) knows(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.TrimSuffix(strings.Trim(host, "[]"), ".")
	return net.ParseIP(host) != nil || slices.ContainsFunc(g.names, func(n string) bool { return strings.EqualFold(n, host) })
}

type clientKey struct{}

// clientOf returns the client of a request that the guard has let through.
func clientOf(ctx context.Context) string {
	name, _ := ctx.Value(clientKey{}).(string)
	return name
}

// pace ends requests of clients that are too slow.
type pace struct {
	control  *http.ResponseController
	began    time.Time
	rate     int64
	patience time.Duration
}

func (l Limits) pace(w http.ResponseWriter) *pace {
	return &pace{http.NewResponseController(w), time.Now(), l.Rate, l.Patience}
}

// reading sets the time by which the client must send more, after it has sent n bytes.
func (p *pace) reading(n int64) {
	average := p.began.Add(p.patience + time.Duration(n/p.rate)*time.Second)
	if pause := time.Now().Add(p.patience); pause.Before(average) {
		average = pause
	}
	_ = p.control.SetReadDeadline(average) // always supported by net/http's servers
	_ = p.control.SetWriteDeadline(average.Add(p.patience))
}

// received ends the limit for reading. Otherwise it would cancel the request while it is answered.
func (p *pace) received() { _ = p.control.SetReadDeadline(time.Time{}) }

// writing sets the time by which the client must have read n more bytes.
func (p *pace) writing(n int64) {
	_ = p.control.SetWriteDeadline(time.Now().Add(p.patience + time.Duration(n/p.rate)*time.Second))
}
