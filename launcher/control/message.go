package control

import (
	"encoding/binary"
	"fmt"
	"time"

	"halorun/internal/notice"
	"halorun/internal/platform"
)

// Message is a pointer to one of the types below.
type Message interface{ kind() byte }

// StepVariable is set for an agent that the launcher has started as a step of a Slurm job.
const StepVariable = "HALORUN_AGENT_IS_STEP"

// Hello is an agent's first message.
type Hello struct {
	Machine Machine `json:"machine"`
}

// Machine describes an agent's host.
type Machine struct {
	ID      string `json:"id"`      // the same for agents that share a network stack
	Name    string `json:"name"`    // the hostname
	System  string `json:"system"`  // GOOS of the agent; older ones omit it
	Arch    string `json:"arch"`    // GOARCH of the agent
	Version string `json:"version"` // of the agent
	Cores   int    `json:"cores"`   // that the agent may use
}

// Ping tells an agent, or a rank, that its sender is alive, and asks for a Pong.
type Ping struct {
	// Timeout is how long the sender may be silent before the receiver takes it for dead, in ns; 0
	// means no limit.
	Timeout int64 `json:"timeout"`
	// Ranks is how long a rank may be silent before its agent kills it, in ns; 0 means no limit.
	Ranks int64 `json:"ranks"`
}

// Pong answers a Ping.
type Pong struct {
	Clock int64 `json:"clock"` // the host's time, in ns since 1970
}

// Start tells an agent about a new epoch and its members. The agent starts its members that do not
// run yet, and tells running ones their new numbers. Unless the epoch is planned, it ends the others.
type Start struct {
	Job     string     `json:"job"`
	Epoch   uint32     `json:"epoch"`
	Hosts   []string   `json:"hosts"`             // of all members, by number
	Size    int        `json:"size"`              // how many members compute: numbers 0 to Size-1
	Head    int        `json:"head"`              // the member that reads INPUT and writes OUTPUT
	Leaving int        `json:"leaving"`           // how many of the last numbers below Size hand over their work
	Planned bool       `json:"planned"`           // no member is lost: the previous epoch lasts until all change over
	Ranks   []Assigned `json:"ranks"`             // the members on this agent's host
	Shrink  int        `json:"shrink"`            // how often to halve the height of tiles, to save memory
	Crowded []int      `json:"crowded,omitempty"` // the ranks that have no slot of their own
	Threads int        `json:"threads"`
	Key     []byte     `json:"key"`
	Spec    []byte     `json:"spec"`              // describes the job; only ranks interpret it
	Args    []string   `json:"args"`              // of a rank process, after the program's name
	Env     []string   `json:"env"`               // NAME=VALUE; added to the agent's environment
	Dir     string     `json:"dir"`               // working folder of the ranks; "" is that of the agent
	Bind    bool       `json:"bind"`              // bind each rank to its own cores
	Unsplit bool       `json:"unsplit,omitempty"` // a Line has whatever bytes the rank has written

	Parked []uint32 `json:"parked,omitempty"` // members that are not in the epoch, but go on running
	Ended  []string `json:"ended,omitempty"`  // folders of ended jobs, whose checkpoints can go

	NoticeURL string `json:"notice_url"` // where the agent asks for interruption notices, or ""
}

// Assigned says which member has which rank number.
type Assigned struct {
	Rank   int    `json:"rank"`
	Member uint32 `json:"member"`
	Seat
}

// Seat has the facts about a member that never change.
type Seat struct {
	Number int `json:"number"` // its rank for users
	Local  int `json:"local"`  // its number among the ranks on its machine
	// Required says that the member's host is late, and that the job fails unless the member can start.
	Required bool `json:"required,omitempty"`
}

// Started says that a member's process runs.
type Started struct {
	Member uint32 `json:"member"`
	PID    int    `json:"pid"`
	CPUs   []int  `json:"cpus"` // that the process is bound to, if any
}

// Welcome tells a rank process its place in an epoch. It is sent for every epoch.
type Welcome struct {
	Job    string `json:"job"`
	Epoch  uint32 `json:"epoch"`
	Rank   int    `json:"rank"`
	Member uint32 `json:"member"`
	Seat
	Hosts   []string `json:"hosts"`   // of all members, by number
	Size    int      `json:"size"`    // how many members compute: numbers 0 to Size-1
	Head    int      `json:"head"`    // the member that reads INPUT and writes OUTPUT
	Leaving int      `json:"leaving"` // how many of the last ranks hand over their work
	Planned bool     `json:"planned"` // no member was lost before this epoch
	Files   int      `json:"files"`   // how many open files the rank inherits, from descriptor 4 on
	Threads int      `json:"threads"`
	Key     []byte   `json:"key"`
	Spec    []byte   `json:"spec"`
	Shrink  int      `json:"shrink"`            // how often to halve the height of tiles
	Crowded []int    `json:"crowded,omitempty"` // the ranks that have no slot of their own
	Remove  []string `json:"remove"`            // temporary files that the rank removes if the launcher dies
	Keep    string   `json:"keep"`              // if this file exists, they stay: the job can be resumed
}

