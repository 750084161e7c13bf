package azure

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	azservice "github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/service"
	"gopkg.in/ini.v1"
)

const publicHost = ".blob.core.windows.net"

// login has the credentials of a command. At most one of key, sas and token is set.
type login struct {
	source   string // names the credentials in messages
	account  string // may be "" if there is no key
	endpoint string // without a final slash; "" if no account is named
	emulator bool   // the endpoint has the account in its path

	key   *azservice.SharedKeyCredential
	sas   string
	token azcore.TokenCredential
}

func (l *login) anonymous() bool { return l.key == nil && l.sas == "" && l.token == nil }

// settings are the values of variables, of a connection string, or of the configuration of az.
type settings struct {
	from                        string // "" for single variables
	account, endpoint, key, sas string
}

var errNoLogin = errors.New("no credentials for az://; set AZURE_STORAGE_CONNECTION_STRING, or AZURE_STORAGE_ACCOUNT with " +
	"AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN, or use --login azure-cli, managed-identity or anonymous")

// findLogin chooses the credentials, without a request. Its errors never quote a value, which might be a secret in
// the wrong place.
func findLogin(source string, getenv func(string) string, o azcore.ClientOptions) (*login, error) {
	set, err := variables(getenv)
	if err != nil {
		return nil, err
	}
	l := &login{source: "anonymous access"}
	anonymous := source == "anonymous"
	switch {
	case anonymous:
	case source == "azure-cli" || source == "managed-identity":
		l.source, l.token, err = askedToken(source, getenv, o)
	case isTrue(getenv("AZURE_STORAGE_ANON")) || isTrue(getenv("AZURE_NO_SIGN_REQUEST")):
		anonymous = true
	case set.key == "" && set.sas == "":
		var name string
		if name, l.token, err = variableToken(getenv, o); l.token != nil {
			l.source = name
		}
	}
	if err != nil {
		return nil, err
	}
	needsSecret := !anonymous && l.token == nil
	if set.account == "" && set.endpoint == "" || needsSecret && set.key == "" && set.sas == "" {
		file, err := configuration(getenv)
		if err != nil {
			return nil, err
		}
		set.fillFrom(file)
	}
	if err := l.locate(set); err != nil || !needsSecret {
		return l, err
	}
	return l, l.takeSecret(set)
}

// fillFrom adds what the variables lack. It never gives one account the secret of another.
func (s *settings) fillFrom(file settings) {
	if s.account != "" && file.account != "" && s.account != file.account {
		return
	}
	if s.key == "" && s.sas == "" {
		s.key, s.sas, s.from = file.key, file.sas, file.from
	}
	s.account, s.endpoint = cmp.Or(s.account, file.account), cmp.Or(s.endpoint, file.endpoint)
}

func (l *login) locate(s settings) error {
	from := cmp.Or(s.from, "AZURE_STORAGE_ACCOUNT")
	if l.account = s.account; l.account != "" && !accountName().MatchString(l.account) {
		return fmt.Errorf("%s: the name of a storage account has 3 to 24 lower-case letters and digits", from)
	}
	if s.endpoint == "" {
		if l.account != "" {
			l.endpoint = "https://" + l.account + publicHost
		}
		return nil
	}
	u, err := url.Parse(s.endpoint)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
	if !isHTTP || u.User != nil || strings.ContainsAny(s.endpoint, "?#") {
		return fmt.Errorf("%s: the endpoint must be an http:// or https:// URL without a query or password", cmp.Or(s.from, "AZURE_STORAGE_SERVICE_ENDPOINT"))
	}
	l.endpoint = strings.TrimRight(u.String(), "/")
	name := strings.Trim(u.Path, "/")
	if l.emulator = name != ""; !l.emulator {
		name, _, _ = strings.Cut(u.Host, ".blob.")
	}
	if l.account == "" && accountName().MatchString(name) {
		l.account = name
	}
	if l.token != nil && u.Scheme != "https" {
		return fmt.Errorf("%s needs an endpoint with https://, not %s", l.source, l.endpoint)
	}
	return nil
}

func (l *login) takeSecret(s settings) (err error) {
	in := ""
	if s.from != "" {
		in = " in " + s.from
	}
	switch {
	case s.key != "":
		l.source = "the account key" + in
		if l.account == "" {
			return fmt.Errorf("%s needs the name of its account; set AZURE_STORAGE_ACCOUNT", l.source)
		}
		if l.key, err = azservice.NewSharedKeyCredential(l.account, s.key); err != nil {
			return fmt.Errorf("%s is not Base64; copy it from 'az storage account keys list'", l.source)
		}
	case s.sas != "":
		l.source, l.sas = "the SAS token"+in, strings.TrimPrefix(s.sas, "?")
		q, err := url.ParseQuery(l.sas)
		if err != nil || !q.Has("sig") || strings.ContainsFunc(l.sas, func(r rune) bool { return r <= ' ' || r == '#' || r > '~' }) {
			return fmt.Errorf("%s is invalid; it must be a query such as sv=…&sp=…&se=…", l.source)
		}
		if l.endpoint == "" {
			return fmt.Errorf("%s needs the name of its account; set AZURE_STORAGE_ACCOUNT", l.source)
		}
	default:
		return errNoLogin
	}
	return nil
}

