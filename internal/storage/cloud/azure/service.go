// Package azure is the remote.Service of Azure Blob storage.
package azure

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf16"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	azservice "github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/service"
	"golang.org/x/sync/errgroup"

	"halorun/internal/lazy"
	"halorun/internal/plaintext"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
)

// apiVersion replaces the SDK's own version, which emulators and some regions do not know yet.
const apiVersion = "2021-12-02"

// parallel is the number of small requests that one call has under way.
const parallel = 16

type service struct {
	options azcore.ClientOptions
	login   *login
	waiter  *web.Client // waits for a delegation key; may be nil
	now     func() time.Time

	mu       sync.Mutex
	accounts map[string]*account // by name
}

// account is a storage account with the credentials for it.
type account struct {
	name   string
	client *azservice.Client

	emptyBatches sync.Map // by container: a *container.BatchBuilder

	mu         sync.Mutex
	delegation delegation
}

// New returns the service. login is "" or one of cloud.Logins. It sends no request.
func New(client *web.Client, login string, getenv func(string) string) (remote.Service, error) {
	s, err := newService(client, login, getenv)
	if err != nil {
		return nil, err
	}
	s.waiter = client
	if t, ok := s.login.token.(*tokens); ok {
		t.waiter = client
	}
	return s, nil
}

func newService(transport http.RoundTripper, source string, getenv func(string) string) (*service, error) {
	s := &service{now: time.Now, accounts: map[string]*account{}}
	s.options = azcore.ClientOptions{Transport: sender{transport}, Retry: policy.RetryOptions{MaxRetries: 1, RetryDelay: -1, ShouldRetry: web.IsStale}}
	var err error
	s.login, err = findLogin(source, getenv, s.options)
	return s, err
}

type sender struct{ http.RoundTripper }

func (s sender) Do(r *http.Request) (*http.Response, error) { return s.RoundTrip(r) }

type pinVersion struct{}

func (pinVersion) Do(r *policy.Request) (*http.Response, error) {
	r.Raw().Header["x-ms-version"] = []string{apiVersion} // the SDK spells the key in lower case
	return r.Next()
}

// account returns the account with this name, or that of the variables for "".
func (s *service) account(name string) (*account, error) {
	l := s.login
	endpoint := l.endpoint
	switch {
	case name == "" && endpoint == "":
		return nil, errors.New("the storage account is unknown; set AZURE_STORAGE_ACCOUNT, or write az://ACCOUNT" + publicHost + "/CONTAINER/…")
	case name == "" || name == l.account:
		name = l.account
	case l.key != nil || l.sas != "":
		return nil, fmt.Errorf("%s is not for the account %s; use --login azure-cli or a service principal for several accounts", l.source, name)
	default:
		endpoint = "https://" + name + publicHost
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.accounts[name]; a != nil {
		return a, nil
	}
	a := &account{name: name}
	o := &azservice.ClientOptions{ClientOptions: s.options}
	o.PerCallPolicies = []policy.Policy{pinVersion{}, cutPlain{}}
	var err error
	switch endpoint += "/"; {
	case l.key != nil:
		a.client, err = azservice.NewClientWithSharedKeyCredential(endpoint, l.key, o)
	case l.token != nil:
		a.client, err = azservice.NewClient(endpoint, l.token, o)
	case l.sas != "":
		a.client, err = azservice.NewClientWithNoCredential(endpoint+"?"+l.sas, o)
	default:
		a.client, err = azservice.NewClientWithNoCredential(endpoint, o)
	}
	if err == nil {
		s.accounts[name] = a
	}
	return a, err
}

// place is what an address means.
type place struct {
	*account
	address, container, key string
}

func (p place) containerClient() *container.Client { return p.client.NewContainerClient(p.container) }

func (p place) blob() *blockblob.Client { return p.containerClient().NewBlockBlobClient(p.key) }

var (
	accountName   = lazy.Regexp(`^[a-z0-9]{3,24}$`)
	containerName = lazy.Regexp(`^([a-z0-9][a-z0-9-]{1,61}[a-z0-9]|\$[a-z]+)$`)
)

// findPrefix resolves an address whose key may be any text.
func (s *service) findPrefix(address string) (p place, err error) {
	p.address = address
	p.container, p.key = storage.Split(address)
	var name string
	if host, rest, ok := strings.Cut(p.container, publicHost+"/"); ok && accountName().MatchString(host) {
		name, p.container = host, rest
	}
	if !containerName().MatchString(p.container) {
		return p, fmt.Errorf("%q: invalid container name; after az:// come 3 to 63 lower-case letters, digits or hyphens", address)
	}
	if p.account, err = s.account(name); err != nil {
		return p, fmt.Errorf("%s: %w", address, err)
	}
	return p, nil
}

// find resolves the address of a blob.
func (s *service) find(address string) (place, error) {
	p, err := s.findPrefix(address)
	if err != nil {
		return p, err
	}
	if p.key == "" {
		return p, fmt.Errorf("%s is a container; add the name of a blob: %w", address, fs.ErrNotExist)
	}
	if flaw := flawOf(p.key, s.login.emulator && p.name == s.login.account); flaw != "" {
		if !plaintext.IsLine(address) {
			address = strconv.Quote(address)
		}
		return p, fmt.Errorf("%s: Azure %s; use another name", address, flaw)
	}
	return p, nil
}

// flawOf says why a request for this key would fail or reach another blob, or returns "". Emulators keep dots.
func flawOf(key string, emulator bool) string {
	switch {
	case strings.Contains(key, `\`):
		return "turns a backslash into a slash"
	case !plaintext.IsLine(key):
		return "allows only UTF-8 without control characters in names"
	case len(key) > 1024 && len(utf16.Encode([]rune(key))) > 1024:
		return "allows at most 1,024 characters in a name"
	case key == "." || key == "..", !emulator && strings.Contains(key+"/", "./"):
		return "drops dots before a slash and at the end of a name"
	}
	return ""
}

// each calls do for all items, several at a time, until one call fails.
func each[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(parallel)
	for _, item := range items {
		if running.Err() == nil {
			g.Go(func() error { return do(running, item) })
		}
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return context.Cause(ctx)
}

// Shorten returns an address without the name of the account if that is the configured one.
func (s *service) Shorten(address string) string {
	if rest, ok := strings.CutPrefix(address, "az://"+s.login.account+publicHost+"/"); ok {
		return "az://" + rest
	}
	return address
}