// Gone tells ranks that one of them is lost, or with Rank -1 that a link has failed. The epoch ends.
type Gone struct {
	Epoch uint32 `json:"epoch"`
	Rank  int    `json:"rank"`
	Why   string `json:"why"`
}

// Stuck says that the link between a member and another rank has failed.
type Stuck struct {
	Member  uint32      `json:"member"`
	Epoch   uint32      `json:"epoch"`
	Rank    int         `json:"rank"`   // the other rank
	Closed  bool        `json:"closed"` // the other rank has closed the connection, maybe rightly
	Status  int         `json:"status"` // the job's exit status if there is no remedy
	Message notice.Text `json:"message"`
}

// CutOff says that a member goes on without a store that only its host cannot reach.
type CutOff struct {
	Member uint32 `json:"member"`
	Why    string `json:"why"`
}

// Stalled says that a member has been waiting for a file system. It is repeated every StallEvery.
type Stalled struct {
	Member uint32        `json:"member"`
	File   string        `json:"file"`
	Lasted time.Duration `json:"lasted"`
}

// StallEvery is how often a member looks for calls that hang.
const StallEvery = 5 * time.Second

// Progress is the result that a member would have if it ended now.
type Progress struct {
	Member uint32 `json:"member"`
	Result []byte `json:"result"`
}

// Drained says that a member who leaves has handed over its work.
type Drained struct {
	Member      uint32 `json:"member"`
	Result      []byte `json:"result"`
	MaxRSSBytes int64  `json:"max_rss_bytes"`
}

// Retire tells an agent to end a member that has handed over its work.
type Retire struct {
	Member uint32 `json:"member"`
}

// Interruption says that an agent's host will soon be taken away.
type Interruption struct {
	Why string `json:"why"` // the rest of a sentence that begins with the host
}

// Warning is an agent's message for users.
type Warning struct {
	Text string `json:"text"`
}

// Release allows ranks to exit, because all of them have finished.
type Release struct{}

// Attached is a member's first message. Here and in all types below, the agent fills in Member.
type Attached struct {
	Member uint32 `json:"member"`
}

// Fence says that a member has reached the fence. Values are those that it has put since the last
// fence.
type Fence struct {
	Member uint32            `json:"member"`
	Epoch  uint32            `json:"epoch"`
	Values map[string][]byte `json:"values"`
}

// LinkedKey marks the fence at which the ranks of a planned epoch are connected.
const LinkedKey = "launcher.linked"

// Table holds all values that the members put before a fence.
type Table struct {
	Epoch  uint32            `json:"epoch"`
	Values map[string][]byte `json:"values"`
}

// Line is a line that a member printed, without the newline. A long line is sent in pieces.
type Line struct {
	Member uint32 `json:"member"`
	Stream string `json:"stream"` // stdout or stderr
	Text   []byte `json:"text"`   // may not be UTF-8, so not a JSON string
}

// Finished says how a member's work in an epoch ended.
type Finished struct {
	Member  uint32      `json:"member"`
	Epoch   uint32      `json:"epoch"`
	Status  int         `json:"status"` // 0, or the exit status for the job
	Message notice.Text `json:"message"`
	notice.Blame
	Consequence bool `json:"consequence"` // another rank's failure caused the error
	UserCode    bool `json:"user_code"`   // has failed: Message names the host, and a traceback may follow its first line
	CutOff      bool `json:"cut_off"`     // only this host cannot reach a store
	Scratch     bool `json:"scratch"`     // this host's scratch folder has failed
	Disk        bool `json:"disk"`        // a disk or mount has failed, maybe only on this host
	// Unseen says that this host no longer finds a file of INPUT that the head may still see.
	Unseen      bool   `json:"unseen"`
	Spoiled     bool   `json:"spoiled"` // the job's checkpoints cannot be trusted
	Result      []byte `json:"result"`
	MaxRSSBytes int64  `json:"max_rss_bytes"`
}

// Exited says that a member's process has ended, and that all its output has been sent. If Error is
// set, the process could not be started.
type Exited struct {
	Member      uint32          `json:"member"`
	Status      int             `json:"status"`
	Signal      platform.Signal `json:"signal"` // 0 if it exited normally
	MaxRSSBytes int64           `json:"max_rss_bytes"`
	Memory      bool            `json:"memory"` // the kernel killed it because memory ran out
	Hung        int64           `json:"hung"`   // silence after which the agent killed it, in ns, or 0
	Error       notice.Text     `json:"error"`
}

