package observe

import (
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"halorun/internal/rankstats"
	"halorun/launcher/roster"
)

// Job describes a job as it was started.
type Job struct {
	// ID is new until Describe sets it: a resumed job keeps its ID.
	ID      string    `json:"job"`
	Run     string    `json:"run"`     // unique to this attempt
	Command []string  `json:"command"` // as typed
	Dir     string    `json:"dir"`     // working directory of the command
	Version string    `json:"version"`
	Began   time.Time `json:"began"`
	Input   string    `json:"input"`
	Output  string    `json:"output"`
	Ops     []string  `json:"ops"`
	Size    int       `json:"size"`  // number of ranks
	Hosts   []string  `json:"hosts"` // hosts of the ranks, in rank order, without duplicates
}

// Head is the head for which a standby waits. It is zero until the standby has seen one.
type Head struct {
	Job  string `json:"job"`
	Host string `json:"host"`
}

func (h Head) String() string {
	if h.Job == "" {
		return "a standby that has seen no head yet"
	}
	return "a standby of job " + h.Job + ", whose head is " + h.Host
}

// Image is the size of INPUT according to its header; zero for a batch of images.
type Image struct {
	Width    int `json:"width"`
	Height   int `json:"height"`
	Channels int `json:"channels"`
}

// States of a job.
const (
	Starting    = "starting"
	Running     = "running" // after Describe
	Done        = "done"
	Failed      = "failed"
	Interrupted = "interrupted"
	Timeout     = "timeout"
)

// States returns all states of a job.
func States() []string { return append(Alive(), Done, Failed, Interrupted, Timeout) }

// Alive returns the states of a job that has not ended.
func Alive() []string { return []string{Starting, Running} }

// Rank is the latest report of a rank.
type Rank struct {
	// Rank is below 0 for a head that is not a rank.
	Rank   int       `json:"rank"`
	Member uint32    `json:"member"`
	Host   string    `json:"host"`
	Heard  time.Time `json:"heard"` // time of the report
	// Result is the ranks.Result that the rank would have if it ended now. Part is from it.
	Result json.RawMessage `json:"result"`
	Part   rankstats.Part  `json:"-"`
}

// UnmarshalJSON also fills Part, for those who watch the job from another process.
func (r *Rank) UnmarshalJSON(b []byte) error {
	type fields Rank
	err := json.Unmarshal(b, (*fields)(r))
	_ = json.Unmarshal(r.Result, &r.Part) // a rank that failed early has no result
	return err
}

// Images counts the images of a batch.
type Images struct {
	Done    int  `json:"done"`
	Failed  int  `json:"failed"`
	Resumed int  `json:"resumed"`
	All     int  `json:"all"`      // found so far
	Listed  bool `json:"complete"` // All is final
	// Begun adds up the finished parts of the images that ranks compute. It is 0 without python and exec.
	Begun float64 `json:"-"`
	// Of this attempt. The sizes of the files give the pixels that are left; they are 0 if that is not possible.
	PixelsDone float64 `json:"pixels_done,omitzero"`
	PixelsLeft float64 `json:"pixels_left,omitzero"`
}

// End describes the end of a job.
type End struct {
	Time       time.Time       `json:"time"`
	State      string          `json:"state"`
	ExitStatus int             `json:"exit_status"`
	Error      string          `json:"error"`
	Report     json.RawMessage `json:"report"` // as --report writes it
}

// Status is the state of a job at one time. Its Size and Hosts follow hosts that join and leave.
type Status struct {
	Job
	Time  time.Time `json:"time"`
	State string    `json:"state"`
	// Committing is when the job began to put OUTPUT in place. By then the ranks have finished, and
	// they send no more reports.
	Committing *time.Time    `json:"committing,omitempty"`
	Image      Image         `json:"picture"`
	Images     *Images       `json:"pictures,omitempty"`
	Ranks      []Rank        `json:"ranks"` // the current member of each rank, in rank order
	Lost       []Rank        `json:"lost"`  // the last reports of members that were replaced
	Left       []Rank        `json:"left"`  // the last reports of ranks whose hosts were drained
	Fleet      []Host        `json:"fleet"`
	Events     int           `json:"events"`
	Last       *roster.Event `json:"last_event"`
	Waiting    string        `json:"waiting,omitempty"` // for what, if nothing has advanced for a minute
	End        *End          `json:"end,omitempty"`
	// Pixels counts the pixels of a batch when it is called. It is nil for one image.
	Pixels func() (done, waiting float64) `json:"-"`
}

// Kinds of items.
const (
	Begins  = "begin"
	Known   = "known" // the job's ID and INPUT's size are known
	Happens = "event"
	Says    = "log"  // a log message of the launcher
	Prints  = "line" // a line that a rank printed
	Ends    = "end"
)

// Item is something that happened in a job. Kind determines which fields are set.
type Item struct {
	Time  time.Time     `json:"time"`
	Kind  string        `json:"kind"`
	Job   *Job          `json:"job,omitempty"`
	Image *Image        `json:"picture,omitempty"` // of a Known item
	Event *roster.Event `json:"event,omitempty"`
	Level slog.Level    `json:"level"`
	Text  string        `json:"text,omitempty"`
	Rank  *int          `json:"rank,omitempty"`   // of a Prints item
	Host  string        `json:"host,omitempty"`   // of a Prints item
	Where string        `json:"stream,omitempty"` // of a Prints item: stdout or stderr
	End   *End          `json:"end,omitempty"`
}

