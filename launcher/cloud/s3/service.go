// Package s3 is a remote.Service.
package s3

import (
	"errors"

	"halorun/ranks/storage/remote"
	"halorun/ranks/storage/web"
)

// New returns the service. login is as for cloud.New.
func New(client *web.Client, login string, getenv func(string) string) (remote.Service, error) {
	return nil, errors.ErrUnsupported
}
