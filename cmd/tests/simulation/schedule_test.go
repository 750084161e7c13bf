package simulation

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"halorun/launcher"
	"halorun/ranks/checkpoint"
)

// head is the number of the launcher's host.
const head = 0

// schedule is a job, its cluster and its faults. Files in testdata have it as JSON, with times in ns.
type schedule struct {
	Seed uint64        // also chooses the delays of packets
	Kind string        // a key of kinds
	Pace time.Duration // that a tile or a step takes

	Hosts      int // with the head; one more host may join
	Slots      int
	Heartbeat  time.Duration
	Timeout    time.Duration `json:",omitempty"`
	Checkpoint string        `json:",omitempty"`
	Fanout     int           `json:",omitempty"`
	IdleHead   bool          `json:",omitempty"` // the head is not in the hostfile
	Spare      bool          `json:",omitempty"` // the last host is one
	Shrink     bool          `json:",omitempty"`
	Encrypt    bool          `json:",omitempty"`
	SharedDisk bool          `json:",omitempty"`
	FewPorts   bool          `json:",omitempty"` // so each epoch uses the ports of the one before

	Waits bool `json:",omitempty"` // for slow hosts, which are never set aside

	Latency     time.Duration
	Links       []int         `json:",omitempty"` // by host: bytes a second; nil is no limit
	Buffer      int           // of a socket, in bytes
	Tunnels     bool          `json:",omitempty"` // only ssh passes between the head and the others
	ForgetAfter time.Duration `json:",omitempty"` // a firewall drops connections that were idle so long

	Skip   bool          `json:",omitempty"` // --skip-unreachable
	Starts map[int]start `json:",omitempty"` // by host
	Faults []fault

	Heads []candidate `json:",omitempty"` // with --standby; see heads_test.go

	Resume bool      `json:",omitempty"` // --resume
	Then   *schedule `json:",omitempty"` // the next attempt, on the same disks
}

// Kinds of faults. Those of the first group concern the packets from Hosts to Peers.
const (
	cut    = "cut"
	mtu    = "mtu"
	loss   = "loss"
	reset  = "reset"
	delay  = "delay"
	oneEnd = "one end" // the sockets fail on Hosts, and Peers are not told

	kill     = "kill"
	killAll  = "kill all" // processes of the head
	stop     = "stop"
	powerOff = "power off"
	slow     = "slow" // ranks compute, but finish no tile, as with costly work
	join     = "join"
	leave    = "leave"

	slowProcessor = "slow processor"
	slowDisk      = "slow disk"
	slowLink      = "slow link"
)

type fault struct {
	Kind  string
	After string        // the moment from which At counts; see cluster.reach. The head may also die at the "end"
	At    time.Duration `json:",omitempty"`
	For   time.Duration `json:",omitempty"` // 0 never heals

	Hosts  []int
	Peers  []int  `json:",omitempty"`
	OneWay bool   `json:",omitempty"`
	SSH    bool   `json:",omitempty"` // it concerns ssh, too
	Role   string `json:",omitempty"` // of the process to kill or stop
	Victim int    `json:",omitempty"` // chooses among several such processes

	Factor int `json:",omitempty"` // by which a slow processor or disk lengthens a tile
	Rate   int `json:",omitempty"` // of a slow link, in bytes a second

	Drafts, Ledgers string `json:",omitempty"` // what a power cut does to them; see damaged
}

func (f *fault) killsHead() bool {
	return f.Kind == killAll || (f.Kind == powerOff && slices.Contains(f.Hosts, head))
}

func (f *fault) drawDamage(r *rand.Rand) {
	f.Drafts, f.Ledgers = oneOf(r, "", lost, cutShort, torn), oneOf(r, "", lost, cutShort, torn, torn)
}

// lies reports whether the fault lies on the way from one host to another.
func (f *fault) lies(from, to int) bool {
	on := func(a, b int) bool { return slices.Contains(f.Hosts, a) && slices.Contains(f.Peers, b) }
	return on(from, to) || (!f.OneWay && on(to, from))
}

func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// between draws all orders of magnitude equally often.
func between(r *rand.Rand, least, most time.Duration) time.Duration {
	return time.Duration(float64(least) * math.Pow(float64(most)/float64(least), r.Float64())).Round(10 * time.Microsecond)
}

