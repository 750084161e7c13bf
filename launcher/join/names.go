package join

import (
	"net"
	"os"
	"strconv"

	"halorun/hostfiles"
)

// OwnName returns this machine's name as a host of a job.
func OwnName() string {
	name, _ := os.Hostname()
	return UsableName(name)
}

// UsableName replaces a name that users could not give in a command.
func UsableName(name string) string {
	if hosts, err := hostfiles.ParseList(name); err != nil || len(hosts) != 1 || hosts[0].Name != name {
		return "joined"
	}
	return name
}

// PortOf returns the port of HOST:PORT.
func PortOf(address string) (port uint64, ok bool) {
	_, text, _ := net.SplitHostPort(address)
	port, err := strconv.ParseUint(text, 10, 16)
	return port, err == nil
}
