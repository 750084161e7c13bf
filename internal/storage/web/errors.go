package web

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"

	"halorun/internal/lazy"
	"halorun/internal/plaintext"
)

// Error means that a request got no usable answer, and that the Client has given up.
type Error struct {
	Name, Method  string
	Host          string // the host that sent the request; "" on the head
	Attempts      int
	Status        int // of the last answer; 0 if there was none
	Cause, Remedy string
}

func (e *Error) Error() string {
	often := ""
	if e.Attempts > 1 {
		often = fmt.Sprintf(" %d times", e.Attempts)
	}
	if e.Host != "" && e.Status == 0 { // other hosts may reach the store
		often += " on host " + e.Host
	}
	return fmt.Sprintf("%s: %s failed%s: %s; %s", e.Name, e.Method, often, e.Cause, e.Remedy)
}

// failure is the reason why one attempt has failed.
type failure struct {
	cause, remedy string
	final         bool // another attempt would fail, too
	flaw          bool // the server works, but its answer is wrong
	unsent        bool // the server has not seen the request
	stalled       bool
	lacks         string // as in Trouble
}

func (f *failure) Error() string { return f.cause }

// Fault returns the error with which Request.Receive rejects an answer, and asks for another attempt.
func Fault(cause string) error {
	return &failure{cause: cause, remedy: "check the server, and any proxy before it", flaw: true}
}

// diagnose describes an error of net/http. unsent says that there was no connection.
func diagnose(err error, host string, unsent bool) *failure {
	f := &failure{cause: Redact(err.Error()), remedy: "check the network, and try again", unsent: unsent}
	if unsent {
		f.remedy = "check the URL or endpoint, and the network"
	}
	var (
		known       *failure
		operation   *net.OpError
		lookup      *net.DNSError
		certificate *tls.CertificateVerificationError
		record      tls.RecordHeaderError
	)
	switch {
	case errors.As(err, &known):
		return known
	case errors.As(err, &certificate):
		f.cause = fmt.Sprintf("the certificate of %s is not trusted (%s)", host, Redact(strings.TrimPrefix(certificate.Err.Error(), "x509: ")))
		f.remedy, f.final = "check the URL, or name its authority in SSL_CERT_FILE", true
	case errors.As(err, &record) && unsent:
		f.cause, f.remedy, f.final = host+" does not speak https", "check the port, or use http://", true
	case errors.As(err, &operation) && operation.Op == "proxyconnect":
		f.cause, f.remedy = "the proxy is unreachable ("+Redact(operation.Err.Error())+")", "check HTTPS_PROXY, HTTP_PROXY and NO_PROXY"
	case errors.As(err, &lookup) && lookup.IsNotFound:
		f.cause = "unknown host " + lookup.Name
	case errors.Is(err, syscall.ECONNREFUSED):
		f.cause = host + " refuses the connection"
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE), errors.Is(err, http.ErrBodyReadAfterClose):
		f.cause = host + " closed the connection early"
	}
	return f
}

// errorCode returns the code in an error document of S3 or Azure, and "" for any other body.
func errorCode(body []byte) string {
	const blank = " \t\r\n\ufeff"
	body = bytes.TrimLeft(body, blank)
	if bytes.HasPrefix(body, []byte("<?xml")) {
		_, body, _ = bytes.Cut(body, []byte("?>"))
		body = bytes.TrimLeft(body, blank)
	}
	if !bytes.HasPrefix(body, []byte("<Error>")) && !bytes.HasPrefix(body, []byte("<Error ")) {
		return ""
	}
	_, body, _ = bytes.Cut(body, []byte("<Code>"))
	code, _, _ := bytes.Cut(body, []byte("</Code>"))
	if code := plainCode(string(code)); code != "" {
		return code
	}
	return "Error"
}

// plainCode returns "" for a code that is not one word, and so might hold a signature.
func plainCode(code string) string {
	if len(code) > 60 || !plaintext.IsWord(code, ".") {
		return ""
	}
	return code
}

var kmsAction = lazy.Regexp(`\bkms:[A-Z][A-Za-z]{3,40}\b`)

// MissingKMSRight returns the right of AWS KMS that a denial of S3 names, such as kms:Decrypt, or "".
func (a Answer) MissingKMSRight() string { return string(kmsAction().Find(a.Body)) }

// ExpiredOn returns the end of a SAS for a message, or "" unless that has passed.
func ExpiredOn(query string) string {
	v, _ := url.ParseQuery(query)
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", time.DateOnly} {
		if end, err := time.Parse(layout, v.Get("se")); err == nil && time.Since(end) > 0 {
			return end.UTC().Format("2006-01-02 at 15:04 UTC")
		}
	}
	return ""
}

var secrets = lazy.Regexp(`(?i)(://)[^/\s"]*@|\?[^\s"]+|\b(?:sig|signature|[\w-]*(?:token|credential|secret))=[^\s"]+`)

// Redact returns a text of a server or a library as one line, without queries, passwords and signatures.
func Redact(text string) string {
	text = secrets().ReplaceAllString(text, "$1")
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r <= ' ' || r == 0x7f }), " ")
}

// Clean returns the error of an SDK without secrets: the *Error in it, or else the same error with a redacted text.
func Clean(err error) error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	if err == nil {
		return nil
	}
	return redacted{err}
}

type redacted struct{ err error }

func (r redacted) Error() string        { return Redact(r.err.Error()) }
func (r redacted) Is(target error) bool { return errors.Is(r.err, target) }
