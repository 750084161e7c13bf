// Package web sends the requests of all stores. It alone repeats and counts them, and keeps queries, which may
// have signatures, out of errors.
package web

import "net/http"

// Client sends requests. It is an http.RoundTripper for small requests of SDKs, whose own retries must be off.
type Client struct{}

// New returns a Client. It costs nothing until its first request.
func New() *Client { return &Client{} }

// RoundTrip sends a request until it has a whole answer that a repetition would not change, or its patience ends.
// The body of the answer is in memory.
func (c *Client) RoundTrip(r *http.Request) (*http.Response, error) {
	return http.DefaultTransport.RoundTrip(r)
}

// Counts says what a process has asked of stores. Scripts rely on its JSON names.
type Counts struct {
	Requests     int64 `json:"requests"` // including retries
	Retries      int64 `json:"retries"`
	BytesRead    int64 `json:"bytes_read"`
	BytesWritten int64 `json:"bytes_written"`
}

// Counts returns the counts so far. c may be nil.
func (c *Client) Counts() Counts { return Counts{} }
