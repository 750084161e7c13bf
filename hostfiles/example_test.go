package hostfiles_test

import (
	"fmt"
	"log"
	"strings"

	"halorun/hostfiles"
)

// Three ranks fill the slots of a hostfile.
func Example() {
	hosts, err := hostfiles.Parse(strings.NewReader("node1 slots=2\nnode2 slots=2\n"), "hosts.txt")
	if err != nil {
		log.Fatal(err)
	}
	places, err := hostfiles.Place(hosts, 3, hostfiles.BySlot, false)
	if err != nil {
		log.Fatal(err)
	}
	for rank, host := range places {
		fmt.Println(rank, hosts[host].Name)
	}
	// Output:
	// 0 node1
	// 1 node1
	// 2 node2
}
