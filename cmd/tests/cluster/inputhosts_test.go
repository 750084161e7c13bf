//go:build services

package cluster

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/storage/cloud/cloudtest"
)

// forward passes the connections of a listener on to an address.
func forward(from net.Listener, to string) {
	for {
		client, err := from.Accept()
		if err != nil {
			return
		}
		go func() {
			defer client.Close()
			server, err := net.Dial("tcp", to)
			if err != nil {
				return
			}
			go func() {
				defer server.Close()
				_, _ = io.Copy(server, client) // the client sees a broken connection
			}()
			_, _ = io.Copy(client, server)
		}()
	}
}

// BenchmarkInputHosts computes the NDVI of the folder HALORUN_BENCH_SCENE from store to store, on 1 and on 8 hosts. The ceiling is
// as in BenchmarkJobHosts.
func BenchmarkInputHosts(b *testing.B) {
	storeOnHosts(b, os.Getenv("HALORUN_BENCH_SCENE"), "red.tif ndvi.tif --format cog --compression deflate "+
		"--with nir=FOLDER/nir.tif --with scl=FOLDER/scl.tif calc:expr=where(scl==9,nan,(nir-b1)/(nir+b1))")
}

// BenchmarkStoreHosts is BenchmarkJobHosts from store to store.
func BenchmarkStoreHosts(b *testing.B) {
	storeOnHosts(b, os.Getenv("HALORUN_BENCH_FOLDER"), os.Getenv("HALORUN_BENCH_JOB"))
}

// storeOnHosts runs a job as jobOnHosts does, with a copy of the folder in MinIO. The word FOLDER stands for that copy.
func storeOnHosts(b *testing.B, folder, job string) {
	const hosts = 8
	if folder == "" {
		b.Skip("only 'make benchmarks' names a folder")
	}
	l, store := harness.NewInstalledLab(b, hosts), cloudtest.S3(b)
	copied, address := store.PutFolder("in", folder), strings.TrimPrefix(store.Endpoint, "http://")
	for i := range hosts {
		go forward(l.Listen(fmt.Sprint("h", i+1), address), address)
	}
	run := func(hosts int) (u hostUsage, sample []byte) {
		words, out := strings.Fields(strings.ReplaceAll(job, "FOLDER", copied)), fmt.Sprint("out", hosts, "/")
		words[0], words[1] = copied+"/"+words[0], store.Address(out+words[1])
		u = usageOf(l, hosts, store.Env(), words...)
		for i, name := range store.List(out) {
			sample = append(sample, strings.TrimPrefix(name, out)...)
			if i%32 == 0 { // all tiles of a Deep Zoom would take longer than the job
				sample = append(sample, store.Get(name)...)
			}
		}
		return u, sample
	}
	one, want := run(1)
	all, got := run(hosts)
	if len(want) == 0 || !bytes.Equal(got, want) {
		b.Errorf("%d hosts give other bytes than one", hosts)
	}
	b.Logf("CPU seconds of one host: %.2f; of %d: %.2f", one.cpu, hosts, all.cpu)
	b.ReportMetric(one.cpu[0]/slices.Max(all.cpu), "ceiling")
}
