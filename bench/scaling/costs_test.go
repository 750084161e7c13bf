package scaling

import (
	"math"
	"testing"

	"halorun/bench/prices"
)

// More machines shorten a job until the head's processor, network or disk is the limit.
func TestCosts(t *testing.T) {
	image := Image{Width: 100000, Height: 100000, Channels: 3, Depth: 8}
	s := &Study{Points: []Point{{Input: image, Output: image, Runs: []Run{{fileBytes: 60e9}}}}}
	m := &Model{Steps: []Term{{Divided: 3840}}, threads: 1, hostCores: 2}
	m.price(s, []prices.Size{{Price: 6}, {Price: 6, Cores: 4, Disk: 5e8}, {Price: 6, Cores: 4}}, 1e10)
	for i, want := range []struct {
		minutes, money float64
		limit          string
	}{
		{32, 3.2, "cores"}, {8, 3.2, "cores"}, {2, 3.2, "cores"}, {0.984375, 6.3, "head"},
		{16, 1.6, "cores"}, {4, 1.6, "cores"}, {2, 3.2, "disk"}, {2, 12.8, "disk"},
		{16, 1.6, "cores"}, {4, 1.6, "cores"}, {1, 1.6, "cores"}, {0.7875, 5.04, "network"},
	} {
		if c := m.Costs[i]; math.Abs(c.Minutes-want.minutes)+math.Abs(c.Money-want.money) > 1e-9 || c.Limit != want.limit {
			t.Errorf("%+v, want %+v", c, want)
		}
	}
}
