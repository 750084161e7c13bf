package scaling

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"halorun/bench/prices"
	"halorun/internal/readable"
)

// Cost is the forecast for a number of machines of one size. The head is one of them.
type Cost struct {
	prices.Size
	Machines int     `json:"machines"`
	Ranks    int     `json:"ranks"`
	Minutes  float64 `json:"minutes"`
	Money    float64 `json:"cost"`
	Limit    string  `json:"limit"` // what takes longest: cores, serial, head, network, disk or start
}

// usualNetwork is assumed if the speed between hosts is neither given nor measured: 10 Gbit/s.
const usualNetwork = 10e9 / 8

// price adds the costs for the sizes. disk is the measured speed of this machine's disk.
func (m *Model) price(s *Study, sizes []prices.Size, disk float64) {
	network := usualNetwork
	if len(m.Network.Pairs) > 0 {
		network = m.Network.BytesPerSecond
	}
	for _, size := range sizes {
		size.Cores, size.Network, size.Disk = cmp.Or(size.Cores, m.hostCores), cmp.Or(size.Network, network), cmp.Or(size.Disk, disk)
		for _, machines := range []int{1, 4, 16, 64} {
			m.Costs = append(m.Costs, m.cost(&s.Points[0], size, machines))
		}
	}
}

// cost forecasts the job of a point. Cores, network and disk work at the same time, so the slowest
// of them decides.
func (m *Model) cost(p *Point, size prices.Size, machines int) Cost {
	each := max(1, size.Cores/m.threads)
	c := Cost{Size: size, Machines: machines, Ranks: machines * each}
	t := m.parts(Place{Ranks: c.Ranks, Cores: machines * size.Cores, Fullest: each, Hosts: machines})
	w := 1.0
	if m.weak {
		w = float64(c.Ranks) / float64(p.Ranks)
	}
	start, work := t.Launch+t.Begin+t.Connect+t.Agreement, t.Serial+t.Divided
	served := w * (float64(p.Runs[0].fileBytes) + p.Runs[0].rawBytes) * (1 - 1/float64(machines))
	network, head := served/size.Network, max(work+t.Head, served/usualServing/float64(size.Cores))
	disk := w * float64(p.Runs[0].fileBytes) / size.Disk
	switch max(start, head, network, disk) {
	case start:
		c.Limit = "start"
	case network:
		c.Limit = "network"
	case disk:
		c.Limit = "disk"
	case work:
		c.Limit = "cores"
		if t.Serial > t.Divided {
			c.Limit = "serial"
		}
	default:
		c.Limit = "head"
	}
	c.Minutes = (start + max(head, network, disk)) / 60
	c.Money = c.Minutes / 60 * size.Price * float64(machines)
	return c
}

func (m *Model) costs() Table {
	t := Table{Title: "Minutes and money", Head: []string{"SIZE", "MACHINES", "RANKS", "MINUTES", "COST", "LIMIT"}}
	for _, c := range m.Costs {
		money := func(amount string) string { return strings.TrimSpace(amount + " " + c.Currency) }
		t.Rows = append(t.Rows, []string{c.Name, fmt.Sprint(c.Machines), fmt.Sprint(c.Ranks), decimal(c.Minutes), money(decimal(c.Money)), c.Limit})
		if c.Machines == 1 {
			t.Notes = append(t.Notes, fmt.Sprintf("%s: %s an hour, %s, network %s Gbit/s, disk %s MB/s", c.Name, money(fmt.Sprint(c.Price)),
				readable.Count(c.Cores, "core"), readable.Number(c.Network*8/1e9), readable.Number(c.Disk/1e6)))
		}
	}
	t.Notes = append(t.Notes,
		"assumption: cores are as fast as the measured ones; one of the machines is the head, and only it has the files",
		"assumption: machines are paid only while the job runs, not while they boot")
	if m.weak {
		t.Notes = append(t.Notes, "assumption: the image grows with the number of ranks")
	}
	return t
}

// decimal formats a number with two decimals, or as many as three significant digits need.
func decimal(x float64) string {
	digits := 2
	if x > 0 && x < 1 {
		digits -= int(math.Floor(math.Log10(x)))
	}
	return fmt.Sprintf("%.*f", digits, x)
}
