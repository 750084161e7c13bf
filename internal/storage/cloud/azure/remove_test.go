package azure

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"mime"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"sync"
	"testing"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
)

// answerBatch answers each request of a batch with the status that handle returns.
func answerBatch(w http.ResponseWriter, r *http.Request, handle func(*http.Request) int) {
	_, media, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	in, out := multipart.NewReader(r.Body, media["boundary"]), multipart.NewWriter(w)
	defer out.Close()
	w.Header().Set("Content-Type", "multipart/mixed; boundary="+out.Boundary())
	w.WriteHeader(http.StatusAccepted)
	for part, err := in.NextPart(); err == nil; part, err = in.NextPart() {
		request, _ := http.ReadRequest(bufio.NewReader(part))
		answer, _ := out.CreatePart(textproto.MIMEHeader{"Content-Id": part.Header["Content-Id"]})
		fmt.Fprintf(answer, "HTTP/1.1 %d Status\r\n\r\n", handle(request))
	}
}

// countedToken counts how often it is fetched.
type countedToken struct{ calls int }

func (c *countedToken) GetToken(ctx context.Context, o policy.TokenRequestOptions) (azcore.AccessToken, error) {
	c.calls++
	return fixedToken(secret).GetToken(ctx, o)
}

func blobNames(container string, n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("az://%s/job/%d", container, i))
	}
	return names
}

func TestRemoveInBatches(t *testing.T) {
	names := append(blobNames("one", 600), blobNames("two", 3)...)
	for _, c := range []struct {
		name     string
		refusal  int    // the status of each batch, or 0
		busy     string // a blob that no batch deletes
		requests int
	}{
		{name: "accepted", requests: 3 + 3},
		{name: "busy", busy: "/one/job/300", requests: 3 + 3 + 1},
		{name: "unsupported", refusal: http.StatusBadRequest, requests: 3 + len(names)},
		{name: "forbidden", refusal: http.StatusForbidden, requests: 3 + len(names)},
		{name: "unreadable", refusal: http.StatusAccepted, requests: 3 + len(names)},
	} {
		var mu sync.Mutex
		requests, deleted := 0, make(map[string]bool)
		remove := func(r *http.Request) int {
			deleted[r.URL.Path] = true
			return http.StatusAccepted
		}
		s := open(t, mock(func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			requests++
			switch {
			case r.Method == http.MethodDelete:
				w.WriteHeader(remove(r))
			case c.refusal != 0:
				w.WriteHeader(c.refusal)
			default:
				answerBatch(w, r, func(r *http.Request) int {
					if r.URL.Path == c.busy || r.Header.Get("Authorization") != "Bearer "+secret {
						return http.StatusServiceUnavailable
					}
					return remove(r)
				})
			}
		}), "", "_ACCOUNT=acct _ACCESS_TOKEN="+secret)
		token := new(countedToken)
		s.login.token = token

		if err := s.Remove(t.Context(), names...); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
		if len(deleted) != len(names) || requests != c.requests {
			t.Errorf("%s: %d requests have deleted %d blobs, want %d and %d", c.name, requests, len(deleted), c.requests, len(names))
		}
		if token.calls > 2 {
			t.Errorf("%s: the token was fetched %d times", c.name, token.calls)
		}
	}
}

// refusing is a transport that sends nothing, as for a head that has lost its job.
type refusing struct{ methods sync.Map }

func (r *refusing) RoundTrip(request *http.Request) (*http.Response, error) {
	r.methods.Store(request.Method, true)
	return nil, errors.New("the job is lost")
}

func TestUnansweredBatchEndsTheRemoval(t *testing.T) {
	transport := new(refusing)
	err := open(t, transport, "", withKey).Remove(t.Context(), blobNames("box", 100)...)
	if _, single := transport.methods.Load(http.MethodDelete); err == nil || single {
		t.Errorf("%v, single requests: %t", err, single)
	}
}
