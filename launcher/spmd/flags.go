package spmd

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/readable"
	"halorun/launcher"
	"halorun/launcher/engine"
	"halorun/launcher/roster"
	"halorun/launcher/scheduler"
)

// These flags are always there, and have no variables.
var (
	ranksFlag    = flag.Int("n", 0, "start `N` processes, called ranks (default: one per core or slot)")
	hostFlag     = flag.String("host", "", "run on the hosts in `LIST`, such as a:2,b:2 (2 slots each) or vm[01-16]")
	hostfileFlag = flag.String("hostfile", "", "run on the hosts listed in `FILE`, in the syntax of Open MPI or MPICH")
	sshFlag      = flag.String("ssh", "ssh", "connect with `PROGRAM`, which must accept ssh's arguments")
)

// options are the launcher's further options. Each has the variable that it has in halorun.
type options struct {
	scheduler.Options
	oversubscribe bool
	exported      []string

	all   flag.FlagSet
	flags []string // the launcher's flags on the command line
}

// newOptions adds the options that have a help text to the command line, where that is still possible.
func newOptions() *options {
	o := &options{flags: []string{"n", "host", "hostfile", "ssh"}}
	o.all.StringVar(&o.Engine, "cluster", "", "run on the nodes or tasks that `SCHEDULER` provides: "+readable.List(engine.Choices(), "or"))
	o.all.StringVar(&o.Network.Ports, "port-range", "", "let ranks listen only on the ports `FIRST-LAST`")
	o.all.StringVar(&o.Network.Interface, "iface", "", "let ranks listen on `INTERFACE`: a name, an address or a network")
	o.all.BoolVar(&o.oversubscribe, "oversubscribe", false, "allow more ranks on a host than it has slots")
	o.all.DurationVar(&o.Network.Heartbeat, "heartbeat-timeout", launcher.DefaultHeartbeat, "give up a host or rank after `D` of silence, such as 30s")
	o.all.Func("x", "give all ranks the variable `NAME`, or NAME=VALUE; can be repeated", func(x string) error {
		o.exported = append(o.exported, x)
		return nil
	})
	o.all.StringVar(&o.Rendezvous, "rendezvous", "", "")
	o.all.StringVar(&o.KeyFile, "key-file", "", "")
	o.all.DurationVar(&o.LaunchTimeout, "launch-timeout", 0, "")
	o.all.String("scratch-dir", "", "") // package program reads its variable

	o.all.VisitAll(func(f *flag.Flag) {
		if f.Usage != "" && !flag.Parsed() && flag.Lookup(f.Name) == nil {
			flag.Var(f.Value, f.Name, f.Usage)
			o.flags = append(o.flags, f.Name)
		}
	})
	return o
}

// isTyped reports whether the command line has set a flag of the launcher.
func (o *options) isTyped(name string) (typed bool) {
	flag.Visit(func(f *flag.Flag) { typed = typed || f.Name == name })
	return typed && slices.Contains(o.flags, name)
}

// readVariables sets the options that were not typed. Each line of a variable is a value.
func (o *options) readVariables() (err error) {
	o.all.VisitAll(func(f *flag.Flag) {
		variable := option.Variable(f.Name)
		for value := range strings.SplitSeq(os.Getenv(variable), "\n") {
			if value == "" || o.isTyped(f.Name) || o.all.Set(f.Name, value) == nil {
				continue
			}
			allowed := "a time such as 90s or 10m"
			if f.Name == "oversubscribe" {
				allowed = "true or false"
			}
			err = fmt.Errorf("%s: %.200q is not allowed; use %s", variable, value, allowed)
		}
	})
	return err
}

// parse completes and checks the options after flag.Parse.
func (o *options) parse() error {
	for _, arg := range os.Args[1:] {
		if !utf8.ValidString(arg) { // ranks would get other bytes
			return fmt.Errorf("argument %q: use valid UTF-8", arg)
		}
	}
	if err := o.readVariables(); err != nil {
		return err
	}
	o.Ranks, o.Command = *ranksFlag, os.Args[1:]
	o.NamesHosts = o.isTyped("host") || o.isTyped("hostfile")
	if o.NamesHosts && !o.isTyped("cluster") {
		o.Engine = engine.Off
	}

	switch {
	case o.isTyped("n") && (o.Ranks < 1 || o.Ranks > roster.MaxRanks):
		return fmt.Errorf("-n %d: the number of ranks must be 1 to %d", o.Ranks, roster.MaxRanks)
	case o.isTyped("hostfile") && o.isTyped("host"):
		return errors.New("--hostfile and --host: use only one of them")
	case o.Engine != "" && !slices.Contains(engine.Choices(), o.Engine):
		return option.Errorf("cluster", " %.200q: use %s", o.Engine, readable.List(engine.Choices(), "or"))
	case o.Network.Heartbeat < launcher.LeastHeartbeat:
		return option.Errorf("heartbeat-timeout", " %v: use at least %v", o.Network.Heartbeat, launcher.LeastHeartbeat)
	case o.LaunchTimeout < 0:
		return option.Errorf("launch-timeout", " %v: use a positive time", o.LaunchTimeout)
	}
	return nil
}

// ignoredFlag returns a notice if a flag of the launcher follows an argument, and otherwise "".
func (o *options) ignoredFlag() notice.Text {
	firstArgument := len(os.Args) - flag.NArg()
	for i, arg := range os.Args {
		if arg == "--" {
			break
		}
		name, _, _ := strings.Cut(arg, "=")
		if i > firstArgument && strings.HasPrefix(name, "-") && slices.Contains(o.flags, strings.TrimLeft(name, "-")) {
			return notice.Textf("the launcher ignores %s, since it follows the argument %.200q; put flags first", name, flag.Arg(0))
		}
	}
	return ""
}

// spell is the notice.Wording of this program. It names an option as the user has set it, or can set it.
func (o *options) spell(name string, hasValue bool) string {
	if name == "np" {
		name = "n"
	}
	isFlag := slices.Contains(o.flags, name)
	o.all.Visit(func(fromVariable *flag.Flag) { isFlag = isFlag && fromVariable.Name != name })

	word, separator := "--"+name, " "
	if !isFlag {
		word, separator = option.Variable(name), "="
	} else if len(name) == 1 {
		word = "-" + name
	}
	if hasValue {
		return word + separator
	}
	return word
}

// worded returns a message without the remedies that need an option of the command halorun.
func (o *options) worded(text notice.Text) string {
	isMissing := func(name string) bool {
		return name != "np" && !slices.Contains(o.flags, name) && o.all.Lookup(name) == nil
	}
	return text.Offering(func(c notice.Choice) bool { return !slices.ContainsFunc(c.Options, isMissing) }).In(o.spell)
}
