//go:build kubernetes

package kubernetes

import (
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"halorun/launcher/testcluster"
)

var (
	//go:embed control.sh
	controlScript string
	//go:embed node.sh
	nodeScript string
)

// gather fills the cluster's folder $1, since hosts see neither /root nor /tmp of this machine.
// The nodes reach no registry, so the image of busybox is made here.
const gather = `cd ../../..
mkdir -p "$1"/bin "$1"/busybox/usr/bin
for program in etcd coredns kube{ctl,let,-apiserver,-controller-manager,-scheduler}; do
	path=$(command -v $program)
	ln -L "$path" "$1"/bin || cp "$path" "$1"/bin
done
cp packaging/kubernetes/*.yaml "$1"
cp "$HALORUN_TEST_IMAGE" "$1"/halorun.tar
tar -xOf "$1"/halorun.tar "$(tar -xOf "$1"/halorun.tar manifest.json | grep -o 'blobs/[^"]*' | tail -1)" | tar -xzC "$1" --strip-components 1 usr/bin
for program in sleep tar test; do cp /bin/busybox "$1"/busybox/usr/bin/$program; done
go -C packaging run ./image -arch "$(go env GOARCH)" -name busybox:1 -root "$1"/busybox -out "$1"/busybox.tar sleep inf`

// cluster has the control plane on h1, and the nodes h2 and h3. It lacks kube-proxy, so only
// headless Services have addresses that work.
type cluster struct{ *testcluster.Cluster }

func up(t *testing.T) cluster {
	c := cluster{testcluster.Up(t, 3)}
	if out, err := exec.Command("bash", "-euxc", gather, "gather", c.Dir).CombinedOutput(); err != nil {
		t.Fatalf("%v; use 'make test-kubernetes': %s", err, out)
	}
	defer c.explain(t, "tail -n 15 h?/*.log")
	c.sh(t, controlScript)
	for _, node := range []string{"h2", "h3"} {
		for _, host := range []string{"h1", "h2", "h3"} {
			if host != node {
				c.Run(host, "ip", "route", "add", fmt.Sprintf("10.80.%s.0/24", node[1:]), "via", c.Address(node))
			}
		}
		c.on(t, node, nodeScript)
	}
	c.sh(t, "until kubectl wait --for=condition=Ready node/h2 node/h3 && kubectl get serviceaccount default; do sleep 2; done")
	return c
}

// on runs a script in the cluster's folder, and returns its stdout. The script must succeed in five minutes.
func (c cluster) on(t *testing.T, host, script string) string {
	t.Helper()
	cmd := c.Command(host, "timeout", "5m", "bash", "-ec", `cd "$0"; export PATH=$0/bin:$PATH KUBECONFIG=$0/kubeconfig`+"\n"+script, c.Dir)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s\non %s: %v\n%s%s", script, host, err, out, &stderr)
	}
	return string(out)
}

func (c cluster) sh(t *testing.T, script string) string {
	t.Helper()
	return c.on(t, "h1", script)
}

// explain logs the output of a script if the test has failed.
func (c cluster) explain(t *testing.T, script string) {
	if t.Failed() {
		t.Log(c.sh(t, "{ "+script+"; } 2>&1 || true"))
	}
}

func (c cluster) write(t *testing.T, name string, content []byte) {
	if err := os.WriteFile(c.Dir+"/"+name, content, 0o644); err != nil {
		t.Fatal(err)
	}
}
