//go:build kubernetes

// Package kubernetes applies the manifests of packaging/kubernetes to a real Kubernetes on hosts of
// namespaces. 'make test-kubernetes' runs it.
package kubernetes

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"halorun/job"
	"halorun/launcher/roster"
)

func TestPods(t *testing.T) {
	c := up(t)
	const width, height = 256, 6000
	pixels := make([]byte, width*height*3)
	rand.NewChaCha8([32]byte{}).Read(pixels)
	c.write(t, "in.ppm", fmt.Appendf(nil, "P6 %d %d 255\n%s", width, height, pixels))
	// A compressed OUTPUT would have fewer tiles than there are pods.
	c.sh(t, `halorun run --compression none in.ppm in.tif
		sed -i -E 's/^( *- )convert$/&\n\1--compression=none/' job.yaml
		halorun run -n 1 --compression none in.tif want.tif blur edges
		kubectl apply -f pictures.yaml
		kubectl wait --for=condition=Ready --timeout=2m pod/pictures || { kubectl describe pods; false; }
		kubectl cp in.tif pictures:/data/in.tif
		openssl rand -hex 32 | kubectl create secret generic halorun --from-file=key=/dev/stdin`)
	run := func(name string, test func(*testing.T)) {
		t.Run(name, func(t *testing.T) {
			defer c.sh(t, `kubectl delete --ignore-not-found --cascade=foreground job/halorun deployment/halorun-serve
				rm -f ReadWriteMany/{out.tif,report.json}`)
			defer c.explain(t, "kubectl get pods -o wide; kubectl events | tail -20; kubectl logs --prefix --tail=20 -l '!none'")
			test(t)
		})
	}
	run("SameBytes", c.sameBytes)
	run("DeletedPod", c.deletedPod)
	run("DeletedPod0", c.deletedPod0)
	run("MissingInput", c.missingInput)
	run("Serve", c.serve)
}

func (c cluster) sameBytes(t *testing.T) {
	c.sh(t, "kubectl apply -f job.yaml")
	r := c.finish(t)
	working := make(map[string]bool)
	for _, rank := range r.Ranks {
		if rank.Tiles > 0 && rank.TilesRedone == 0 {
			working[rank.Host] = true
		}
	}
	if r.Size != 4 || len(working) != 4 {
		t.Errorf("want one working rank in each of 4 pods: %+v", r)
	}
}

func (c cluster) deletedPod(t *testing.T) {
	c.beginSlowly(t, 1)
	c.sh(t, "kubectl delete pod "+pod(2))
	r := c.finish(t)
	left := slices.IndexFunc(r.Events, func(e roster.Event) bool { return e.Kind == "left" && e.Host == "halorun-2" })
	if left < 0 || r.Restarts > 0 || slices.ContainsFunc(r.Ranks, func(r job.RankReport) bool { return r.TilesRedone > 0 }) {
		t.Fatalf("the pod did not hand over its work: %+v", r)
	}
	if !slices.ContainsFunc(r.Events[left:], func(e roster.Event) bool { return e.Kind == "joined" }) {
		t.Errorf("the new pod did not join: %+v", r.Events)
	}
}

func (c cluster) deletedPod0(t *testing.T) {
	c.beginSlowly(t, 4)
	c.sh(t, "kubectl delete pod "+pod(0))
	r := c.finish(t)
	if r.Size != 4 || !slices.ContainsFunc(r.Ranks, func(r job.RankReport) bool { return r.TilesRestored > 0 }) {
		t.Errorf("4 ranks did not resume from checkpoints: %+v", r)
	}
}

func (c cluster) missingInput(t *testing.T) {
	c.sh(t, "sed s,/data/in.tif,/data/missing.tif, job.yaml | kubectl apply -f -")
	if reason := c.outcome(t); reason != "PodFailurePolicy" {
		t.Errorf("the job ended with %s", reason)
	}
	c.sh(t, "kubectl logs "+pod(0)+" | grep missing.tif")
}

// serve checks that the server computes a job, and that the next pod has the result.
func (c cluster) serve(t *testing.T) {
	c.sh(t, `echo "me $(openssl rand -hex 32)" > tokens
		kubectl create secret generic halorun-serve --from-file=tokens
		kubectl apply -f serve.yaml`)
	const connect = `until address=$(kubectl get endpointslices -l kubernetes.io/service-name=halorun-serve \
			-o 'jsonpath={.items[0].endpoints[?(@.conditions.ready==true)].addresses[0]}') && [ "$address" ]; do sleep 2; done
		ask() { curl -sSf --connect-to "::$address:" --oauth2-bearer "$(cut -d' ' -f2 tokens)" "http://halorun-serve.default.svc:8080$@"; }
		`
	var accepted struct{ ID string }
	decode(t, c.sh(t, connect+"ask '/v1/jobs?op=blur&op=edges&format=tif&compression=none' --data-binary @in.tif"), &accepted)
	fetch := connect + "until ask /v1/jobs/" + accepted.ID + "/pictures/0 > served.tif; do sleep 1; done; cmp served.tif want.tif"
	c.sh(t, fetch)
	if status := c.sh(t, connect+"curl -s -o /dev/null -w '%{http_code}' $address:8080/v1/jobs"); status != "401" {
		t.Errorf("status %s without a token", status)
	}
	c.sh(t, "kubectl delete pod -l app=halorun-serve")
	c.sh(t, fetch)
}

// pod returns the flag of kubectl that selects a pod of the job.
func pod(index int) string {
	return fmt.Sprint("-l job-name=halorun,batch.kubernetes.io/job-completion-index=", index)
}

// beginSlowly starts a job that pauses at each row, and waits until some tenths of it are done.
func (c cluster) beginSlowly(t *testing.T, tenths int) {
	c.sh(t, `sed -E 's/^( *- )convert$/&\n\1--inject=slow:at=compute\n\1--tile-rows=1\n\1--progress=json/' job.yaml | kubectl apply -f -`)
	c.sh(t, fmt.Sprintf(`until kubectl logs %s | grep '"fraction":0\.[%d-9]'; do sleep 1; done`, pod(0), tenths))
}

// outcome waits for the end of the job, and returns the reason that Kubernetes gives.
func (c cluster) outcome(t *testing.T) string {
	return strings.TrimSpace(c.sh(t, `until kubectl get job halorun -o 'jsonpath={.status.conditions[0].reason}' | grep .; do sleep 2; done`))
}

// finish checks that the job succeeds with the bytes of one rank, and leaves no other file.
func (c cluster) finish(t *testing.T) (r job.Report) {
	if reason := c.outcome(t); reason != "SuccessPolicy" {
		t.Fatalf("the job ended with %s", reason)
	}
	c.sh(t, "kubectl wait --for=condition=Complete --timeout=1m job/halorun; rm -f out.tif; kubectl cp pictures:/data/out.tif out.tif; cmp out.tif want.tif")
	if left := c.sh(t, "find ReadWriteMany -type f ! -name in.tif ! -name out.tif ! -name report.json"); left != "" {
		t.Errorf("left on the volume: %s", left)
	}
	decode(t, c.sh(t, "cat ReadWriteMany/report.json"), &r)
	for _, rank := range r.Ranks {
		t.Logf("%s: %d tiles computed, %d restored, %d redone", rank.Host, rank.Tiles, rank.TilesRestored, rank.TilesRedone)
	}
	return r
}

func decode(t *testing.T, text string, v any) {
	if err := json.Unmarshal([]byte(text), v); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
}
