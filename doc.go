// Package halorun is the root of Halorun, which runs image operations over many machines. It has no
// code. The program is in cmd/halorun, and README.md leads to the manual.
//
// Five packages keep their exported API in later releases:
//
//   - [halorun/launcher/spmd] makes a Go program its own mpirun.
//   - [halorun/comm] has the messages and the collective calls between its ranks.
//   - [halorun/hostfiles] reads lists of hosts.
//   - [halorun/kernels] has the image operations.
//   - [halorun/kernels/dtype] describes the types of samples.
//
// All other packages may change. launcher/spmd/filter is a short program that filters an image on
// many hosts.
package halorun