// Board collects the state of one job. Its methods are safe for concurrent use.
type Board struct {
	mu       sync.Mutex
	status   Status
	ranks    map[int]Rank
	lost     map[uint32]Rank
	watchers map[*Subscription]bool
	hosts    func() []roster.HostStatus // nil until ranks are launched
	changed  bool                       // a host has begun to join or leave
}

// NewBoard returns the board of a job that is starting.
func NewBoard(j Job) *Board {
	return &Board{
		status: Status{Job: j, State: Starting}, ranks: make(map[int]Rank), lost: make(map[uint32]Rank), watchers: make(map[*Subscription]bool),
	}
}

// Describe sets the job's ID, INPUT's size and the normalised operations.
func (b *Board) Describe(id string, p Image, ops []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.status.State, b.status.ID, b.status.Image, b.status.Ops = Running, id, p, slices.Clone(ops)
	clear(b.ranks) // of an earlier attempt
	job := b.status.Job
	b.publish(Item{Time: time.Now(), Kind: Known, Job: &job, Image: &p})
}

// ForgetAttempt drops the progress of an attempt that another head continues.
func (b *Board) ForgetAttempt() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.status.State, b.status.Images, b.status.Committing, b.hosts = Starting, nil, nil, nil
	clear(b.ranks)
	clear(b.lost)
}

// Resize sets the number of ranks of a job that uses fewer than were planned.
func (b *Board) Resize(ranks int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.status.Size = ranks
}

// Progress stores a rank's report, and sets its time. Late reports of replaced members are ignored.
func (b *Board) Progress(r Rank) {
	b.mu.Lock()
	defer b.mu.Unlock()
	before, ok := b.ranks[r.Rank]
	if ok && before.Member > r.Member {
		return
	}
	if ok && before.Member != r.Member {
		b.lost[before.Member] = before
	}
	r.Heard = time.Now()
	b.ranks[r.Rank] = r
}

// Commit records that the job begins to put OUTPUT in place.
func (b *Board) Commit() {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	b.status.Committing = &now
}

// CountImages sets the counts of a batch.
func (b *Board) CountImages(p Images) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.status.Images = &p
}

// CountPixelsWith sets Status.Pixels.
func (b *Board) CountPixelsWith(count func() (done, waiting float64)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.status.Pixels = count
}

// Event records what happened to a rank.
func (b *Board) Event(e roster.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.status.Events++
	b.status.Last = &e
	b.changed = b.changed || e.Planned()
	b.publish(Item{Time: e.Time, Kind: Happens, Event: &e})
}

// Waiting sets Status.Waiting.
func (b *Board) Waiting(line string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.status.Waiting = line
}

// Log records a message to the user.
func (b *Board) Log(level slog.Level, text string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.publish(Item{Time: time.Now(), Kind: Says, Level: level, Text: text})
}

// Line records a line that a rank printed.
func (b *Board) Line(rank int, host, stream, text string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.publish(Item{Time: time.Now(), Kind: Prints, Rank: &rank, Host: host, Where: stream, Text: text})
}

// Finish records the end of the job.
func (b *Board) Finish(e End) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.status.State, b.status.End = e.State, &e
	b.publish(Item{Time: e.Time, Kind: Ends, End: &e})
}

// Snapshot returns the current state of the job.
func (b *Board) Snapshot() Status {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.status
	s.Time = time.Now()
	s.Ranks, s.Lost = []Rank{}, []Rank{}
	for _, n := range slices.Sorted(maps.Keys(b.ranks)) {
		s.Ranks = append(s.Ranks, b.ranks[n])
	}
	for _, n := range slices.Sorted(maps.Keys(b.lost)) {
		s.Lost = append(s.Lost, b.lost[n])
	}
	b.addHosts(&s)
	return s
}

// Subscription is a queue of the items that a Board records.
type Subscription struct {
	Items   <-chan Item // closed by Close
	items   chan Item   // holds size items and the end of the job
	size    int
	board   *Board
	dropped int64
}

// Subscribe returns a queue for size items and the end of the job. The first item is the beginning
// of the job, with what is known of the job now.
func (b *Board) Subscribe(size int) *Subscription {
	b.mu.Lock()
	defer b.mu.Unlock()
	size = max(1, size)
	items := make(chan Item, size+1)
	s := &Subscription{Items: items, items: items, size: size, board: b}
	b.watchers[s] = true
	job := b.status.Job
	items <- Item{Time: job.Began, Kind: Begins, Job: &job}
	return s
}

// publish queues an item for every subscriber. The caller holds the lock.
func (b *Board) publish(i Item) {
	for s := range b.watchers {
		// only publish adds items, and the lock is held
		if i.Kind != Ends && len(s.items) >= s.size {
			s.dropped++
			continue
		}
		select {
		case s.items <- i:
		default:
			s.dropped++
		}
	}
}

// Dropped returns the number of items that were dropped because the queue was full.
func (s *Subscription) Dropped() int64 {
	s.board.mu.Lock()
	defer s.board.mu.Unlock()
	return s.dropped
}

// Close ends the subscription. Queued items can still be read.
func (s *Subscription) Close() {
	s.board.mu.Lock()
	defer s.board.mu.Unlock()
	if s.board.watchers[s] {
		delete(s.board.watchers, s)
		close(s.items)
	}
}
