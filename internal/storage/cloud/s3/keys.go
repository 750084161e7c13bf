package s3

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"halorun/internal/storage/web"
)

const (
	roleTimeout    = 20 * time.Second
	processTimeout = 2 * time.Minute // the process may wait for a user
)

// These are values of keyring.source.
const (
	awsVariables    = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
	fsspecVariables = "FSSPEC_S3_KEY and FSSPEC_S3_SECRET"
)

var tokenVariables = map[string]string{awsVariables: "AWS_SESSION_TOKEN", fsspecVariables: "FSSPEC_S3_TOKEN"}

// keys have the names that a credential_process prints.
type keys struct {
	AccessKeyID, SecretAccessKey, SessionToken string
	Expiration                                 time.Time // zero if it is unknown
}

// keyring has the keys of one source, and renews temporary ones.
type keyring struct {
	source string // for messages
	fetch  func(context.Context) (keys, error)
	fixed  bool        // fetch always returns the same keys
	waiter *web.Client // waits for a source that fails; nil for fixed keys

	mutex   sync.Mutex
	current keys
	renewAt time.Time
}

// get returns empty keys if r is nil.
func (r *keyring) get(ctx context.Context) (keys, error) {
	if r == nil {
		return keys{}, nil
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.current.AccessKeyID != "" && (r.current.Expiration.IsZero() || time.Now().Before(r.renewAt)) {
		return r.current, nil
	}
	err := r.waiter.Renew(ctx, r.current.AccessKeyID != "", r.renew)
	return r.current, err
}

// renew fails only if no valid keys are left.
func (r *keyring) renew(ctx context.Context) error {
	k, err := r.fetch(web.Impatient(ctx))
	switch {
	case err == nil && (k.AccessKeyID == "" || k.SecretAccessKey == ""):
		err = fmt.Errorf("the credentials for S3 from %s lack the key's ID or its secret; give both", r.source)
	case err == nil && !k.Expiration.IsZero() && time.Until(k.Expiration) <= 0:
		err = fmt.Errorf("the credentials for S3 from %s expired at %s; renew them", r.source, k.Expiration.Format(time.RFC3339))
	case err == nil:
		r.current = k
	}
	// If a renewal fails, the old keys serve until they expire.
	left := time.Until(r.current.Expiration)
	if err != nil && left <= 0 {
		return err
	}
	r.renewAt = time.Now().Add(left / 2)
	return nil
}

func fixedKeys(source string, k keys) (*keyring, error) {
	r := &keyring{source: source, fixed: true, fetch: func(context.Context) (keys, error) { return k, nil }}
	_, err := r.get(context.Background())
	return r, err
}

// findKeys chooses the source of the keys. It returns nil for anonymous requests.
func findKeys(client http.RoundTripper, login string, getenv environment, p profile) (*keyring, error) {
	switch {
	case login == "instance-role":
		return instanceRole(client, getenv)
	case login == "anonymous" || isOn(getenv("AWS_NO_SIGN_REQUEST")) || isOn(getenv("FSSPEC_S3_ANON")):
		return nil, nil
	case getenv.value("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY") != "":
		// 'aws configure export-credentials' sets the time. Without it, the server notices the end.
		expiration, _ := time.Parse(time.RFC3339, getenv("AWS_CREDENTIAL_EXPIRATION"))
		return fixedKeys(awsVariables,
			keys{getenv("AWS_ACCESS_KEY_ID"), getenv("AWS_SECRET_ACCESS_KEY"), getenv("AWS_SESSION_TOKEN"), expiration})
	case getenv.value("FSSPEC_S3_KEY", "FSSPEC_S3_SECRET") != "":
		return fixedKeys(fsspecVariables,
			keys{AccessKeyID: getenv("FSSPEC_S3_KEY"), SecretAccessKey: getenv("FSSPEC_S3_SECRET"), SessionToken: getenv("FSSPEC_S3_TOKEN")})
	}
	source := fmt.Sprintf("the AWS profile %q", p.name)
	for _, key := range []string{"role_arn", "sso_session", "sso_start_url", "login_session"} {
		if p.values[key] != "" {
			return exportedKeys(getenv, source, p.name)
		}
	}
	if id := p.values["aws_access_key_id"]; id != "" {
		return fixedKeys(source, keys{AccessKeyID: id, SecretAccessKey: p.values["aws_secret_access_key"], SessionToken: p.values["aws_session_token"]})
	}
	if command := p.values["credential_process"]; command != "" {
		return credentialProcess("credential_process of "+source, "/bin/sh", "-c", command), nil
	}
	return nil, errors.New("no credentials for S3; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, " +
		"or use --login instance-role, or --login anonymous for public data")
}

// exportedKeys gets the keys of a profile from the AWS CLI, since roles and single sign-on need
// that program's cache and rules.
func exportedKeys(getenv environment, source, name string) (*keyring, error) {
	const command = "aws configure export-credentials"
	for _, folder := range filepath.SplitList(getenv("PATH")) {
		if aws, err := exec.LookPath(folder + "/aws"); err == nil && filepath.IsAbs(aws) {
			return credentialProcess(fmt.Sprintf("'%s' for %s", command, source), aws, "configure", "export-credentials", "--profile", name, "--format", "process"), nil
		}
	}
	return nil, fmt.Errorf("%s gets its keys from '%s', but aws is not in PATH; install the AWS CLI, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", source, command)
}

// credentialProcess never shows the command or its output, since both may have secrets.
func credentialProcess(source, program string, args ...string) *keyring {
	return &keyring{source: source, fetch: func(ctx context.Context) (k keys, err error) {
		ctx, cancel := context.WithTimeout(ctx, processTimeout)
		defer cancel()
		process := exec.CommandContext(ctx, program, args...)
		reader, writer := io.Pipe()
		process.Stdout, process.WaitDelay = writer, time.Second
		ended := make(chan error, 1)
		go func() { ended <- process.Run(); writer.Close() }()
		output, _ := io.ReadAll(io.LimitReader(reader, 1<<20))
		reader.Close()
		if err := <-ended; err != nil && !errors.Is(err, exec.ErrWaitDelay) {
			return k, fmt.Errorf("%s failed (%v); run it yourself to see why", source, err)
		}
		if json.Unmarshal(output, &k) != nil {
			return k, fmt.Errorf("%s did not print credentials as JSON; run it yourself to see why", source)
		}
		return k, nil
	}}
}

// instanceRole asks for the role of a pod, a container or an EC2 instance, in this order.
func instanceRole(client http.RoundTripper, getenv environment) (*keyring, error) {
	role := &credentials.IAM{Client: &http.Client{Transport: client}, Region: getenv.value("AWS_REGION", "AWS_DEFAULT_REGION")}
	role.EKSIdentity.TokenFile, role.EKSIdentity.RoleARN = getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), getenv("AWS_ROLE_ARN")
	role.Container.CredentialsRelativeURI = getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
	role.Container.CredentialsFullURI = getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")
	switch {
	case role.EKSIdentity.TokenFile != "":
		role.Endpoint = getenv.value("AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL")
	case role.Container.CredentialsRelativeURI != "" || role.Container.CredentialsFullURI != "":
	case isOn(getenv("AWS_EC2_METADATA_DISABLED")):
		return nil, errors.New("--login instance-role needs the metadata service; unset AWS_EC2_METADATA_DISABLED")
	default:
		role.Endpoint = strings.TrimRight(getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")
	}
	return &keyring{source: "the instance's role", fetch: func(ctx context.Context) (keys, error) {
		ctx, cancel := context.WithTimeout(ctx, roleTimeout)
		defer cancel()
		v, err := role.RetrieveWithCredContext(&credentials.CredContext{Context: ctx})
		if err != nil {
			reason := web.Redact(err.Error())
			if e, ok := errors.AsType[*web.Error](err); ok {
				reason = e.Cause
			}
			return keys{}, fmt.Errorf("--login instance-role got no credentials (%.200s); attach a role to this machine or container", reason)
		}
		return keys{v.AccessKeyID, v.SecretAccessKey, v.SessionToken, v.Expiration}, nil
	}}, nil
}