// Joined says that a member is connected to all other members.
type Joined struct {
	Member uint32 `json:"member"`
	Epoch  uint32 `json:"epoch"`
}

// Suspend announces a pause of the job. A rank answers when it is ready to be stopped, and an agent
// when its ranks have stopped.
type Suspend struct{}

// Suspended answers Suspend.
type Suspended struct{}

// Resume ends the pause.
type Resume struct{}

// Save tells ranks to write their checkpoints to the disk. From an agent, it asks for that.
type Save struct{}

// Open tells an agent to start a program that connects to another host's agent. Later messages
// about the program carry its ID.
type Open struct {
	ID   uint32   `json:"id"`
	Args []string `json:"args"` // including the program's name; "" is that of ranks
}

// Input is data for a program's stdin. Empty data closes stdin.
type Input struct {
	ID   uint32 `json:"id"`
	Data []byte `json:"data"`
}

// Output is data that a program printed.
type Output struct {
	ID     uint32 `json:"id"`
	Stream string `json:"stream"` // stdout or stderr
	Data   []byte `json:"data"`
}

// Kill ends a program.
type Kill struct {
	ID uint32 `json:"id"`
}

// Ended says that a program has ended, and that all its output has been sent. If Error is set, the
// program could not be started.
type Ended struct {
	ID     uint32          `json:"id"`
	Status int             `json:"status"`
	Signal platform.Signal `json:"signal"`
	Error  string          `json:"error"`
}

// Share tells an agent to let one other host fetch its program over TCP.
type Share struct {
	Files     bool   `json:"files"`     // it shares the job's files instead
	Token     string `json:"token"`     // that the other host must send
	Ports     string `json:"ports"`     // the range of ports on which it may listen
	Interface string `json:"interface"` // the interface, address or network on which it listens
	End       bool   `json:"end"`       // it ends the sharing with this token instead, and does not answer
}

// Sharing answers Share.
type Sharing struct {
	Token   string `json:"token"`
	Address string `json:"address"` // with the port; "" if the agent cannot listen
}

// Data is a message between a rank and the launcher's caller. Only they interpret it. Its body is
// not JSON, because it may be a part of an image's file.
type Data struct {
	Member uint32
	Body   []byte
}

// Credit says that the receiver of Data has taken more of its messages, so that as many new ones may
// be sent.
type Credit struct {
	Member   uint32 `json:"member"`
	Messages int    `json:"messages"`
}

// Question is a rank's call of the launcher's caller, such as for a signed address. It may hold secrets, like its Answer.
type Question struct {
	Member uint32 `json:"member"`
	ID     uint32 `json:"id"`
	Body   []byte `json:"body"`
}

// Answer answers the Question with the same ID.
type Answer Question

// Stop tells a rank to end, and an agent to end its ranks and itself.
type Stop struct {
	Refused notice.Text `json:"refused,omitempty"` // why an offered host cannot join
}

// MemberOf returns the field that names the member, if an agent sends m about one, and otherwise nil.
func MemberOf(m Message) *uint32 {
	switch m := m.(type) {
	case *Started:
		return &m.Member
	case *Attached:
		return &m.Member
	case *Fence:
		return &m.Member
	case *Joined:
		return &m.Member
	case *Stuck:
		return &m.Member
	case *Line:
		return &m.Member
	case *Progress:
		return &m.Member
	case *Drained:
		return &m.Member
	case *Finished:
		return &m.Member
	case *Exited:
		return &m.Member
	case *Data:
		return &m.Member
	case *Tunnel:
		return &m.Member
	case *Credit:
		return &m.Member
	case *Question:
		return &m.Member
	case *Stalled:
		return &m.Member
	case *CutOff:
		return &m.Member
	case *Called:
		return &m.Member
	case *Piece:
		return &m.Member
	case *Activity:
		return &m.Member
	case *Retried:
		return &m.Member
	case *Loading:
		return &m.Member
	}
	return nil
}

