// Package cloud gives the launcher its way to Azure Blob, S3 and the web. Only it and the packages below it have
// credentials and link SDKs.
package cloud

import (
	"context"
	"sync"

	"halorun/internal/secret"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/cloud/azure"
	"halorun/internal/storage/cloud/s3"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
)

// Logins are the sources of credentials that are asked only on request.
var Logins = []string{"anonymous", "azure-cli", "managed-identity", "instance-role"}

// Access has the stores of one command.
type Access struct {
	anywhere.Store
	web   *webService
	azure func() (remote.Service, error)
}

// New returns an Access. It reads no credentials and sends nothing until an address is used. login is "" or one of
// Logins.
func New(login string, getenv func(string) string) *Access {
	client, urls := web.New(), newWebService()
	services := map[string]func() (remote.Service, error){
		"az": sync.OnceValues(func() (remote.Service, error) { return azure.New(client, login, getenv) }),
		"s3": sync.OnceValues(func() (remote.Service, error) { return s3.New(client, login, getenv) }),
	}
	a := &Access{anywhere.Store{Remote: remote.New(client, func(_ context.Context, address string) (remote.Service, error) {
		secret.Guard()
		if service := services[storage.Scheme(address)]; service != nil {
			return service()
		}
		return urls, nil
	})}, urls, services["az"]}
	a.Remote.Admit = a.Admit
	return a
}
