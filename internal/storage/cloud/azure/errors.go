package azure

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
)

// denied is an fs.ErrPermission.
type denied string

func (d denied) Error() string      { return string(d) }
func (denied) Is(target error) bool { return target == fs.ErrPermission }

func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return fmt.Sprintf("%.200s", strings.TrimRight(line, ". \r"))
}

// Explain implements remote.Service.
func (s *service) Explain(n remote.Need, status int, code string) error {
	p, err := s.findPrefix(n.Name)
	if err != nil {
		return err
	}
	action := "read"
	if n.Write {
		action = "write"
	}
	return fmt.Errorf("%s: %w", n.Name, s.reason(p, action, status, code))
}

// failure turns an error of the SDK, which has many lines and the request's query, into one line. action is read,
// list, write, delete or sign.
func (s *service) failure(p place, action string, err error) error {
	if err == nil {
		return nil
	}
	if answer, ok := errors.AsType[*azcore.ResponseError](err); ok {
		err = s.reason(p, action, answer.StatusCode, answer.ErrorCode)
	} else if d, ok := errors.AsType[denied](err); ok {
		err = d
	} else if lost, ok := errors.AsType[*web.Error](err); ok {
		named := *lost
		named.Name = p.address
		return &named
	} else {
		err = web.Clean(err)
	}
	return fmt.Errorf("%s: %w", p.address, err)
}

// codeOf returns Azure's code in an error of the SDK, or "".
func codeOf(err error) string {
	if answer, ok := errors.AsType[*azcore.ResponseError](err); ok {
		return answer.ErrorCode
	}
	return ""
}

func (s *service) reason(p place, action string, status int, code string) error {
	answer := strings.TrimSpace(fmt.Sprintf("status %d %s", status, firstLine(code)))
	refused := status == http.StatusUnauthorized || status == http.StatusForbidden
	// Azure hides a private container from anonymous requests.
	if s.login.anonymous() && (refused || code == "ResourceNotFound" || code == "PublicAccessNotPermitted") {
		return denied(fmt.Sprintf("the container is missing or does not let the public %s (%s); check its name, or use credentials", action, answer))
	}
	switch code {
	case "ContainerNotFound", "ContainerBeingDeleted":
		return fmt.Errorf("container %s not found in the account %s; check its name, or create it with 'az storage container create'", p.container, p.name)
	case "ResourceNotFound", "AccountIsDisabled":
		return fmt.Errorf("the account %s or its container %s is unavailable (%s); check their names", p.name, p.container, answer)
	case "InvalidBlockList":
		return storage.ErrPartsLost
	case "InvalidBlobOrBlock", "InvalidBlockId":
		return fmt.Errorf("another program has left uncommitted blocks under this name (%s); delete the blob with 'az storage blob delete', or use another name", answer)
	case "BlockCountExceedsLimit":
		return errors.New("unfinished uploads have left too many blocks under this name; remove their jobs, delete the blob, or use another name")
	case "InvalidBlobType":
		return errors.New("an append or page blob has this name; delete it, or use another name")
	case "BlobArchived", "BlobBeingRehydrated":
		return errors.New("the blob is in the archive tier; rehydrate it with 'az storage blob set-tier', and wait until that has finished")
	case "LeaseIdMissing":
		return errors.New("another program holds a lease on the blob; wait, or end it with 'az storage blob lease break'")
	case "BlobImmutableDueToPolicy", "BlobImmutableDueToLegalHold":
		return denied("a retention policy or legal hold protects the blob; use another name")
	case "InvalidUri", "InvalidResourceName", "OutOfRangeInput":
		return fmt.Errorf("the account %s does not accept this name (%s); check the endpoint, or use another name", p.name, answer)
	case "KeyBasedAuthenticationNotPermitted":
		return denied(fmt.Sprintf("the account %s does not accept keys or SAS tokens made from them; use --login azure-cli or managed-identity", p.name))
	}
	switch {
	case refused:
		return s.refusal(p, action, code, answer)
	case status == http.StatusNotFound && (code == "" || code == "BlobNotFound" || code == "PathNotFound"):
		return fs.ErrNotExist
	}
	return fmt.Errorf("cannot %s: Azure answers with %s", action, answer)
}

// refusal explains status 401 and 403.
func (s *service) refusal(p place, action, code, answer string) error {
	l := s.login
	if end := web.ExpiredOn(l.sas); end != "" {
		return denied(fmt.Sprintf("%s expired on %s (%s); use a new token", l.source, end, answer))
	}
	if !strings.HasPrefix(code, "Authorization") || !strings.HasSuffix(code, "Mismatch") {
		check := "check the key, the account's name"
		if l.sas != "" {
			check = "check the token's container and expiry"
		} else if l.token != nil {
			check = "check the tenant, the account's name"
		}
		return denied(fmt.Sprintf("the account %s rejects %s (%s); %s, the account's firewall and this machine's clock", p.name, l.source, answer, check))
	}
	remedy := "check the account's settings"
	switch {
	case l.sas != "":
		remedy = "use a token for this container with the permissions " + map[string]string{"read": "r", "list": "rl", "write": "rwdl", "delete": "rwdl"}[action]
	case l.token != nil:
		role := "Contributor"
		if action != "write" && action != "delete" {
			role = "Reader (to write: Contributor)"
		}
		remedy = fmt.Sprintf("assign it the role Storage Blob Data %s on the account %s, and wait some minutes", role, p.name)
	}
	if action == "sign" {
		action = "get a user delegation key"
	}
	return denied(fmt.Sprintf("%s has no right to %s (%s); %s", l.source, action, answer, remedy))
}
