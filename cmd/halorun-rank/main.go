// Command halorun-rank is the program that halorun starts on all hosts, as agents and as ranks. It
// links only the packages that these need, so that it starts quickly. Users do not run it.
package main

import (
	"context"
	"fmt"
	"os"

	"halorun/job/member"
)

func main() {
	do := member.Main(os.Args)
	if do == nil {
		fmt.Fprintln(os.Stderr, "halorun-rank is started by halorun; run 'halorun' instead")
		os.Exit(2)
	}
	if err := do(context.Background()); err != nil {
		fmt.Fprintf(os.Stderr, "halorun: %v\n", err)
		os.Exit(1)
	}
}
