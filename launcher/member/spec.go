package member

import (
	"encoding/json"
	"slices"
	"time"

	"halorun/comm"
	"halorun/internal/machine"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote"
	"halorun/internal/traffic"
	"halorun/internal/version"
	"halorun/launcher"
	"halorun/launcher/client"
	"halorun/launcher/sent"
	"halorun/launcher/tunnel"
	"halorun/ranks"
	"halorun/ranks/folder"
)

const (
	// joinTime is how long ranks may take to connect to each other; each rank adds 50 ms.
	joinTime = 30 * time.Second
	// connectTime is how long one connection may take. It allows for a lost packet.
	connectTime = 3 * time.Second
	// callTime limits how long a rank waits for another one. It is long because a rank without rows
	// in a stage waits for all ranks that have some. The loss of a rank is noticed at once, through
	// its connections and by the launcher.
	callTime = 24 * time.Hour
	// meshSize is the largest world in which all ranks connect at the start: 16 ranks and a head. That
	// costs little and finds every blocked pair before any work is done.
	meshSize = 17
)

// Spec describes the job to its ranks.
type Spec struct {
	Job     ranks.Job   `json:"job"`
	Folder  *folder.Job `json:"folder,omitempty"` // set instead of Job for many images
	Network Network     `json:"network"`
	Inject  []Injection `json:"inject"`
	Code    *Code       `json:"code,omitempty"` // set if the job has python or exec
	// PythonEnv is the archive of option python-env on the head, or nil.
	PythonEnv *sent.File `json:"python_env,omitempty"`
	// AskPython makes a probe report only the pythonenv.Platform of this interpreter.
	AskPython string `json:"ask_python,omitempty"`
	// Addresses says that the launcher answers the questions of a remote.Store.
	Addresses bool `json:"addresses"`
	// Traffic is set instead of Job for the ranks of TrafficName.
	Traffic *traffic.Plan `json:"traffic,omitempty"`
}

// connectStores gives the job a client for remote stores, if it has files in any.
func (s *Spec) connectStores(self *client.Rank) {
	if !s.Addresses {
		return
	}
	store := anywhere.Store{Remote: remote.Connect(self.Ask, s.Job.Scratch)}
	if self.Host != self.Hosts[self.Head] {
		store.Remote.Client().Host = self.Host
	}
	if s.Folder == nil {
		store.Remote.LimitUnsent(ranks.UnsentBytes(s.Job.Memory))
		s.Job.Use(store)
		return
	}
	store.Remote.UseScratch(s.Folder.Scratch)
	if s.Folder.Memory > 0 {
		store.Remote.LimitUnsent(s.Folder.Transit / 2)
	}
	s.Folder.Store, s.Folder.Checkpoint.Store = store, store
	s.Folder.Read.Reader = s.Folder.Read.Reader.In(store)
}

// Configure makes the launcher start ranks with this description.
func (s Spec) Configure(c *launcher.Config) (err error) {
	if c.Executable == "" {
		c.Executable = Program()
	}
	c.AgentArgs, c.RankArgs, c.Version = []string{AgentName}, []string{RankName}, version.Build()
	c.Spec, err = json.Marshal(s)
	return err
}

// Network says how ranks connect to each other.
type Network struct {
	Ports     string        `json:"ports"`
	Interface string        `json:"interface"`
	NoEncrypt bool          `json:"no_encrypt"`
	Heartbeat time.Duration `json:"heartbeat"` // how long a peer may be silent
}

// PortRange returns the ports that ranks may listen on. The zero value means any port.
func (n Network) PortRange() (comm.PortRange, error) {
	if n.Ports == "" {
		return comm.PortRange{}, nil
	}
	return comm.ParsePortRange(n.Ports)
}

// config returns the configuration of this rank's world in an epoch.
func (n Network) config(self *client.Rank, e *client.Membership) (comm.Config, error) {
	ports, err := n.PortRange()
	transport := comm.TCP{Ports: ports, Interface: n.Interface, Preferred: machine.LoginAddresses(), UserTimeout: n.Heartbeat}
	return comm.Config{
		Rank: e.Rank, Size: e.Size, Member: self.Member, Epoch: e.Epoch, Host: e.Host, Hosts: e.Hosts,
		Key: e.Key, Bootstrap: e, Transport: transport, CallTimeout: callTime, NoEncrypt: n.NoEncrypt,
		Sparse: e.Size > meshSize, Hub: e.Head,
		// A host that is frozen for less than a heartbeat timeout is not lost.
		ConnectTimeout: max(connectTime, 2*n.Heartbeat),
		JoinTimeout:    max(joinTime, 3*n.Heartbeat) + time.Duration(e.Size)*50*time.Millisecond,
	}, err
}

// withTunnels returns a config in which the head needs no open ports to or from other hosts.
func (n Network) withTunnels(self *client.Rank, e *client.Membership) (comm.Config, error) {
	c, err := n.config(self, e)
	if !slices.ContainsFunc(e.Hosts, func(host string) bool { return host != e.Host }) {
		return c, err
	}
	tcp, onHead := c.Transport.(comm.TCP), e.Host == e.Hosts[e.Head]

	// A head needs no address of its own. Option iface binds it only if it is one of the hosts.
	if onHead && (n.Interface == "" || e.Head >= e.Ranks) {
		if _, missing := tcp.Candidates(); missing != nil {
			tcp.Interface = "127.0.0.1"
		}
	}
	c.Transport = tunnel.Transport{Routed: tcp, Ends: self.Tunnels, OnHead: onHead}
	return c, err
}
