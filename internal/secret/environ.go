package secret

import (
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// credentials begin the names of the variables that let their holder into a store.
var credentials = []string{
	"AZURE_STORAGE_", "AZURE_CLIENT_SECRET", "AZURE_CLIENT_CERTIFICATE", "AZURE_FEDERATED_TOKEN", "AZURE_PASSWORD", "AZURE_SAS",
	"IDENTITY_HEADER", "MSI_SECRET",
	"AWS_ACCESS_KEY", "AWS_SECRET_", "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN", "AWS_WEB_IDENTITY_TOKEN", "AWS_CONTAINER_",
	"FSSPEC_S3", "FSSPEC_AZ", "FSSPEC_ABFS", "MINIO_ACCESS_KEY", "MINIO_SECRET_KEY", "MINIO_ROOT_", "MC_HOST_",
}

// The environment belongs to the process, and so do the rules for passing it on.
var (
	passed  sync.Map // names
	guarded atomic.Bool
)

// IsCredential reports whether a variable, given as NAME or NAME=VALUE, holds credentials.
func IsCredential(variable string) bool {
	return slices.ContainsFunc(credentials, func(start string) bool { return strings.HasPrefix(variable, start) })
}

// Pass lets all children inherit a variable, because the user has named it.
func Pass(name string) { passed.Store(name, true) }

// Environ returns the environment for Halorun's own children, such as ranks, ssh and srun. It has no credentials.
func Environ() []string {
	return slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		_, named := passed.Load(name)
		return !named && IsCredential(name)
	})
}

// Guard says that this process uses a store.
func Guard() { guarded.Store(true) }

// CommandEnviron returns the environment for the user's own commands. It is Environ after Guard. Until then the
// credentials cannot be meant for Halorun, and are passed on.
func CommandEnviron() []string {
	if guarded.Load() {
		return Environ()
	}
	return os.Environ()
}
