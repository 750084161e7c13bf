package ssh

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"halorun/hostfiles"
	"halorun/internal/notice"
)

// complaints are parts of the lines that ssh prints when it fails, with what users can do. Earlier ones say
// more: ssh often prints the reason first, and what followed from it last.
var complaints = []struct{ says, try string }{
	{"REMOTE HOST IDENTIFICATION HAS CHANGED", "the host's key has changed; if you expected that, run 'ssh-keygen -R {known}' and then " +
		"'ssh {dest}' once, otherwise somebody may be intercepting the connection"},
	{"are too open", "run 'chmod 600' on the key file"},
	{"UNPROTECTED PRIVATE KEY", "run 'chmod 600' on the key file"},
	{"Unprotected private key", "run 'chmod 600' on the key file"},
	{keyUnknown, unknownKey},
	{"Host key verification failed", unknownKey},
	{"Too many authentication failures", "choose one key: set IdentityFile and IdentitiesOnly in ~/.ssh/config"},
	{"Could not resolve hostname", "check the name in {origin}, DNS, /etc/hosts and ~/.ssh/config"},
	{"pam_slurm", "start Halorun within a Slurm job that has this host (salloc or sbatch), with option cluster"},
	{"Access denied", "ask the host's administrator who may log in: 'ssh {dest}' shows the same"},
	{"account is currently not available", "give the account a login shell on the host, or choose another user in {origin}"},
	{"Permission denied", "the host does not accept your key; run 'ssh-copy-id {dest}', or 'ssh-add' if the key has a passphrase"},
	{noAnswer, "a slow login may need more time; raise option launch-timeout, or try 'ssh {dest}'"},
	{"Connection timed out", timedOut},
	{"Operation timed out", timedOut},
	{"Connection refused", "the host is up, but sshd does not listen on that port; start sshd, or set port= in {origin}"},
	{"No route to host", unreachable},
	{"Network is unreachable", unreachable},
}

const (
	noAnswer    = "no answer within"
	keyUnknown  = "host key is known for"
	unknownKey  = "the key of {known} is unknown; run 'ssh {dest}' once, or 'ssh-keyscan {keyscan} >> ~/.ssh/known_hosts'"
	timedOut    = "check that the host is up and its ssh port is open: 'ssh {dest}' (on Azure: a network security group rule for port 22)"
	unreachable = "check that the host is up and its network can be reached: 'ping {host}'"
	refused     = "sshd or a proxy closed the connection; see 'ssh -v {dest}', or lower option fanout if a jump host allows only few logins at a time"
	otherwise   = "try 'ssh -o BatchMode=yes {dest} true'"
)

// Error is a failure of ssh itself.
type Error struct {
	host     hostfiles.Host
	stderr   []string
	jump     bool     // host is a jump host
	settings settings // of host, if they are known
}

// Said returns an error with what ssh said, in one line.
func Said(h hostfiles.Host, said string) error {
	return &Error{host: h, stderr: strings.Split(said, "\n")}
}

func (e *Error) Error() string { return e.Words().String() }

func (e *Error) Words() notice.Text {
	reason, try := e.reason()
	if e.jump {
		return notice.Textf("ssh to jump host %s: %s; %s", e.host.Name, reason, e.fill(try))
	}
	return notice.Textf("ssh: %s; %s", reason, e.fill(try))
}

// isRefusal reports whether an sshd closed the connection without a reason, as it does when too many
// logins are under way.
func (e *Error) isRefusal() bool {
	saysMore := func(line string) bool { return !saysClosed(line) && !isWarning(line) }
	return slices.ContainsFunc(e.stderr, saysClosed) && !slices.ContainsFunc(e.stderr, saysMore)
}

// isWarning reports whether ssh goes on after a line. OpenSSH 10.1 marks its warnings with two stars.
func isWarning(line string) bool {
	return strings.HasPrefix(line, "**") || strings.HasPrefix(strings.ToLower(line), "warning:")
}

func (e *Error) says(anyOf ...string) bool {
	said := strings.Join(e.stderr, "\n")
	return slices.ContainsFunc(anyOf, func(part string) bool { return strings.Contains(said, part) })
}

// IsAboutKeys reports whether a key of the user or of the host was not accepted.
func (e *Error) IsAboutKeys() bool {
	return e.says("Permission denied", "Host key verification failed")
}

