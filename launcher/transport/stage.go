package transport

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"

	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/version"
	"halorun/launcher/control"
	"halorun/launcher/memo"
)

// binaries are the builds of this program that can be sent to hosts.
type binaries struct {
	executable string
	list       []*binary // the first is the running program
}

// binary is one build.
type binary struct {
	machine string // a value of machines
	path    string
	file    *os.File
	sum     func() (string, error)
	packed  map[string]func() ([]byte, error) // by the tool that unpacks it on the host
}

// machineScript prints a host's system and processor.
const machineScript = `"$(uname -s)/$(uname -m)"`

// machines maps a version.Target to what machineScript prints.
var machines = map[string]string{
	"linux-amd64": "Linux/x86_64", "linux-arm64": "Linux/aarch64",
	"darwin-amd64": "Darwin/x86_64", "darwin-arm64": "Darwin/arm64",
}

// machineOf returns what machineScript prints on an agent's host.
func machineOf(m control.Machine) string { return machines[cmp.Or(m.System, "linux")+"-"+m.Arch] }

// findBinaries finds the running program and, in the same folder, builds for other targets
// such as halorun-linux-arm64.
func findBinaries(executable string) *binaries {
	b := &binaries{executable: executable, list: []*binary{newBinary(version.Target, executable)}}
	path := platform.Unpinned(executable)
	for target := range machines {
		if target == version.Target {
			continue
		}
		for _, beside := range buildsFor(path, target) {
			if st, err := os.Stat(beside); err == nil && st.Mode().IsRegular() {
				b.list = append(b.list, newBinary(target, beside))
				break
			}
		}
	}
	return b
}

// buildsFor returns the paths at which a build for another target may be: in the same folder,
// with the target in its name. The full program and the small one for ranks can replace each other.
func buildsFor(path, target string) []string {
	dir, base := filepath.Split(path)
	base = strings.TrimSuffix(base, "-"+version.Target)
	other, small := strings.CutSuffix(base, "-rank")
	if !small {
		other += "-rank"
	}
	return []string{dir + base + "-" + target, dir + other + "-" + target}
}

// newBinary opens a build now, so that an upgrade during the job does not change it.
func newBinary(target, path string) *binary {
	f, err := os.Open(path)
	b := &binary{machine: machines[target], path: path, file: f}
	content := func() io.Reader { return io.NewSectionReader(f, 0, math.MaxInt64) }

	// derive keeps a result for later jobs with the same file.
	derive := func(what string, compute func() ([]byte, error)) ([]byte, error) {
		info, statErr := f.Stat()
		if statErr != nil {
			return nil, cmp.Or(err, statErr)
		}
		if stamp := memo.Stamp(info); stamp != "" {
			return memo.Derive(what+" "+stamp, compute)
		}
		return compute()
	}
	b.sum = sync.OnceValues(func() (string, error) {
		sum, err := derive("sum", func() ([]byte, error) {
			h := sha256.New()
			_, err := io.Copy(h, content())
			return h.Sum(nil), err
		})
		return hex.EncodeToString(sum), err
	})

	b.packed = map[string]func() ([]byte, error){
		"cat": sync.OnceValues(func() ([]byte, error) { return io.ReadAll(content()) }),
	}
	for _, tool := range []string{"zstd", "gzip"} {
		b.packed[tool] = sync.OnceValues(func() ([]byte, error) {
			return derive(tool, func() ([]byte, error) { return pack(content(), tool) })
		})
	}
	return b
}

// pack compresses for zstd or gzip.
func pack(from io.Reader, tool string) ([]byte, error) {
	var b bytes.Buffer
	var w io.WriteCloser = gzip.NewWriter(&b)
	if tool == "zstd" {
		w, _ = zstd.NewWriter(&b, zstd.WithEncoderLevel(zstd.SpeedBetterCompression)) // the option is valid
	}
	_, err := io.Copy(w, from)
	err = errors.Join(err, w.Close())
	return b.Bytes(), err
}

