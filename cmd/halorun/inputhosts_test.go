//go:build services

package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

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
	const hosts = 8
	dir := os.Getenv("HALORUN_BENCH_SCENE")
	if dir == "" {
		b.Skip("only 'make benchmarks' sets HALORUN_BENCH_SCENE")
	}
	l, store := newInstalledLab(b, hosts), cloudtest.S3(b)
	scene, address := store.PutFolder("scene", dir), strings.TrimPrefix(store.Endpoint, "http://")
	for i := range hosts {
		go forward(l.Listen(fmt.Sprint("h", i+1), address), address)
	}
	job := func(hosts int) (hostUsage, []byte) {
		defer store.Remove("ndvi.tif")
		return l.usageOf(hosts, store.Env(), "--format", "cog", "--compression", "deflate", "--with", "nir="+scene+"/nir.tif", "--with", "scl="+scene+"/scl.tif",
			scene+"/red.tif", store.Address("ndvi.tif"), "calc:expr=where(scl==9,nan,(nir-b1)/(nir+b1))"), store.Get("ndvi.tif")
	}
	one, want := job(1)
	all, got := job(hosts)
	if !bytes.Equal(got, want) {
		b.Errorf("%d hosts give other bytes than one", hosts)
	}
	b.Logf("CPU seconds of one host: %.2f; of %d: %.2f", one.cpu, hosts, all.cpu)
	b.ReportMetric(one.cpu[0]/slices.Max(all.cpu), "ceiling")
}
