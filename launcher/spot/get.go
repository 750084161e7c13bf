package spot

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const maxAnswer = 1 << 20

// get returns the body of an answer with status 200. It uses no proxy and follows no redirect. With
// net/http, the program that is sent to each host and started for each rank would be 1.4 MB larger.
func get(ctx context.Context, u *url.URL, limit time.Duration) ([]byte, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("no answer within %v", limit))
	defer cancel()
	dial := new(net.Dialer).DialContext
	if u.Scheme == "https" {
		dial = new(tls.Dialer).DialContext
	}
	conn, err := dial(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme)))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	if _, err := fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\nMetadata: true\r\nConnection: close\r\n\r\n", u.RequestURI(), u.Host); err != nil {
		return nil, err
	}
	body, err := readAnswer(textproto.NewReader(bufio.NewReader(io.LimitReader(conn, maxAnswer))))
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return body, nil
}

// readAnswer reads a response of HTTP/1.1 (RFC 9112).
func readAnswer(r *textproto.Reader) ([]byte, error) {
	status, err := r.ReadLine()
	if err != nil {
		return nil, err
	}
	if words := strings.Fields(status); len(words) < 2 || words[1] != "200" {
		return nil, fmt.Errorf("the answer is %.60q", status)
	}
	header, err := r.ReadMIMEHeader()
	switch length := header.Get("Content-Length"); {
	case err != nil:
		return nil, err
	case strings.EqualFold(header.Get("Transfer-Encoding"), "chunked"):
		return readChunks(r)
	case length != "":
		return readSized(r.R, length, 10)
	}
	return io.ReadAll(r.R)
}

func readChunks(r *textproto.Reader) (body []byte, err error) {
	for {
		line, err := r.ReadLine()
		if err != nil {
			return nil, err
		}
		if line == "" { // the end of the previous chunk
			continue
		}
		size, _, _ := strings.Cut(line, ";")
		chunk, err := readSized(r.R, size, 16)
		if err != nil || len(chunk) == 0 {
			return body, err
		}
		body = append(body, chunk...)
	}
}

func readSized(r io.Reader, size string, base int) ([]byte, error) {
	n, err := strconv.ParseUint(strings.TrimSpace(size), base, 64)
	if err != nil || n > maxAnswer {
		return nil, fmt.Errorf("the answer has the length %.20q; the limit is %d bytes", size, maxAnswer)
	}
	b := make([]byte, n)
	_, err = io.ReadFull(r, b)
	return b, err
}
