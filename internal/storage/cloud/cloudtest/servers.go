package cloudtest

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
)

const (
	// User is the account of Azurite, and the ID of MinIO's key.
	User = "halorun"
	// Region is the only one that MinIO accepts.
	Region = "us-east-1"

	bucket       = "pictures"
	startTimeout = 2 * time.Minute
)

// server is a running Azurite or MinIO.
type server struct {
	scheme, origin, secret string
	lifeline               *os.File // the server ends when this process closes it by ending
}

var minio = sync.OnceValues(func() (*server, error) {
	s := &server{scheme: "s3", secret: rand.Text()}
	return s, s.start("minio", func(port, folder string) []string {
		return []string{"server", "--quiet", "--address", "127.0.0.1:" + port, "--certs-dir", folder + "/certs", folder + "/data"}
	}, "MINIO_ROOT_USER="+User, "MINIO_ROOT_PASSWORD="+s.secret, "MINIO_SITE_REGION="+Region,
		"MINIO_UPDATE=off", "MINIO_CALLHOME_ENABLE=off", "MINIO_BROWSER=off")
})

var azurite = sync.OnceValues(func() (*server, error) {
	s := &server{scheme: "az", secret: base64.StdEncoding.EncodeToString([]byte(rand.Text()))}
	return s, s.start("azurite-blob", func(port, folder string) []string {
		return []string{"--silent", "--blobHost", "127.0.0.1", "--blobPort", port, "--location", folder,
			"--disableTelemetry", "--disableProductStyleUrl", "--skipApiVersionCheck"}
	}, "AZURITE_ACCOUNTS="+User+":"+s.secret)
})

// guard runs a server until stdin ends, and then removes its folder. So even a killed test leaves nothing.
const guard = `folder=$1; shift; "$@" </dev/null >"$folder/log" 2>&1 & read -r _; kill -9 $!; wait; rm -rf "$folder"`

// start returns when the server has its bucket.
func (s *server) start(program string, args func(port, folder string) []string, env ...string) error {
	path, err := exec.LookPath(program)
	if err != nil {
		return fmt.Errorf("%w; 'make check' provides it", err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	_, port, _ := net.SplitHostPort(l.Addr().String())
	s.origin = "http://" + l.Addr().String()
	l.Close()
	folder, err := os.MkdirTemp("", "halorun-"+program+"-")
	if err != nil {
		return err
	}
	stdin, lifeline, err := os.Pipe()
	if err != nil {
		return err
	}
	defer stdin.Close()
	s.lifeline = lifeline
	process := exec.Command("/bin/sh", append([]string{"-c", guard, "sh", folder, path}, args(port, folder)...)...)
	process.Env = append(env, "PATH="+os.Getenv("PATH"), "HOME="+folder)
	process.Stdin, process.Dir, process.SysProcAttr = stdin, "/", &syscall.SysProcAttr{Setpgid: true}
	if err := process.Start(); err != nil {
		return err
	}
	query := url.Values{}
	if s.scheme == "az" {
		query.Set("restype", "container")
	}
	// Neither server announces that it is ready.
	for deadline := time.Now().Add(startTimeout); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if _, _, err = s.send(http.MethodPut, "", query, nil); err == nil {
			return nil
		}
	}
	log, _ := os.ReadFile(filepath.Join(folder, "log"))
	return fmt.Errorf("%s did not start: %w\n%s", program, err, log)
}

// url returns the unsigned URL of an object, or of the bucket if key is "".
func (s *server) url(origin, key string) *url.URL {
	u, _ := url.Parse(origin)
	u.Path = "/" + bucket
	if s.scheme == "az" {
		u.Path = "/" + User + u.Path
	}
	if key != "" {
		u.Path += "/" + key
	}
	return u
}

// sign lets a request do anything.
func (s *server) sign(r *http.Request) *http.Request {
	if s.scheme == "s3" {
		return signer.PreSignV4(*r, User, s.secret, "", Region, 24*60*60)
	}
	key, _ := base64.StdEncoding.DecodeString(s.secret)
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(User + "\nrwdlac\nb\nsco\n\n2100-01-01\n\n\n2019-12-12\n"))
	query := r.URL.Query()
	for name, value := range map[string]string{"sp": "rwdlac", "ss": "b", "srt": "sco", "se": "2100-01-01", "sv": "2019-12-12",
		"sig": base64.StdEncoding.EncodeToString(mac.Sum(nil))} {
		query.Set(name, value)
	}
	r.URL.RawQuery = query.Encode()
	r.Header.Set("X-Ms-Blob-Type", "BlockBlob")
	return r
}
