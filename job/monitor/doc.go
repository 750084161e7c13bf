// Package monitor shows the state of running jobs to their user.
//
//	                ┌──► Server: a Unix socket in a private folder ◄── Local ◄── Top
//	observe.Board ──┼──► Textfile: the metrics in a file, which also shows how the job ended
//	                └──► Metrics: /metrics for Prometheus and /healthz, over HTTP on loopback
//
// A request costs the job one snapshot. A client that does not read its answer is disconnected.
package monitor
