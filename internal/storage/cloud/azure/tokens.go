package azure

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"halorun/internal/lazy"
	"halorun/internal/storage/web"
)

// askedToken returns the source of tokens that --login names, and its name in messages.
func askedToken(source string, getenv func(string) string, o azcore.ClientOptions) (string, azcore.TokenCredential, error) {
	if source == "azure-cli" {
		c, err := azidentity.NewAzureCLICredential(nil)
		return explained("the login of az", "run 'az login'", "", c, err)
	}
	options := &azidentity.ManagedIdentityCredentialOptions{ClientOptions: o}
	if id := first(getenv, "AZURE_CLIENT_ID"); id != "" {
		options.ID = azidentity.ClientID(id)
	}
	c, err := azidentity.NewManagedIdentityCredential(options)
	return explained("the managed identity", "give this Azure machine one with 'az vm identity assign'", "", c, err)
}

// variableToken returns the source of tokens that variables describe, or nil.
func variableToken(getenv func(string) string, o azcore.ClientOptions) (string, azcore.TokenCredential, error) {
	if token := first(getenv, "AZURE_STORAGE_ACCESS_TOKEN"); token != "" {
		return "the token in AZURE_STORAGE_ACCESS_TOKEN", fixedToken(token), nil
	}
	get := func(name string) string { return first(getenv, "AZURE_STORAGE_"+name, "AZURE_"+name) }
	tenant, client := get("TENANT_ID"), get("CLIENT_ID")
	secret, certificate, assertion := get("CLIENT_SECRET"), get("CLIENT_CERTIFICATE_PATH"), get("FEDERATED_TOKEN_FILE")
	if secret == "" && certificate == "" && assertion == "" {
		return "", nil, nil
	}
	if tenant == "" || client == "" {
		return "", nil, errors.New("a service principal needs AZURE_TENANT_ID and AZURE_CLIENT_ID")
	}
	// Discovery would ask Microsoft's public cloud about the authority, even if that is another.
	const noDiscovery = true
	o.Cloud.ActiveDirectoryAuthorityHost = first(getenv, "AZURE_AUTHORITY_HOST")
	var c azcore.TokenCredential
	var err error
	switch {
	case secret != "":
		c, err = azidentity.NewClientSecretCredential(tenant, client, secret,
			&azidentity.ClientSecretCredentialOptions{ClientOptions: o, DisableInstanceDiscovery: noDiscovery})
	case certificate != "":
		c, err = fromCertificate(tenant, client, certificate, getenv("AZURE_CLIENT_CERTIFICATE_PASSWORD"),
			&azidentity.ClientCertificateCredentialOptions{ClientOptions: o, DisableInstanceDiscovery: noDiscovery})
	default:
		c, err = azidentity.NewWorkloadIdentityCredential(&azidentity.WorkloadIdentityCredentialOptions{
			ClientOptions: o, DisableInstanceDiscovery: noDiscovery, TenantID: tenant, ClientID: client, TokenFilePath: assertion})
	}
	return explained("the service principal", "check AZURE_TENANT_ID, AZURE_CLIENT_ID and its secret", secret, c, err)
}

func fromCertificate(tenant, client, file, password string, o *azidentity.ClientCertificateCredentialOptions) (azcore.TokenCredential, error) {
	text, err := readSmall(file)
	if err != nil {
		return nil, err
	}
	chain, key, err := azidentity.ParseCertificates(text, []byte(password))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return azidentity.NewClientCertificateCredential(tenant, client, chain, key, o)
}

type fixedToken string

func (t fixedToken) GetToken(context.Context, policy.TokenRequestOptions) (azcore.AccessToken, error) {
	return azcore.AccessToken{Token: string(t), ExpiresOn: time.Now().Add(time.Hour)}, nil
}

// tokens gives a source of tokens a deadline, and errors of one line.
type tokens struct {
	source               azcore.TokenCredential
	name, remedy, secret string
	waiter               *web.Client // waits for a source that fails; may be nil
	worked               atomic.Bool
}

// explained wraps a new credential so that its errors give its name and a remedy, and never show
// the secret. err is the error of creating the credential.
func explained(name, remedy, secret string, c azcore.TokenCredential, err error) (string, azcore.TokenCredential, error) {
	t := &tokens{source: c, name: name, remedy: remedy, secret: secret}
	if err != nil {
		return name, nil, t.failure(err)
	}
	return name, t, nil
}

func (t *tokens) GetToken(ctx context.Context, o policy.TokenRequestOptions) (token azcore.AccessToken, err error) {
	err = t.waiter.Renew(ctx, t.worked.Load(), func(ctx context.Context) (err error) {
		token, err = t.fetch(ctx, o)
		return err
	})
	if err == nil {
		t.worked.Store(true)
	}
	return token, err
}

func (t *tokens) fetch(ctx context.Context, o policy.TokenRequestOptions) (azcore.AccessToken, error) {
	// Outside Azure, the address of managed identities often does not answer at all.
	limited, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	token, err := t.source.GetToken(limited, o)
	if err != nil && ctx.Err() == nil {
		err = t.failure(err)
	}
	return token, err
}

// reasonInText finds the reason among the many lines of an error of azidentity.
var reasonInText = lazy.Regexp(`(AADSTS\d+: [^."\\\n]*)|"error_description": *"([^"\\\n]*)`)

func (t *tokens) failure(err error) error {
	text := err.Error()
	if t.secret != "" {
		text = strings.ReplaceAll(text, t.secret, "…")
	}
	if m := reasonInText().FindStringSubmatch(text); m != nil {
		text = m[1] + m[2]
	}
	return denied(fmt.Sprintf("cannot get a token for %s (%s); %s", t.name, firstLine(text), t.remedy))
}