// made creates an empty message of each kind.
var made = [...]func() Message{
	1:  func() Message { return new(Hello) },
	2:  func() Message { return new(Start) },
	3:  func() Message { return new(Started) },
	4:  func() Message { return new(Welcome) },
	5:  func() Message { return new(Attached) },
	6:  func() Message { return new(Fence) },
	7:  func() Message { return new(Table) },
	8:  func() Message { return new(Line) },
	9:  func() Message { return new(Finished) },
	10: func() Message { return new(Exited) },
	11: func() Message { return new(Stop) },
	12: func() Message { return new(Ping) },
	13: func() Message { return new(Pong) },
	14: func() Message { return new(Joined) },
	15: func() Message { return new(Suspend) },
	16: func() Message { return new(Suspended) },
	17: func() Message { return new(Resume) },
	18: func() Message { return new(Open) },
	19: func() Message { return new(Input) },
	20: func() Message { return new(Output) },
	21: func() Message { return new(Kill) },
	22: func() Message { return new(Ended) },
	23: func() Message { return new(Gone) },
	24: func() Message { return new(Stuck) },
	25: func() Message { return new(Progress) },
	26: func() Message { return new(Release) },
	27: func() Message { return new(Data) },
	28: func() Message { return new(Credit) },
	29: func() Message { return new(Drained) },
	30: func() Message { return new(Interruption) },
	31: func() Message { return new(Warning) },
	32: func() Message { return new(Retire) },
	33: func() Message { return new(Share) },
	34: func() Message { return new(Sharing) },
	35: func() Message { return new(Save) },
	36: func() Message { return new(Question) },
	37: func() Message { return new(Answer) },
	38: func() Message { return new(Called) },
	39: func() Message { return new(Paired) },
	40: func() Message { return new(Piece) },
	41: func() Message { return new(Retried) },
	42: func() Message { return new(CutOff) },
	43: func() Message { return new(Files) },
	44: func() Message { return new(Fetch) },
	45: func() Message { return new(Stock) },
	46: func() Message { return new(Stalled) },
	47: func() Message { return new(Unpack) },
	48: func() Message { return new(Tunnel) },
	49: func() Message { return new(Survey) },
	50: func() Message { return new(Activity) },
	51: func() Message { return new(Loading) },
}

func (*Hello) kind() byte        { return 1 }
func (*Start) kind() byte        { return 2 }
func (*Started) kind() byte      { return 3 }
func (*Welcome) kind() byte      { return 4 }
func (*Attached) kind() byte     { return 5 }
func (*Fence) kind() byte        { return 6 }
func (*Table) kind() byte        { return 7 }
func (*Line) kind() byte         { return 8 }
func (*Finished) kind() byte     { return 9 }
func (*Exited) kind() byte       { return 10 }
func (*Stop) kind() byte         { return 11 }
func (*Ping) kind() byte         { return 12 }
func (*Pong) kind() byte         { return 13 }
func (*Joined) kind() byte       { return 14 }
func (*Suspend) kind() byte      { return 15 }
func (*Suspended) kind() byte    { return 16 }
func (*Resume) kind() byte       { return 17 }
func (*Open) kind() byte         { return 18 }
func (*Input) kind() byte        { return 19 }
func (*Output) kind() byte       { return 20 }
func (*Kill) kind() byte         { return 21 }
func (*Ended) kind() byte        { return 22 }
func (*Gone) kind() byte         { return 23 }
func (*Stuck) kind() byte        { return 24 }
func (*Progress) kind() byte     { return 25 }
func (*Release) kind() byte      { return 26 }
func (*Data) kind() byte         { return 27 }
func (*Credit) kind() byte       { return 28 }
func (*Drained) kind() byte      { return 29 }
func (*Interruption) kind() byte { return 30 }
func (*Warning) kind() byte      { return 31 }
func (*Retire) kind() byte       { return 32 }
func (*Share) kind() byte        { return 33 }
func (*Sharing) kind() byte      { return 34 }
func (*Save) kind() byte         { return 35 }
func (*Question) kind() byte     { return 36 }
func (*Answer) kind() byte       { return 37 }
func (*Called) kind() byte       { return 38 }
func (*Paired) kind() byte       { return 39 }
func (*Piece) kind() byte        { return 40 }
func (*Retried) kind() byte      { return 41 }
func (*CutOff) kind() byte       { return 42 }
func (*Files) kind() byte        { return 43 }
func (*Fetch) kind() byte        { return 44 }
func (*Stock) kind() byte        { return 45 }
func (*Stalled) kind() byte      { return 46 }
func (*Unpack) kind() byte       { return 47 }
func (*Tunnel) kind() byte       { return 48 }
func (*Survey) kind() byte       { return 49 }
func (*Activity) kind() byte     { return 50 }
func (*Loading) kind() byte      { return 51 }

// appendBody appends the message's body to b.
func (d *Data) appendBody(b []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, d.Member), d.Body...)
}

// setBody sets the message from a body, which it keeps.
func (d *Data) setBody(b []byte) error {
	if len(b) < 4 {
		return fmt.Errorf("%d bytes", len(b))
	}
	d.Member, d.Body = binary.BigEndian.Uint32(b), b[4:]
	return nil
}
