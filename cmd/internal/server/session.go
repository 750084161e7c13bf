package server

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const (
	sessionPath   = "/v1/session"
	sessionCookie = "halorun"
	sessionTime   = 30 * 24 * time.Hour
)

// logIn gives a browser a cookie for a token. Wrong tokens are answered at once: they are too long to
// be guessed, and the header Authorization could be used to try them, too.
func (s *Server) logIn(w http.ResponseWriter, r *http.Request) error {
	var login struct {
		Token string `json:"token"`
	}
	if err := s.readJSON(w, r, maxLogin, &login); err != nil {
		return err
	}
	if len(s.Tokens) > 0 {
		c := s.Tokens.find(login.Token)
		if c == nil {
			return problemf(http.StatusUnauthorized, "the server does not know this token")
		}
		http.SetCookie(w, s.cookie(r, c.session(time.Now().Add(sessionTime).Unix()), int(sessionTime/time.Second)))
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

const maxLogin = 64 << 10 // bytes

// session answers with the client that is logged in, and what the page may offer.
func (s *Server) session(w http.ResponseWriter, r *http.Request) error {
	return writeJSON(w, http.StatusOK, map[string]any{"client": clientOf(r.Context()), "tokens": len(s.Tokens) > 0, "index": s.Index != nil})
}

// logOut deletes the cookie.
func (s *Server) logOut(w http.ResponseWriter, r *http.Request) error {
	http.SetCookie(w, s.cookie(r, "", -1))
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (s *Server) cookie(r *http.Request, value string, seconds int) *http.Cookie {
	return &http.Cookie{
		Name: sessionCookie, Value: value, Path: cmp.Or(s.BasePath, "/"), MaxAge: seconds, HttpOnly: true, SameSite: http.SameSiteStrictMode,
		Secure: r.TLS != nil || strings.EqualFold(r.Header.Get("X-Forwarded-Proto"), "https"),
	}
}

// session returns the value of a client's cookie: when the session ends, and a signature of that with
// the client's name. Its key is the sum of the client's token. So every server with the same tokens
// knows the session, and it ends with the token.
func (c *client) session(end int64) string {
	text := strconv.FormatInt(end, 10)
	mac := hmac.New(sha256.New, c.sum[:])
	mac.Write([]byte("halorun session " + text + " " + c.name)) // never fails
	return text + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// clientOfSession returns the client that has got a cookie with the given value, unless its session
// has ended.
func (t Tokens) clientOfSession(value string, now time.Time) (name string, ok bool) {
	text, _, _ := strings.Cut(value, ".")
	end, err := strconv.ParseInt(text, 10, 64)
	if err != nil || end <= now.Unix() {
		return "", false
	}
	for _, c := range t {
		if hmac.Equal([]byte(value), []byte(c.session(end))) {
			return c.name, true
		}
	}
	return "", false
}
