package web

import (
	"net/http"
	"strings"
	"time"
)

// For minutes after a role is assigned, some of Azure's servers accept it, and others answer as if
// it were missing. So such a refusal counts as an outage during the first minutes after the same
// right has worked. Keys and the user's own SAS tokens have no roles.

// missingRole is Azure's code for such a refusal.
const missingRole = "AuthorizationPermissionMismatch"

// proof is something that a server has accepted from this process.
type proof struct {
	server string
	what   string // a value of rights, or "token"
}

// rights has the right that a method needs. POST is left out: it asks for a delegation key, which
// proves no right to data, or sends a batch, which a server may always refuse.
var rights = map[string]string{
	http.MethodGet: "read", http.MethodHead: "read", http.MethodPut: "write", http.MethodDelete: "write",
}

// noteAccepted remembers when a server first let a request of this kind pass.
func (c *Client) noteAccepted(r *Request, a Answer) {
	if a.Status == http.StatusUnauthorized || a.Status == http.StatusForbidden {
		return
	}
	c.proofs.LoadOrStore(proof{a.server, rights[r.Method]}, time.Now())
	if strings.HasPrefix(r.Header.Get("Authorization"), "Bearer ") {
		c.proofs.LoadOrStore(proof{a.server, "token"}, time.Now())
	}
}

// HasNewRole reports whether this process has a right from a role that may not have reached all
// servers behind a name yet.
func (c *Client) HasNewRole(server, right string) bool {
	_, hasToken := c.proofs.Load(proof{server, "token"})
	since, worked := c.proofs.Load(proof{server, right})
	return hasToken && worked && time.Since(since.(time.Time)) < c.Patience.Outage
}

// lackedRight returns the right for which an answer names a missing role, or "". Deleting a version
// needs a higher role than other writes.
func lackedRight(r *Request, address string, a Answer) string {
	if a.Code != missingRole || strings.Contains(address, "versionid=") {
		return ""
	}
	return rights[r.Method]
}