func isTrue(value string) bool {
	return !slices.Contains([]string{"", "0", "f", "false", "n", "no", "off"}, strings.ToLower(value))
}

// first returns the value of the first of these variables that has one.
func first(getenv func(string) string, names ...string) string {
	for _, name := range names {
		if value := strings.TrimSpace(getenv(name)); value != "" {
			return value
		}
	}
	return ""
}

func variables(getenv func(string) string) (settings, error) {
	if text := first(getenv, "AZURE_STORAGE_CONNECTION_STRING"); text != "" {
		return parseConnection("AZURE_STORAGE_CONNECTION_STRING", text)
	}
	return settings{
		account:  first(getenv, "AZURE_STORAGE_ACCOUNT", "AZURE_STORAGE_ACCOUNT_NAME"),
		endpoint: first(getenv, "AZURE_STORAGE_SERVICE_ENDPOINT"),
		key:      first(getenv, "AZURE_STORAGE_KEY", "AZURE_STORAGE_ACCOUNT_KEY", "AZURE_STORAGE_ACCESS_KEY"),
		sas:      first(getenv, "AZURE_STORAGE_SAS_TOKEN"),
	}, nil
}

// The account that every Azurite has. Microsoft publishes its key.
const (
	developmentAccount = "devstoreaccount1"
	developmentKey     = "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw=="
)

func parseConnection(from, text string) (settings, error) {
	fields := map[string]string{}
	for field := range strings.SplitSeq(text, ";") {
		name, value, ok := strings.Cut(field, "=")
		if !ok && strings.TrimSpace(field) != "" {
			return settings{}, fmt.Errorf("%s: a connection string consists of NAME=VALUE with semicolons between them", from)
		}
		fields[strings.ToLower(strings.TrimSpace(name))] = strings.TrimSpace(value)
	}
	if isTrue(fields["usedevelopmentstorage"]) {
		host := strings.TrimRight(cmp.Or(fields["developmentstorageproxyuri"], "http://127.0.0.1"), "/")
		return settings{from: from, account: developmentAccount, key: developmentKey, endpoint: host + ":10000/" + developmentAccount}, nil
	}
	s := settings{from: from, account: fields["accountname"], endpoint: fields["blobendpoint"], key: fields["accountkey"], sas: fields["sharedaccesssignature"]}
	if s.endpoint == "" && s.account == "" {
		return settings{}, fmt.Errorf("%s: the connection string needs AccountName or BlobEndpoint", from)
	}
	if s.endpoint == "" {
		s.endpoint = cmp.Or(fields["defaultendpointsprotocol"], "https") + "://" + s.account + ".blob." + cmp.Or(fields["endpointsuffix"], "core.windows.net")
	}
	return s, nil
}

// configuration returns what 'az config set storage.…' has stored.
func configuration(getenv func(string) string) (settings, error) {
	folder := getenv("AZURE_CONFIG_DIR")
	if folder == "" {
		if getenv("HOME") == "" {
			return settings{}, nil
		}
		folder = filepath.Join(getenv("HOME"), ".azure")
	}
	name := filepath.Join(folder, "config")
	text, err := readSmall(name)
	if errors.Is(err, fs.ErrNotExist) {
		return settings{}, nil
	} else if err != nil {
		return settings{}, err
	}
	file, err := ini.LoadSources(ini.LoadOptions{IgnoreInlineComment: true, InsensitiveKeys: true, SkipUnrecognizableLines: true}, text)
	if err != nil {
		return settings{}, fmt.Errorf("%s is not an INI file; check it with 'az config get'", name)
	}
	values := file.Section("storage").KeysHash()
	if text := values["connection_string"]; text != "" {
		return parseConnection(name, text)
	}
	return settings{from: name, account: values["account"], endpoint: values["service_endpoint"], key: values["key"], sas: values["sas_token"]}, nil
}

func readSmall(name string) ([]byte, error) {
	const most = 1 << 20
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, most+1))
	if len(text) > most {
		return nil, fmt.Errorf("%s is larger than 1 MiB", name)
	}
	return text, err
}
