package roster

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode"

	"halorun/comm"
	"halorun/hostfiles"
	"halorun/launcher/control"
)

// TestScripts runs the files in testdata, whose README.md explains their language.
func TestScripts(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.txt")
	if len(files) == 0 {
		t.Fatal("no scripts")
	}
	update := os.Getenv("HALORUN_UPDATE") != ""
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}

			cases := strings.Split(strings.TrimSpace(string(text)), "\n\n")
			for i, want := range cases {
				t.Run(strconv.Itoa(i+1), func(t *testing.T) {
					cases[i] = runScript(t, want)
					if cases[i] != want && !update {
						t.Errorf("got:\n%s\nwant:\n%s", cases[i], want)
					}
				})
			}

			if update {
				if err := os.WriteFile(file, []byte(strings.Join(cases, "\n\n")+"\n"), 0o666); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// script plays the launcher and the agents. It knows the roster only by its exported methods.
type script struct {
	transcript
	t        *testing.T
	roster   *Roster
	now      time.Time
	pending  []Input // of the next step
	done     float64
	seconds  int              // of all calls of surveys
	examines map[int]bool     // the latest survey of a host does
	parked   map[int][]uint32 // by host
	asked    time.Time        // of the latest survey
	measures bool             // members answer with their Load
	excused  []uint32
}

// runScript returns a case with the actions that have followed its commands.
func runScript(t *testing.T, text string) string {
	s := &script{t: t, now: time.Unix(1000, 0), examines: make(map[int]bool), parked: make(map[int][]uint32)}
	for line := range strings.SplitSeq(text, "\n") {
		if strings.HasPrefix(line, " ") {
			continue
		}
		s.lines = append(s.lines, line)
		if strings.HasPrefix(line, "#") {
			continue
		}
		for together := range strings.SplitSeq(line, "; ") {
			for command := range strings.SplitSeq(together, " & ") {
				words := strings.Fields(command)
				s.run(words[0], words[1:])
			}
			if s.pending != nil {
				s.step()
			}
		}
	}
	return strings.Join(s.lines, "\n")
}

func (s *script) require(holds bool, format string, args ...any) {
	if !holds {
		s.t.Log("\n" + strings.Join(s.lines, "\n"))
		s.t.Fatalf(format, args...)
	}
}

func (s *script) input(in Input) { s.pending = append(s.pending, in) }

func (s *script) step() {
	actions := s.roster.Step(s.now, s.pending...)
	s.pending = nil
	for _, a := range actions {
		if send, ok := a.(Send); ok {
			s.require(s.agents[send.Host], "host %s has no agent for a %T", letter(send.Host), send.Message)
			switch m := send.Message.(type) {
			case *control.Survey:
				s.examines[send.Host] = m.Examine
			case *control.Start:
				s.parked[send.Host] = m.Parked
			}
		}
		s.record(a)
	}
}

func (s *script) run(command string, args []string) {
	switch command {
	case "begin":
		s.begin(args)
	case "job":
		shown := len(s.lines)
		s.begin(args)
		s.join()
		s.lines = s.lines[:shown]
	case "join":
		s.join()
	case "settle":
		s.settle()
	case "wait":
		s.wait(args[0])
	case "verdict":
		for h, running := range s.agents {
			if running {
				s.pending = append(s.pending, Received{h, &control.Pong{}}, Received{h, &control.Pong{}})
			}
		}
		s.step()
		s.wait("300ms")

	case "lose":
		s.input(Disconnected{Host: hostOf(args[0]), Cause: Cause(args[1]), How: "is lost"})
	case "reached":
		s.agents[hostOf(args[0])] = true
		s.input(Reached{Host: hostOf(args[0]), Machine: args[len(args)-1]})
	case "unreached":
		s.input(Reached{Host: hostOf(args[0]), Err: &HostError{Host: args[0], Err: errors.New(args[len(args)-1])}})
	case "add", "remove":
		o := Order{Ticket: new(command + " " + args[0]), Host: hostfiles.Host{Name: args[0], Slots: 1}, Remove: command == "remove"}
		s.set(args[1:], &o, &o.Host)
		s.input(o)
	case "blame":
		b := Blame{Member: s.member(args[0]), Second: s.member(args[1])}
		s.set(args[2:], &b)
		s.input(b)
	case "badspare":
		s.input(BadSpare{Host: hostOf(args[0]), Err: errors.New("no module")})
	case "survey":
		s.asked = s.now
		s.input(Survey{})
	case "surveys":
		s.surveys(args)
	case "hold", "resume":
		s.input(Hold(command == "hold"))
	case "stop":
		s.input(Stop{})
	case "committed":
		s.roster.Committed(s.now)
	case "advance":
		s.done++
	case "excuse":
		s.excused = append(s.excused, s.member(args[0]))

	case "hosts":
		s.showHosts(s.roster)
	case "summary":
		s.showSummary(s.roster.Summary())
	case "standstill":
		s.showStandstill(s.roster.Standstill())
	case "says":
		for _, fact := range args {
			fact, absent := strings.CutPrefix(unescape.Replace(fact), "!")
			s.require(strings.Contains(s.text, fact) != absent, "%q is wrong about %q", s.text, fact)
		}
	default:
		s.send(command, args[0], args[1:])
	}
}

func (s *script) begin(settings []string) {
	c := Config{Policy: Policy{MaxRestarts: 3, Heartbeat: 10 * time.Second, StartTimeout: time.Hour}}
	var with struct{ Recall, Excuses, Server, Loads bool }
	var once []string
	for _, setting := range settings {
		name := letter(len(c.Hosts))
		slots, isHost := strings.CutPrefix(setting, name+"=")
		if !isHost {
			s.set([]string{setting}, &c, &with)
			continue
		}

		h := Host{Host: hostfiles.Host{Name: name}, Machine: name}
		var is struct{ Idle, Off, Once bool }
		s.set(strings.Split("Slots="+slots, ","), &h, &is)
		if is.Off || h.Late || h.Failed {
			h.Machine = ""
		}
		if is.Once {
			once = append(once, name)
		}
		if !h.Spare && !is.Idle && !is.Off {
			c.Placement = append(c.Placement, slices.Repeat([]int{len(c.Hosts)}, h.Slots)...)
		}
		s.agents[len(c.Hosts)] = h.Machine != ""
		c.Hosts = append(c.Hosts, h)
	}

	if with.Recall {
		c.Recalls = func(h hostfiles.Host) bool { return !slices.Contains(once, h.Name) }
	}
	if with.Excuses {
		c.Excused = func(member uint32) bool { return slices.Contains(s.excused, member) }
	}
	if !with.Server {
		c.Measure = func(lost []byte, _ [][]byte) (float64, bool) { return s.done, len(lost) > 0 }
	}
	s.measures = with.Loads
	s.roster, s.names = New(c), make(map[uint32]string)
	s.input(Begin{})
	s.step()
}

func (s *script) join() {
	s.joining = true
	s.send("all", "Attached", nil)
	s.send("all", "Joined", nil)
	s.step()
	s.joining = false
}

// settle lets members join and hand over their work, until no further epoch begins.
func (s *script) settle() {
	for epoch := uint32(0); epoch != s.start.Epoch; {
		epoch = s.start.Epoch
		s.require(epoch < 50, "the epochs do not end")
		for _, m := range s.members[s.start.Size-s.start.Leaving : s.start.Size] {
			s.send(s.names[m.Member], "Drained", nil)
		}
		s.join()
	}
}

// surveys repeats a survey each second, until an epoch ends. args has their number, and then members with
// their answers. The other members idle, and have the speed 100. In an answer, + marks the growth in each second.
func (s *script) surveys(args []string) {
	count, err := strconv.Atoi(args[0])
	s.require(err == nil, "%v", err)
	answers := make(map[string][]string)
	var name string
	for _, word := range args[1:] {
		if unicode.IsLower(rune(word[0])) {
			name = word
		} else {
			answers[name] = append(answers[name], word)
		}
	}

	for i, epoch := 1, s.start.Epoch; i <= count && epoch == s.start.Epoch; i++ {
		s.wait("1s")
		s.seconds++
		s.prefix, s.asked = fmt.Sprintf("after %ds: ", i), s.now
		s.input(Survey{})
		s.step()
		s.prefix = ""
		asked := slices.Concat(slices.Collect(maps.Values(s.parked))...)
		for _, m := range s.members {
			asked = append(asked, m.Member)
		}
		for _, id := range asked {
			name, settings := s.names[id], []string{"Speed=100", "Bytes=1000000", "LinkBytes=1000000", fmt.Sprint("Steps=", s.seconds)}
			for _, setting := range answers[name] {
				if field, growth, grows := strings.Cut(setting, "+"); grows {
					n, _ := strconv.Atoi(growth)
					setting = fmt.Sprint(field, "=", n*s.seconds)
				}
				settings = append(settings, setting)
			}
			if !s.examines[hostOf(name)] {
				settings = slices.DeleteFunc(settings, func(setting string) bool { return strings.HasPrefix(setting, "Speed=") })
			}
			if !slices.Contains(settings, "Silent") && epoch == s.start.Epoch {
				s.send(name, "Activity", settings)
			}
		}
		s.step()
	}
}

func (s *script) wait(duration string) {
	d, err := time.ParseDuration(duration)
	s.require(err == nil, "%v", err)

	began, end := s.now, s.now.Add(d)
	for next := s.roster.Deadline(); !s.ended && !next.IsZero() && !next.After(end); next = s.roster.Deadline() {
		s.require(next.After(s.now), "a deadline has passed and is still set")
		s.now, s.prefix = next, "after "+next.Sub(began).String()+": "
		s.step()
	}
	s.now, s.prefix = end, ""
}

var agentMessages = []control.Message{
	&control.Activity{}, &control.Attached{}, &control.Called{}, &control.CutOff{}, &control.Drained{}, &control.Exited{},
	&control.Fence{}, &control.Finished{}, &control.Interruption{}, &control.Joined{}, &control.Line{}, &control.Loading{},
	&control.Piece{},
	&control.Pong{}, &control.Progress{}, &control.Retried{}, &control.Stalled{}, &control.Started{}, &control.Stuck{},
}

func (s *script) send(from, kind string, settings []string) {
	if kind == "dies" {
		kind, settings = "Exited", append(settings, "Signal=9")
	}
	i := slices.IndexFunc(agentMessages, func(m control.Message) bool { return reflect.TypeOf(m).Elem().Name() == kind })
	s.require(i >= 0, "unknown message %s", kind)

	senders := strings.Split(from, ",")
	if from == "all" {
		senders = nil
		for _, m := range s.members {
			senders = append(senders, s.names[m.Member])
		}
	}
	for _, sender := range senders {
		s.require(s.agents[hostOf(sender)], "%s has no agent", sender)
		value := reflect.New(reflect.TypeOf(agentMessages[i]).Elem())
		m := value.Interface().(control.Message)
		if id := control.MemberOf(m); id != nil {
			*id = s.member(sender)
		}
		if epoch := value.Elem().FieldByName("Epoch"); epoch.IsValid() {
			epoch.SetUint(uint64(s.start.Epoch))
		}

		switch m := m.(type) {
		case *control.Activity:
			parts := strings.Split(strings.Join(settings, " "), "Peer=")
			var load control.Load
			var more struct{ Seconds, Bytes, LinkBytes int64 }
			s.set(strings.Fields(parts[0]), m, &m.Rest, &load, &more)
			load.Asked = s.asked.Add(-time.Duration(more.Seconds) * time.Second)
			load.Moved[control.ByAnyFile].Received = more.Bytes
			load.Moved[control.ToPeers].Sent, load.Link.Received = more.LinkBytes, more.LinkBytes
			if s.measures {
				m.Load = &load
			}
			m.Peers = make([]comm.Peer, len(parts)-1)
			for i, peer := range parts[1:] {
				s.set(strings.Fields("Rank="+peer), &m.Peers[i])
			}
		case *control.Fence:
			if slices.Contains(settings, "Linked") {
				m.Values = map[string][]byte{control.LinkedKey: {1}}
			} else {
				s.set(settings, m)
			}
		default:
			s.set(settings, m)
		}
		s.input(Received{hostOf(sender), m})
	}
}

// member returns the latest member with a name such as b1, or for b1' the one before.
func (s *script) member(name string) uint32 {
	var ids []uint32
	for id, other := range s.names {
		if other == strings.TrimRight(name, "'") {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	i := len(ids) - 1 - strings.Count(name, "'")
	s.require(i >= 0, "no member %s", name)
	return ids[i]
}

var unescape = strings.NewReplacer("_", " ", `\n`, "\n")

// set applies each setting, such as Slots=2, to the first of the structs that has its field.
func (s *script) set(settings []string, structs ...any) {
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		var field reflect.Value
		for _, to := range structs {
			if !field.IsValid() {
				field = reflect.ValueOf(to).Elem().FieldByName(name)
			}
		}
		s.require(field.IsValid(), "unknown field %s", name)

		duration, notDuration := time.ParseDuration(value)
		number, notNumber := strconv.ParseInt(value, 10, 64)
		switch {
		case field.Kind() == reflect.String, field.Kind() == reflect.Slice:
			field.Set(reflect.ValueOf(unescape.Replace(value)).Convert(field.Type()))
		case notNumber == nil:
			field.Set(reflect.ValueOf(number).Convert(field.Type()))
		case notDuration == nil:
			field.SetInt(int64(duration))
		default:
			err := json.Unmarshal([]byte(cmp.Or(value, "true")), field.Addr().Interface())
			s.require(err == nil, "%s: %v", setting, err)
		}
	}
}
