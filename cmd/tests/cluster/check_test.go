package cluster

import "halorun/job/member"

// check is what 'halorun hosts check --json' prints.
type check struct {
	OK    bool
	Hosts []hostCheck
	Pairs []struct {
		RoundTripSeconds float64 `json:"round_trip_seconds"`
		BytesPerSecond   float64 `json:"bytes_per_second"`
		Error            string
	}
	Remedy []string `json:"advice"`
}

type hostCheck struct {
	Host, Program string
	Local         bool
	SSHSeconds    float64 `json:"ssh_seconds"`
	member.Facts
}
