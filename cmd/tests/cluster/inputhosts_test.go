//go:build services

package cluster

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/storage/cloud/cloudtest"
)

// BenchmarkStoreHosts is BenchmarkJobHosts with a copy of the folder in MinIO. The word FOLDER stands
// for that copy.
func BenchmarkStoreHosts(b *testing.B) {
	const hosts = 8
	folder, job := os.Getenv("HALORUN_BENCH_FOLDER"), os.Getenv("HALORUN_BENCH_JOB")
	if folder == "" {
		b.Skip("only 'make benchmarks' names a folder")
	}
	l, store := harness.NewInstalledLab(b, hosts), cloudtest.S3(b)
	copied, address := store.PutFolder("in", folder), strings.TrimPrefix(store.Endpoint, "http://")
	for i := range hosts {
		go forward(l.Listen(fmt.Sprint("h", i+1), address), address)
	}
	jobs := 0
	printCeiling(b, hosts, func(hosts int) (cpu []float64, sample []byte) {
		jobs++
		words, out := strings.Fields(strings.ReplaceAll(job, "FOLDER", copied)), fmt.Sprint("out", jobs, "/")
		words[0], words[1] = copied+"/"+words[0], store.Address(out+words[1])
		cpu = cpuOfJob(l, hosts, store.Env(), words...)
		for i, name := range store.List(out) {
			sample = append(sample, strings.TrimPrefix(name, out)...)
			if i%32 == 0 { // all tiles of a Deep Zoom would take longer than the job
				sample = append(sample, store.Get(name)...)
			}
		}
		return cpu, sample
	})
}
