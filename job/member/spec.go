package member

import (
	"encoding/json"
	"net/http"

	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote"
	"halorun/internal/traffic"
	"halorun/internal/version"
	"halorun/launcher"
	"halorun/launcher/client"
	"halorun/launcher/jobs"
	"halorun/launcher/sent"
	"halorun/ranks"
	"halorun/ranks/folder"
)

// Spec describes the job to its ranks.
type Spec struct {
	Job     ranks.Job      `json:"job"`
	Folder  *folder.Job    `json:"folder,omitempty"` // set instead of Job for many images
	Network client.Network `json:"network"`
	Inject  []Injection    `json:"inject"`
	Code    *Code          `json:"code,omitempty"` // set if the job has python or exec
	// BeginsEarly says that the job does not wait for all hosts.
	BeginsEarly bool `json:"begins_early,omitempty"`
	// PythonEnv has the archives of option python-env on the head, or nil.
	PythonEnv []sent.File `json:"python_env,omitempty"`
	// AskPython makes a probe report only the pythonenv.Platform of this interpreter.
	AskPython string `json:"ask_python,omitempty"`
	// Addresses says that the launcher answers the questions of a remote.Store.
	Addresses bool `json:"addresses"`
	// Transport replaces the network for those stores in the simulation.
	Transport http.RoundTripper `json:"-"`
	// Orphans makes each host look for the checkpoints of a lost head, and remove them after the job.
	Orphans jobs.Mark `json:"orphans,omitempty"`
	// Traffic is set instead of Job for the ranks of TrafficName.
	Traffic *traffic.Plan `json:"traffic,omitempty"`
}

// serves reports whether the ranks are those of a server.
func (s *Spec) serves() bool { return s.Folder != nil && s.Folder.Serves }

// store returns the job's store, after connectStores.
func (s *Spec) store() anywhere.Store {
	if s.Folder != nil {
		return s.Folder.Store
	}
	return s.Job.Checkpoint.Store
}

// connectStores gives the job a client for remote stores, if it has files in any.
func (s *Spec) connectStores(self *client.Rank) {
	if !s.Addresses {
		return
	}
	store := anywhere.Store{Remote: remote.Connect(self.Ask, s.Job.Scratch)}
	store.Remote.Client().Transport = s.Transport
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