// forMachine returns the build for what machineScript prints. Its error names the path at which a
// build was expected.
func (b *binaries) forMachine(machine string) (*binary, error) {
	for _, one := range b.list {
		if one.machine == machine {
			return one, nil
		}
	}
	for target, m := range machines {
		if m == machine {
			path, _ := filepath.EvalSymlinks(b.executable)
			return nil, notice.Errorf("it is %s (%s), but this program is for %s; put a build for it at %s (set GOARCH; for Halorun: make dist), "+
				"or install one on the host and set option remote-path", machine, target, version.Target, buildsFor(path, target)[0])
		}
	}
	return nil, fmt.Errorf("unsupported system or processor %q; use a host with Linux on x86_64 or aarch64", machine)
}

// loginMark begins every script. Failures after its line are not ssh's, although ssh exits with the
// same status if a signal ends the remote command.
const loginMark = `printf "\nhalorun login\n"; `

// receiveScript unpacks $n bytes of stdin into the file $new, which it removes after an error. If the host
// has tee and wc, it reports about every MiB, since ssh takes megabytes from the launcher long before they arrive.
const receiveScript = `report() { while [ $(head -c 1048576 | wc -c) -gt 0 ]; do printf "\nhalorun receiving\n"; done; }; ` +
	`{ head -c $n | unpack || rm -f "$new"; } | if { command -v tee && command -v wc; } >/dev/null 2>&1; ` +
	`then { tee "$new" || rm -f "$new"; } | report; else cat >"$new" || rm -f "$new"; fi`

// turnScript waits while another job's script on this host receives the program $p. The link $lock names its process. A
// transfer that has not grown for 20 s is not waited for.
const turnScript = `lock="$d/$h/.new.on-$(uname -n)"; idle=0; had=; [ $h = none ] || mkdir -p "$d/$h" 2>/dev/null; ` +
	`until [ -x "$p" ] || ln -s $$ "$lock" 2>/dev/null; do ` +
	`o=$(readlink "$lock" 2>/dev/null); [ -n "$o" ] || [ -x "$p" ] || break; ` +
	`has=$(ls -lnA "$d/$h" 2>/dev/null); [ "$has" = "$had" ] || idle=0; had=$has; idle=$((idle + 1)); ` +
	`if [ $idle -lt 100 ] && kill -0 "$o" 2>/dev/null; then printf "\nhalorun receiving\n"; sleep 0.2 2>/dev/null || sleep 1; ` +
	`else rm -f "$lock" || break; fi; done; ` +
	`unlock() { [ "$(readlink "$lock" 2>/dev/null)" = $$ ] && rm -f "$lock"; }; trap unlock EXIT; `

