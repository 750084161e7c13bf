package azure

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"
	azservice "github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/service"

	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
)

const (
	grantLife = time.Hour
	keyLife   = 12 * time.Hour
	// skew is how far Azure lets the clock of a client differ from its own.
	skew = 15 * time.Minute
)

// Sign implements remote.Service.
func (s *service) Sign(ctx context.Context, n remote.Need) (remote.Grant, error) {
	find, right := s.find, "r"
	if n.Write {
		find, right = s.findWritable, "w"
	}
	p, err := find(n.Name)
	if err != nil {
		return remote.Grant{}, err
	}
	// Without a version, Azure treats an anonymous request by the rules of 2009.
	g := remote.Grant{URL: p.blob().URL(), Header: http.Header{"X-Ms-Version": {apiVersion}}}
	add := func(query string) {
		if strings.Contains(g.URL, "?") {
			g.URL += "&" + query
		} else {
			g.URL += "?" + query
		}
	}
	if s.login.key != nil || s.login.token != nil {
		query, err := s.signature(ctx, p, right)
		if err != nil {
			return remote.Grant{}, err
		}
		add(query)
		g.Life = grantLife
	}
	if n.Write && n.Probe {
		add("comp=block&blockid=-") // which is not Base64
	} else if n.Write && n.Upload == "" {
		g.Header.Set("X-Ms-Blob-Type", "BlockBlob")
	} else if n.Write {
		if err := checkParts(n.Name, n.Upload, n.Part); err != nil {
			return remote.Grant{}, err
		}
		add("comp=block&blockid=" + url.QueryEscape(block{n.Upload, n.Part}.id()))
	}
	return g, nil
}

// findWritable resolves the address of a blob that is to be written. It refuses anonymous access.
func (s *service) findWritable(address string) (place, error) {
	p, err := s.find(address)
	if err == nil && s.login.anonymous() {
		err = fmt.Errorf("%s: %w", address, denied("Azure allows no anonymous writes; use credentials"))
	}
	return p, err
}

// signature returns a SAS for one blob.
func (s *service) signature(ctx context.Context, p place, right string) (string, error) {
	now := s.now().UTC()
	v := sas.BlobSignatureValues{
		Version: apiVersion, ContainerName: p.container, BlobName: p.key, Permissions: right,
		// An account with an expiration policy demands a start.
		StartTime: now.Add(-skew), ExpiryTime: now.Add(grantLife + skew),
	}
	if strings.HasPrefix(p.client.URL(), "https:") {
		v.Protocol = sas.ProtocolHTTPS
	}
	if s.login.key != nil {
		q, err := v.SignWithSharedKey(s.login.key)
		return q.Encode(), err
	}
	d, err := s.delegate(ctx, p, now, v.ExpiryTime)
	if err != nil {
		return "", err
	}
	return d.sign(p.name, v), nil
}

// delegation is a user delegation key, as Azure sends it.
type delegation struct {
	SignedOid, SignedTid, SignedService, SignedVersion string
	SignedStart, SignedExpiry                          time.Time
	Value                                              string

	secret []byte
}

// delegate returns a key that is valid until the given time. It asks for a new one twice a day.
func (s *service) delegate(ctx context.Context, p place, now, until time.Time) (delegation, error) {
	a := p.account
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.delegation.SignedExpiry.After(until) {
		return a.delegation, nil
	}
	if a.name == "" {
		return delegation{}, fmt.Errorf("%s: the name of the storage account is unknown; set AZURE_STORAGE_ACCOUNT", p.address)
	}
	var answer *http.Response
	period := azservice.KeyInfo{Start: new(stamp(now.Add(-skew))), Expiry: new(stamp(now.Add(keyLife)))}
	err := s.waiter.Renew(ctx, a.delegation.secret != nil, func(ctx context.Context) error {
		_, err := a.client.GetUserDelegationCredential(policy.WithCaptureResponse(web.Impatient(ctx), &answer), period, nil)
		return s.failure(p, "sign", err)
	})
	if err != nil {
		return delegation{}, err
	}
	var d delegation
	body, err := runtime.Payload(answer)
	if err == nil {
		err = xml.Unmarshal(body, &d)
	}
	if err == nil {
		d.secret, err = base64.StdEncoding.DecodeString(d.Value)
	}
	if err != nil || len(d.secret) == 0 {
		return delegation{}, fmt.Errorf("%s: the answer has no valid user delegation key; check the endpoint", p.address)
	}
	a.delegation = d
	return d, nil
}

func stamp(t time.Time) string { return t.UTC().Format(sas.TimeFormat) }

// sign returns a user delegation SAS. The SDK can sign only for its own version of the API, and mistakes the first
// label of any host for the account.
func (d delegation) sign(account string, v sas.BlobSignatureValues) string {
	fields := [][2]string{
		{"sp", v.Permissions}, {"st", stamp(v.StartTime)}, {"se", stamp(v.ExpiryTime)},
		{"", "/blob/" + account + "/" + v.ContainerName + "/" + v.BlobName},
		{"skoid", d.SignedOid}, {"sktid", d.SignedTid}, {"skt", stamp(d.SignedStart)}, {"ske", stamp(d.SignedExpiry)},
		{"sks", d.SignedService}, {"skv", d.SignedVersion}, {"saoid"}, {"suoid"}, {"scid"}, {"sip"},
		{"spr", string(v.Protocol)}, {"sv", v.Version}, {"sr", "b"}, {"snapshot"}, {"ses"},
		{"rscc"}, {"rscd"}, {"rsce"}, {"rscl"}, {"rsct"},
	}
	query, lines := url.Values{}, make([]string, len(fields))
	for i, f := range fields {
		lines[i] = f[1]
		if f[0] != "" && f[1] != "" {
			query.Set(f[0], f[1])
		}
	}
	mac := hmac.New(sha256.New, d.secret)
	mac.Write([]byte(strings.Join(lines, "\n")))
	query.Set("sig", base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	return query.Encode()
}