// draw returns the schedule of a seed. Settings that cost much CPU time are rare.
func draw(seed uint64) schedule {
	r := rand.New(rand.NewPCG(seed, 0))
	oneIn := func(n int) bool { return r.IntN(n) == 0 }
	inChunks := oneOf(r, "pyramid", "blocks", "zarr")
	kind := oneOf(r, "halo", "stream", "decision", "threshold", "rotation", inChunks, "folder", "folder", "server", "spmd", "spmd")
	s := schedule{
		Seed:       seed,
		Kind:       kind,
		Pace:       between(r, 20*time.Millisecond, 2*time.Second),
		Hosts:      oneOf(r, 2, 2, 3, 3, 3, 4, 4, 5, 2+r.IntN(11)),
		Slots:      oneOf(r, 1, 1, 1, 1, 1, 2),
		Heartbeat:  oneOf[time.Duration](r, 2, 2, 2, 5, 5, 5, 15) * time.Second,
		Checkpoint: oneOf(r, checkpoint.Off, checkpoint.Auto, checkpoint.Every, checkpoint.All),
		Fanout:     oneOf(r, 0, 0, 0, 0, 0, 2),
		IdleHead:   oneIn(3),
		Shrink:     oneIn(6),
		SharedDisk: oneIn(3),
		FewPorts:   oneIn(3),
		Latency:    between(r, 100*time.Microsecond, 40*time.Millisecond),
		Buffer:     oneOf(r, 2<<10, 1<<20),
		Tunnels:    oneIn(5),
	}
	s.Encrypt = oneIn(2 * s.Hosts * s.Hosts * s.Slots)
	s.Spare = s.Hosts > 2 && oneIn(5)
	s.ForgetAfter = oneOf(r, 0, 20*time.Second)
	if seed%2 == 0 {
		s.drawRecovery(r, seed/2)
		return s
	}
	if seed%8 == 7 {
		s.drawSlowHost(r)
		return s
	}
	if s.Kind == "spmd" { // it has no flags for these
		s.Heartbeat, s.Spare, s.Shrink = launcher.DefaultHeartbeat, false, false
	}

	for range oneOf(r, 1, 1, 2, 2, 3, 4, 6) {
		s.Faults = append(s.Faults, s.drawFault(r))
	}
	if len(s.Faults) > 1 || oneIn(2) { // a single short outage has a stricter law
		s.Faults[0] = s.drawLoss(r)
	}
	if oneIn(3) {
		s.drawStarts(r)
	} else if s.Kind == "halo" && oneIn(2) {
		s.Kind, s.Faults[0].After = "entries", "search"
	}
	if oneIn(6) {
		f := s.drawSlowness(r)
		f.For = between(r, s.Heartbeat, 20*s.Heartbeat)
		s.Faults = append(s.Faults, f)
	}
	return s
}

// drawLoss returns a fault that the job must notice.
func (s *schedule) drawLoss(r *rand.Rand) fault {
	n := oneOf(r, s.placed()...)
	f := fault{
		Kind: oneOf(r, kill, kill, stop, powerOff, powerOff, cut, reset, leave), Hosts: []int{n},
		After: oneOf(r, "first tile", "half", "half"), At: between(r, s.Pace/100, s.Pace), For: between(r, s.Heartbeat*8/5, 5*s.Heartbeat),
	}
	if s.Hosts == 1 || (n == head && (f.Kind == powerOff || f.Kind == leave)) || (s.Kind == "spmd" && f.Kind == leave) {
		f.Kind = kill
	}
	switch f.Kind {
	case kill, stop:
		f.Role, f.Victim = "rank", r.IntN(s.Slots)
	case powerOff:
		f.For = oneOf(r, f.For, s.Heartbeat/4) // after a quick boot, a new rank reads the disk
		f.drawDamage(r)
	case cut, reset:
		f.Peers, f.SSH = slices.DeleteFunc(r.Perm(s.Hosts+1), func(o int) bool { return o == n }), s.Tunnels || r.IntN(3) == 0
	}
	return f
}

func (s *schedule) drawFault(r *rand.Rand) fault {
	f := fault{
		Kind:  oneOf(r, cut, cut, cut, cut, mtu, loss, reset, delay, oneEnd, kill, kill, stop, powerOff, slow, join, leave),
		After: oneOf(r, "begin", "attached", "first tile", "first tile", "first tile", "half", "half", "last tile"),
		At:    between(r, 100*time.Microsecond, 3*s.Pace),
		For:   between(r, s.Heartbeat/10, 8*s.Heartbeat),
	}
	if len(s.Faults) > 0 && r.IntN(2) == 0 {
		f.After = oneOf(r, "event 1", "event 1", "event 2", "event 3")
	}

	order := r.Perm(s.Hosts)
	f.Hosts = order[:1]
	switch f.Kind {
	case slow:
	case join:
		f.Hosts = []int{s.Hosts}
	case powerOff, leave:
		f.Hosts, f.For = []int{1 + r.IntN(s.Hosts-1)}, oneOf(r, f.For, 0)
		f.drawDamage(r)
	case kill, stop:
		f.Role = oneOf(r, "rank", "rank", "agent")
		if f.Role == "agent" && f.Hosts[0] == head {
			f.Role = "ssh"
		}
	default: // a pair, one host and all others, or two halves
		side := oneOf(r, 1, 1, 1, s.Hosts/2)
		f.Hosts, f.Peers = order[:side], append(order[side:], s.Hosts)
		if side == 1 && r.IntN(3) > 0 {
			f.Peers = order[1:2]
		}
		if r.IntN(2) == 0 {
			f.Hosts, f.Peers = f.Peers, f.Hosts
		}
		f.OneWay, f.SSH = f.Kind == oneEnd || r.IntN(3) == 0, r.IntN(3) == 0
		if f.Kind != loss && f.Kind != delay { // these would be new faults without end
			f.For = oneOf(r, f.For, f.For, 0)
		}
	}
	return f
}