// hostInMessage finds the host at which a login has failed. Behind a proxy, its address is UNKNOWN.
var hostInMessage = regexp.MustCompile(`(\S+)@(\S+): Permission denied|` +
	`(?:key is known for|ost key for|connect to host|resolve hostname|Received disconnect from) \[?([^\s\]]*[^\s\]:])`)

// namedHost returns the host that the messages name, or one without a name.
func (e *Error) namedHost() hostfiles.Host {
	match := hostInMessage.FindStringSubmatch(strings.Join(e.stderr, "\n"))
	if match == nil || match[3] == "UNKNOWN" {
		return hostfiles.Host{}
	}
	return hostfiles.Host{User: match[1], Name: match[2] + match[3], Origin: "ProxyCommand"}
}

// closedProxies returns how many ssh processes lost their proxy: 0 if the host itself failed, 1 if the
// last jump host did, and so on.
func (e *Error) closedProxies() int {
	said := strings.Join(e.stderr, "\n")
	closed := max(strings.Count(said, "exchange_identification"), strings.Count(said, "closed by UNKNOWN")) // versions differ
	// A jump host that cannot reach the next host is not to blame.
	return closed - strings.Count(said, "stdio forwarding failed")
}

// reason returns the line that says why ssh failed, and what to try.
func (e *Error) reason() (line, try string) {
	for _, c := range complaints {
		for _, line := range e.stderr {
			if strings.Contains(line, c.says) {
				return tidy(line), c.try
			}
		}
	}
	reason, try := "ended without a message", otherwise
	for _, line := range e.stderr {
		if line = tidy(line); line == "" || strings.HasPrefix(line, "**") {
			continue
		}
		if saysClosed(line) {
			try = refused
			if reason != "ended without a message" {
				continue // an earlier line says more
			}
		}
		reason = line
	}
	return reason, try
}

// saysClosed reports whether a line says only that the connection ended.
func saysClosed(line string) bool {
	has := func(part string) bool { return strings.Contains(line, part) }
	return (has("onnection") || has("client_loop")) && (has("closed") || has("reset") || has("Broken pipe"))
}

// tidy removes what surrounds a message.
func tidy(line string) string {
	line = strings.Trim(line, "@ \t\r")
	return strings.TrimSuffix(strings.TrimPrefix(line, "ssh: "), ".")
}

// fill puts the host into an advice.
func (e *Error) fill(try string) notice.Text {
	h, address := e.host, e.settings.address(e.host)
	// The unknown key may be that of a jump host, written as NAME or [NAME]:PORT.
	if _, after, ok := strings.Cut(strings.Join(e.stderr, "\n"), keyUnknown+" "); ok {
		name, _, _ := strings.Cut(after, " ")
		port := 0
		if inner, number, err := net.SplitHostPort(name); err == nil {
			name = inner
			port, _ = strconv.Atoi(number) // 0 if it is no number
		}
		if name != address.Name && name != e.settings["hostkeyalias"] {
			h = hostfiles.Host{Name: name, Port: port, Origin: h.Origin}
			address = h
		}
		address.Port = cmp.Or(port, address.Port)
	}
	origin, known, keyscan := cmp.Or(h.Origin, "the list of hosts"), address.Name, address.Name
	if port := address.Port; port != 0 && port != 22 {
		known, keyscan = fmt.Sprintf(`"[%s]:%d"`, known, port), fmt.Sprintf("-p %d %s", port, keyscan)
	}
	known = cmp.Or(e.settings["hostkeyalias"], known)
	names := strings.NewReplacer("{host}", address.Name, "{dest}", destination(h), "{origin}", string(notice.Quote(origin)), "{known}", known, "{keyscan}", keyscan)
	return notice.Text(names.Replace(try))
}

// destination returns a host as users type it after ssh.
func destination(h hostfiles.Host) string {
	if h.Port != 0 {
		return fmt.Sprintf("-p %d %s", h.Port, h)
	}
	return h.String()
}

// IsOld reports whether ssh failed because it is older than 7.6. Transport.Old avoids that.
func IsOld(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && strings.Contains(strings.ToLower(strings.Join(e.stderr, "\n")), "bad configuration option: remotecommand")
}