// agentScript returns the shell script that starts an agent on a host. If the host lacks the
// program, the script asks for it with a line that begins with "halorun staging". It then reads
// from stdin a line with the length, the compression and the SHA-256, and after it the program.
// If the line also names a source and its token, the length is that of the unpacked program, and the
// script fetches it there. If that fails, the script asks again.
// With verify it first checks the program that is already there.
//
// Any POSIX shell can run it, started by any login shell: it contains no newline, single quote or
// exclamation mark.
func (b *binaries) agentScript(args []string, verify bool) (string, error) {
	lookup := strings.Builder{}
	if len(b.list) > 1 || verify {
		lookup.WriteString(`case ` + machineScript + ` in `)
		for _, one := range b.list {
			sum, err := one.sum()
			if err != nil {
				return "", err
			}
			fmt.Fprintf(&lookup, "%s) h=%s;; ", one.machine, sum)
		}
		lookup.WriteString("*) h=none;; esac; ")
	} else {
		sum, err := b.list[0].sum()
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&lookup, "h=%s; ", sum)
	}
	run := "agent"
	if len(args) > 0 {
		run = strings.Join(args, " ") // our own words, which need no quotes
	}
	var check string
	if verify {
		// Processes that run a damaged program may hang and survive their connection, so they are
		// killed.
		check = `sum "$p" "$h" || { ` + platform.KillProgramScript + `; rm -f "$p"; }; `
	}
	return loginMark + `d="${XDG_CACHE_HOME:-$HOME/.cache}/halorun"; ` + lookup.String() + `p="$d/$h/halorun"; ` +
		// Without a checksum tool, the host only checks that the file is not empty.
		`sum() { s=$(sha256sum <"$1" 2>/dev/null || shasum -a 256 <"$1" 2>/dev/null); case "$s" in ""|"$2"*) [ -s "$1" ];; *) false;; esac; }; ` +
		check +
		`[ -x "$p" ] && exec "$p" ` + run + `; ` +
		`umask 077; ` + turnScript + `begin() { unlock; exec "$p" ` + run + `; }; [ -x "$p" ] && begin; ` +
		`t=cat; for z in gzip zstd; do command -v $z >/dev/null 2>&1 && t=$z; done; ` +
		`can=receive; ` + canFetchScript + ` && can=fetch; ` +
		`fail() { rm -f "$new"; printf "\nhalorun staging failed\n"; exit 1; }; ` +
		`unpack() { if [ $t = cat ]; then cat; else $t -dcq; fi; }; ` +
		`while :; do ` +
		`printf "\nhalorun staging %s %s %s\n" ` + machineScript + ` $t $can; ` +
		`read -r n t h from k || exit 1; p="$d/$h/halorun"; ` +
		// A host with the same home folder may have received the program meanwhile.
		`[ -n "$from" ] && [ -x "$p" ] && begin; ` +
		// mktemp replaces the capitals with random letters, so that two transfers can run at once.
		`mkdir -p "$d/$h" && new=$(mktemp "$d/$h/.new.XXXXXX") || fail; ` +
		`trap fail HUP INT TERM PIPE; ` +
		`if [ -z "$from" ]; then ` +
		receiveScript + `; [ -e "$new" ] || fail; ` +
		`sum "$new" "$h" || { echo "the program arrived damaged: wrong SHA-256" >&2; fail; }; break; fi; ` +
		// A fetched program needs a real checksum, which sum leaves in $s.
		`{ ` + fetchScript + ` | unpack | head -c $n; } 5>&1 >"$new" 2>/dev/null; ` +
		`sum "$new" "$h" && [ -n "$s" ] && break; rm -f "$new"; done; ` +
		`chmod 755 "$new" && mv -f "$new" "$p" || fail; begin`, nil
}

// remoteScript returns the script that starts an agent from a program that users have installed.
func remoteScript(path string, args []string) string {
	return loginMark + fmt.Sprintf(`[ -x %[1]s ] || { echo %[1]s is missing or not executable >&2; exit 127; }; exec %[1]s %s`,
		`"`+path+`"`, strings.Join(args, " "))
}

// send sends the program to a host that asked for it. It calls progress when it begins to write,
// and after each piece.
func (b *binary) send(w io.Writer, tool string, progress func()) (int, error) {
	pack, ok := b.packed[tool]
	if !ok {
		return 0, fmt.Errorf("it asked for unknown compression %q", tool)
	}
	data, err := pack()
	if err != nil {
		return 0, fmt.Errorf("pack %s: %w", b.path, err)
	}
	sum, err := b.sum()
	if err != nil {
		return 0, err
	}
	progress()
	if _, err := fmt.Fprintf(w, "%d %s %s\n", len(data), tool, sum); err != nil {
		return 0, err
	}
	const piece = 256 << 10
	for at := 0; at < len(data); at += piece {
		if _, err := w.Write(data[at:min(at+piece, len(data))]); err != nil {
			return at, err
		}
		progress()
	}
	return len(data), nil
}
