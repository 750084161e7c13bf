package main

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
	"pgregory.net/rapid"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/halorun/cmdline/jobfile"
	"halorun/cmd/tests/harness"
	"halorun/internal/option"
	"halorun/internal/testutil/testsample"
	"halorun/job"
)

// The committed schema matches the flags.
func TestSchema(t *testing.T) {
	want, err := jobfile.Schema(allKeys())
	if err != nil {
		t.Fatal(err)
	}
	const file = "../../docs/job.schema.json"
	if os.Getenv("HALORUN_UPDATE") != "" {
		if err := os.WriteFile(file, want, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s is out of date; run 'make generate' (%v)", file, err)
	}
}

// parsed returns the options and the output of halorun run for some arguments, without running the
// job.
func parsed(t rapid.TB, args ...string) (o *runOptions, printed string) {
	app := newApp()
	var out bytes.Buffer
	app.Writer = &out
	for _, c := range app.Commands {
		if c.Name == "run" {
			c.Action = func(c *cli.Context) error {
				o = new(runOptions)
				o.parse(c, o.readJob(c))
				if c.Bool("print-job") {
					return o.printJob(c)
				}
				return nil
			}
		}
	}
	withVariables(app) // wraps the new action, too
	if err := app.Run(flagsFirst(app, append([]string{"halorun", "run"}, args...))); err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return o, out.String()
}

// samples are values of the flags of halorun run that are valid together.
var samples = map[string][]string{
	"np": {"1", "7"}, "host": {"a:2,b:8", "vm[01-03]:4"}, "map-by": {"slot", "node"}, "threads": {"3"}, "tile-rows": {"1", "99"},
	"format": {"png", "TIFF"}, "quality": {"1", "77", "keep"}, "compression": {"3", "zstd:4"}, "table": {"t.csv"}, "report": {"r.json", "4", "a b: c #d"}, "timeout": {"90s", "1h3m"},
	"with": {"nir=a,b=c.tif", "dark=d/{{x}}: y.tif"}, "with-filter": {"area"}, "with-nodata": {"nir=0"}, "grid": {"union"}, "reslice": {"RAS,1mm"},
	"qupath": {"auto"}, "channels": {"measurements", "colours"}, "mask": {"tissue.png"}, "send": {"weights.pt"},
	"exclude": {"@eaDir", "*.png", "a,b"}, "python-env": {"env.tar.gz"}, "reader": {"gdal"},
	"block": {"256"}, "patches": {"256", "64,32"}, "block-z": {"64"}, "pixel-size": {"0.325um", "1,2,3nm"}, "subsampling": {"444"}, "dpi": {"300", "204x98"}, "pyramid-filter": {"mode"},
	"zoom": {"3-9"}, "base-url": {"/tiles"},
	"geometry": {"4x5x3:2"}, "stack": {"t"}, "axes": {"zyx"}, "series": {"0", "3"}, "page": {"2", "10-20"}, "input-level": {"1", "auto"}, "bands": {"2", "4,3,2"}, "scale": {"0,4095", "auto"}, "project": {"max", "t:std"}, "depth": {"keep", "16"}, "nodata": {"file", "-9999"}, "background": {"white", "#ff8000", "1;2;3"}, "max-pixels": {"123456789012"}, "memory": {"256MiB", "300000000"},
	"every": {"5", "2s"}, "time": {"1s-1m", "1:30-"}, "fps": {"30"}, "warp-error": {"0.125"},
	"scratch-dir": {"/tmp"}, "checkpoint": {"off", "all", "2.5"}, "checkpoint-dir": {"kept"}, "verify-input": {"full"}, "ssh": {"ssh -F 'x'"},
	"ssh-arg": {"-v", "-oX=a,b", "-oY= z "}, "fanout": {"2"}, "launch-timeout": {"3s"}, "remote-path": {"/opt/halorun"}, "port-range": {"4000-4999"}, "iface": {"eth0"},
	"heartbeat-timeout": {"700ms"}, "max-restarts": {"0"}, "on-failure": {"shrink"}, "spare": {"z1,z2"}, "bind-to": {"core"}, "profile": {"srgb"}, "x": {"A=1", "B=x, y", "C=", " D= both ends\t"},
	"grow": {"0:20", "1:5"}, "grow-idle": {"5s"}, "provider": {"command:./machines"}, "provider-timeout": {"1m"},
	"notice-url": {"http://127.0.0.1:1/events?a=b"}, "join-listen": {"127.0.0.1:0"}, "key-file": {"key"}, "login": {"anonymous"}, "cluster": {"auto", "slurm"}, "rendezvous": {"/shared/tasks"},
	"wdir": {"/var/tmp"}, "python": {"python3.12", "/opt/venv/bin/python"}, "output-dir": {"logs"}, "progress": {"json", "none"}, "log-format": {"json"}, "log-file": {"log.txt"}, "metrics": {":9090"},
	"log-db": {"jobs.db", "postgres://h/d"}, "metrics-file": {"a.prom"}, "on-end": {`jq .state > "$HOME/a: b"`}, "on-end-timeout": {"5s"},
}

// inOwnFolders gives a test its own working folder and state, and no variable that sets a flag.
func inOwnFolders(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	t.Setenv("HALORUN_PROGRESS", "")
}

// A file printed by --print-job runs the same job as the command line.
func TestPrintJob(t *testing.T) {
	inOwnFolders(t)
	flags := keys(runCommand())
	rapid.Check(t, func(t *rapid.T) {
		var args []string
		for _, f := range flags {
			if !rapid.Bool().Draw(t, f.Name) {
				continue
			}
			switch values := samples[f.Name]; {
			case f.Name == "resume" || f.Name == "standby": // they exclude --checkpoint off
			case f.Name == "keep-all": // has no effect
			case f.Name == "key-file": // needs --join-listen
			case f.Name == "with" || f.Name == "with-nodata": // they need operations that use a partner; see TestPartnersInJobFiles
			case f.Name == "send" || f.Name == "python-env" || f.Name == "mask": // they need python or exec
			case f.Name == "join-listen":
				args = append(args, "--join-listen", values[0], "--key-file", samples["key-file"][0])
			case f.Name == "block" || f.Name == "pyramid-filter": // they need a TIFF, with levels
			case f.Name == "reader": // excludes --geometry and stdin
			case f.Name == "keep-times": // excludes streams
			case f.Name == "zoom" || f.Name == "base-url": // they need tiles for the web
			case f.Name == "patches": // needs a folder
			case f.Name == "block-z": // needs a Zarr
			case f.Name == "warp-error": // needs --reader
			case f.Name == "reslice" && slices.Contains(args, "--grid"): // they exclude each other
			case f.Name == "fps": // needs a video or an animation
			case f.Name == "pyramid":
				if slices.Contains(args, "TIFF") {
					args = append(args, "--pyramid=true", "--block", samples["block"][0], "--pyramid-filter", samples["pyramid-filter"][0])
				}
			case f.Name == "compression": // must suit the format
				args = append(args, "--compression", values[len(values)-1])
				if !slices.Contains(args, "TIFF") {
					args[len(args)-1] = values[0]
				}
			case f.Kind == cmdline.Switch && !isMany(f.Name):
				args = append(args, "--"+f.Name+"="+fmt.Sprint(rapid.Bool().Draw(t, "value")))
			case f.Kind == cmdline.Lines:
				for range rapid.IntRange(1, 3).Draw(t, "times") {
					args = append(args, dashed(f.Name), rapid.SampledFrom(values).Draw(t, "value"))
				}
			case len(values) > 0:
				args = append(args, dashed(f.Name), rapid.SampledFrom(values).Draw(t, "value"))
			}
		}
		args = append(args, "--oversubscribe=true")
		args = append(args, rapid.SampledFrom([][]string{{"in.png", "out.png", "blur:size=5", "edges"}, {"-", "-", "conv:kernel=1 2 1;2 4 2;1 2 1,scale=1"}, {"3", "a: b.png", "gray"}}).Draw(t, "arguments")...)
		want, printed := parsed(t, append(args, "--print-job")...)
		if want.mistake != nil {
			t.Fatalf("%q: %v", args, want.mistake)
		}
		if err := os.WriteFile("job.yaml", []byte(printed), 0o666); err != nil {
			t.Fatal(err)
		}
		got, again := parsed(t, "--job", "job.yaml", "--print-job")
		if again != printed {
			t.Fatalf("%s\nbecame\n%s", printed, again)
		}
		for _, o := range []*runOptions{want, got} {
			o.Log, o.answer, o.reporter = slog.Default(), nil, nil
			o.Launch.Fleet, o.fleetStarters, o.Store.Remote, o.Admit = nil, nil, nil, nil
			o.Origin = job.Origin{} // it has the flags as they were given
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%q: %+v became %+v by\n%s", args, want, got, printed)
		}
	})
	for _, f := range flags {
		if f.Kind != cmdline.Switch && samples[f.Name] == nil && f.Name != "hostfile" && !isMany(f.Name) {
			t.Errorf("--%s: this test has no values for it", f.Name)
		}
	}
}

// --print-job rejects mistakes that do not depend on files of this machine. The job may be
// incomplete.
func TestPrintChecks(t *testing.T) {
	inOwnFolders(t)
	if err := os.WriteFile("here.png", nil, 0o666); err != nil {
		t.Fatal(err)
	}
	one := []string{"in.png", "out.png", "gray"}
	for _, args := range [][]string{
		{"--format", "bogus%%"}, {"--compression", "bogus%%"}, {"--compression", "zstd"}, {"--format", "tif", "--compression", "lzw:3"}, {"--format", "jpg", "--compression", "none"},
		{"--iface", "bogus%%"}, {"--iface", "10.0.0.0/99"}, {"--iface", "an-interface-with-a-long-name"}, {"--memory", "1MiB"}, {"--page", "0"}, {"--geometry", "x"},
		{"--format", "bogus", "--"}, {"--compression", "bogus%%", "--"}, {"--allow-failures", "x", "--"}, {"--format", "bogus", "--", "-", "-"},
		{"--", "here.png", "out", "gray"}, {"--", "here.png", "out.xcf", "gray"}, {"--", "in.png", "./in.png", "gray"}, {"--", "@list", "-", "gray"},
		{"--page", "all", "--", "-", "out", "gray"}, {"--compression", "3", "--", "@list", "out", "gray"}, {"--format", "jpg", "--compression", "3", "--", "@list", "out", "gray"},
	} {
		if !slices.Contains(args, "--") {
			args = append(args, one...)
		}
		if text, err := printed(t, args...); job.Status(err) != exitUsage || text != "" {
			t.Errorf("%q: %v: %s", args, err, text)
		}
	}
	for _, args := range [][]string{
		{}, {"photos", "out", "gray"}, {"in.png", "-", "gray"}, {"--compression", "zstd:3", "in.png", "-", "gray"}, {"--fail-fast"}, {"--fail-fast", "--compression", "3"}, {"--compression", "9", "in.png"},
		{"--iface", "fe80::1", "in.png", "out.png", "gray"}, {"--iface", "10.0.0.0/8", "in.png", "out.png", "gray"}, {"--iface", "br-0123.4@x_y", "in.png", "out.png", "gray"},
	} {
		if text, err := printed(t, args...); err != nil || len(args) > 0 != strings.Contains(text, ": ") {
			t.Errorf("%q: %v: %s", args, err, text)
		}
	}
	// A variable without effect is not printed, because as a key of the file it would be a mistake.
	t.Setenv("HALORUN_ALLOW_FAILURES", "3")
	if text, err := printed(t, one...); err != nil || strings.Contains(text, "allow-failures") {
		t.Error(err, text)
	}
	if text, err := printed(t); err != nil || !strings.Contains(text, "allow-failures: \"3\"") {
		t.Error(err, text)
	}
}

// printed returns the output of --print-job.
func printed(t *testing.T, args ...string) (string, error) {
	t.Helper()
	app := newApp()
	var out bytes.Buffer
	app.Writer = &out
	err := app.Run(flagsFirst(app, append([]string{"halorun", "run", "--print-job"}, args...)))
	return out.String(), err
}

// --print-job omits a password, whether it was typed or comes from the environment.
func TestPrintNoPassword(t *testing.T) {
	inOwnFolders(t)
	t.Setenv("HALORUN_LOG_DB", "postgres://me:sesame@h/d")
	for _, args := range [][]string{{"in.png", "out.png", "gray"}, {"--log-db", "mongodb://me:sesame@h", "in.png", "out.png", "gray"}} {
		if o, printed := parsed(t, append(args, "--print-job")...); o.mistake != nil || strings.Contains(printed, "sesame") || !strings.Contains(printed, "in.png") {
			t.Errorf("%v: %v: %s", args, o.mistake, printed)
		}
	}
}

func dashed(flag string) string {
	if len(flag) == 1 {
		return "-" + flag
	}
	return "--" + flag
}

// isMany reports whether a flag is only for many images.
func isMany(flag string) bool {
	return is(flag, option.ForMany) || flag == "list-dir" || flag == "follow-links"
}

// Typed flags override the environment, which overrides the job file. A list of hosts replaces any
// other list of hosts.
func TestPrecedence(t *testing.T) {
	inOwnFolders(t)
	job := "input: in.png\noutput: out.png\nops: [gray]\nnp: 2\nquality: 11\ntile-rows: 5\nhost: [a:4, b:4]\nx: [A=1]\nverbose: true\nfsync: true\n"
	if err := os.WriteFile("job.yaml", []byte(job), 0o666); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("hosts.txt", []byte("c slots=8\n"), 0o666); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("in.png", nil, 0o666); err != nil { // INPUT must exist
		t.Fatal(err)
	}
	t.Setenv("HALORUN_JOB", "job.yaml")
	t.Setenv("HALORUN_QUALITY", "22")
	t.Setenv("HALORUN_TILE_ROWS", "6")
	t.Setenv("HALORUN_THREADS", "")
	t.Setenv("HALORUN_FAIL_FAST", "true") // ignored for a single image
	t.Setenv("HALORUN_X", "B=1, 2\nC=3\n")
	o, _ := parsed(t, "--tile-rows", "7", "--hostfile", "hosts.txt", "--fsync=false", "--quiet")
	if o.mistake != nil {
		t.Fatal(o.mistake)
	}
	if o.np != 2 || o.Quality != 22 || o.TileRows != 7 || o.Threads != 1 || len(o.hosts) != 1 || o.hosts[0].Name != "c" || o.Fsync || o.Input != "in.png" {
		t.Errorf("%+v", o)
	}
	if fmt.Sprint(o.Launch.Env) != "[B=1, 2 C=3]" {
		t.Errorf("%q", o.Launch.Env)
	}
	if o, _ = parsed(t, "--", "other.png"); o.Input != "other.png" || o.Output != "out.png" || len(o.Ops) != 1 || len(o.hosts) != 2 {
		t.Errorf("%+v", o)
	}
	if o, _ = parsed(t, "a.png", "b.png", "edges", "invert"); o.Output != "b.png" || len(o.Ops) != 2 {
		t.Errorf("%+v", o)
	}
}

// A value beyond a flag's limits is rejected from any source. The limits themselves are allowed.
func TestLimits(t *testing.T) {
	inOwnFolders(t)
	texts := map[string][2][]string{ // valid values, invalid values
		"timeout": {{"1ns"}, {"0s", "-1s"}}, "heartbeat-timeout": {{"300ms"}, {"299ms", "0s"}}, "launch-timeout": {{"100ms"}, {"99ms"}},
		"wdir": {{"/"}, {"rel"}}, "scratch-dir": {{"/a b"}, {"./a"}}, "remote-path": {{"/opt/h"}, {"h", "/a`b", "/a\nb", "/a$b", "/a\\b"}}, "input-level": {{"0", "2", "auto"}, {"-1", "x"}}, "page": {{"1", "all"}, {"0", "ALL", "1.5"}},
		"on-end-timeout": {{"1ns"}, {"0s"}}, "grow-idle": {{"1ns"}, {"0s"}}, "provider-timeout": {{"1ns"}, {"0s"}},
		"grow": {{"0:1"}, {"3", "a:b"}}, "provider": {{"command:./x"}, {"./x"}},
		"series": {{"0", "12"}, {"-1", "x"}}, "project": {{"std", "t:median"}, {"x:max", "most"}},
		"quality": {{"1", "100", "keep"}, {"0", "101", "high", "9.5"}},
		"patches": {{"1", "256,128"}, {"0", "256,0", "256x256"}},
		"memory":  {{"64MiB", "64mb", "100000000"}, {"1e9", "x", "64 MiB"}},
	}
	limited := 0
	for _, f := range keys(runCommand()) {
		if f.Limits == nil {
			continue
		}
		limited++
		values := texts[f.Name]
		if f.Kind == cmdline.Whole {
			values = [2][]string{{fmt.Sprint(f.Limits.Least)}, {fmt.Sprint(f.Limits.Least - 1)}}
			if f.Limits.Most != option.NoLimit {
				values[0] = append(values[0], fmt.Sprint(f.Limits.Most))
				values[1] = append(values[1], fmt.Sprint(f.Limits.Most+1))
			}
		}
		if values[0] == nil {
			t.Errorf("--%s: this test has no values for it", f.Name)
		}
		for i, want := range []int{exitDone, exitUsage} {
			for _, v := range values[i] {
				arguments := []string{"--oversubscribe", "--", "@list", "out", "gray"} // arguments that are valid with all flags
				_, typed := printed(t, append([]string{"--" + f.Name, v}, arguments...)...)
				file := fmt.Sprintf("%s: %s\n", f.Name, v)
				if f.Kind == cmdline.Text {
					file = fmt.Sprintf("%s: %q\n", f.Name, v)
				}
				if err := os.WriteFile("job.yaml", []byte(file), 0o666); err != nil {
					t.Fatal(err)
				}
				_, filed := printed(t, append([]string{"--job", "job.yaml"}, arguments...)...)
				t.Setenv(cmdline.Variable(f.Name), v)
				_, variable := printed(t, arguments...)
				t.Setenv(cmdline.Variable(f.Name), "")
				if job.Status(typed) != want || job.Status(filed) != want || job.Status(variable) != want {
					t.Errorf("--%s %s: %v, %v, %v", f.Name, v, typed, filed, variable)
				}
			}
		}
	}
	if limited != 27 {
		t.Errorf("%d flags have limits", limited)
	}
}

// Values of flags that can be repeated keep their spaces and commas, whatever their source.
func TestRepeatedValues(t *testing.T) {
	inOwnFolders(t)
	const want = `["A=trail " "B= both\t" "C=1,2" "D=x , y "]`
	arguments := []string{"in.png", "out.png", "gray"}
	if err := os.WriteFile("in.png", nil, 0o666); err != nil { // only its existence is checked
		t.Fatal(err)
	}
	o, printed := parsed(t, append([]string{"-x", "A=trail ", "-x", "B= both\t", "-x", "C=1,2", "-x=D=x , y ", "--print-job"}, arguments...)...)
	if got := fmt.Sprintf("%q", o.Launch.Env); got != want || o.mistake != nil {
		t.Errorf("typed: %s, %v", got, o.mistake)
	}
	if err := os.WriteFile("job.yaml", []byte(printed), 0o666); err != nil {
		t.Fatal(err)
	}
	o, _ = parsed(t, "--job", "job.yaml")
	if got := fmt.Sprintf("%q", o.Launch.Env); got != want || o.mistake != nil {
		t.Errorf("from the file: %s, %v\n%s", got, o.mistake, printed)
	}
	t.Setenv("HALORUN_X", "A=trail \nB= both\t\nC=1,2\nD=x , y ")
	o, _ = parsed(t, arguments...)
	if got := fmt.Sprintf("%q", o.Launch.Env); got != want || o.mistake != nil {
		t.Errorf("from the environment: %s, %v", got, o.mistake)
	}
	t.Setenv("HALORUN_X", "")
	if o, _ = parsed(t, append([]string{"-x", "A=\xff"}, arguments...)...); job.Status(o.mistake) != exitUsage {
		t.Errorf("invalid UTF-8: %v, %q", o.mistake, o.Launch.Env)
	}
}

// Each flag of each command has an environment variable. An error names the variable, or the line
// of the job file, with the wrong value.
func TestWrongVariables(t *testing.T) {
	testsample.Slow(t)
	inOwnFolders(t)
	wrong := map[string]string{
		"np": "0", "hostfile": "nowhere.txt", "host": ",", "map-by": "x", "oversubscribe": "maybe", "threads": "0", "tile-rows": "-1", "quality": "0", "subsampling": "422", "dpi": "0", "timeout": "0s",
		"geometry": "x", "with": "x", "with-filter": "x", "with-nodata": "x", "grid": "-", "reslice": "RAP", "stack": "x", "axes": "x", "series": "x", "page": "0", "input-level": "x", "bands": "0", "scale": "x", "project": "x", "depth": "x", "nodata": "x", "background": "x", "max-pixels": "0", "memory": "x", "scratch-dir": "x", "checkpoint": "x", "verify-input": "x",
		"ssh": " ", "fanout": "0", "launch-timeout": "1ns", "remote-path": "x", "port-range": "x", "heartbeat-timeout": "1ns", "max-restarts": "-1", "on-failure": "x",
		"spare": ",", "bind-to": "x", "x": "=", "wdir": "x", "report": "nowhere/r.json", "job": "nowhere.yaml",
	}
	for _, f := range cmdline.Flags(runCommand()) {
		value, ok := wrong[f.Name]
		switch {
		case f.Kind == cmdline.Switch:
			value = "maybe"
		case f.Kind == cmdline.Whole && !ok:
			value = "many"
		case !ok:
			continue // any text is valid, or that depends on INPUT
		}
		variable := cmdline.Variable(f.Name)
		t.Run(variable, func(t *testing.T) {
			t.Setenv(variable, value)
			err := mistakeOf("run", "in.png", "out.png", "gray")
			if f.Name == "report" {
				return // this flag has a different error
			}
			if job.Status(err) != exitUsage || !strings.Contains(err.Error(), variable) && f.Name != "job" {
				t.Errorf("%v", err)
			}
		})
		if f.Name == "job" || f.Name == "report" || f.Name == "hostfile" || f.Kind == cmdline.Switch {
			continue
		}
		if err := os.WriteFile("job.yaml", fmt.Appendf(nil, "input: in.png\noutput: out.png\nops: [gray]\n%s: %q\n", f.Name, value), 0o666); err != nil {
			t.Fatal(err)
		}
		if f.Kind == cmdline.Whole {
			_ = os.WriteFile("job.yaml", fmt.Appendf(nil, "input: in.png\noutput: out.png\nops: [gray]\n%s: %s\n", f.Name, value), 0o666)
		}
		if err := mistakeOf("run", "--job", "job.yaml"); job.Status(err) != exitUsage || !strings.Contains(err.Error(), "job.yaml:4") {
			t.Errorf("%s: %v", f.Name, err)
		}
	}
	for path, c := range cmdline.Commands(newApp()) {
		for _, f := range cmdline.Flags(c) {
			variable := cmdline.Variable(f.Name)
			if f.Kind != cmdline.Text && f.Kind != cmdline.Lines && readsVariable(path, f.Name) {
				t.Run(path+" "+variable, func(t *testing.T) {
					t.Setenv(variable, "nonsense")
					err := mistakeOf(strings.Fields(path)...)
					if job.Status(err) != exitUsage || !strings.Contains(err.Error(), variable) || !strings.Contains(err.Error(), "nonsense") {
						t.Errorf("%v", err)
					}
				})
			}
			if v := cmdline.Variable(f.Name); v == "HALORUN_KERNELS" || strings.HasPrefix(v, "HALORUN_TEST_") {
				t.Errorf("%s --%s: %s means something else", path, f.Name, v)
			}
		}
	}
}

// mistakeOf returns the error of a command line that is rejected before its job runs.
func mistakeOf(args ...string) error {
	app := newApp()
	app.Writer = new(bytes.Buffer)
	return app.Run(flagsFirst(app, append([]string{"halorun"}, args...)))
}

// Environment variables do not change a job that is resumed.
func TestResumeWithVariables(t *testing.T) {
	t.Chdir(t.TempDir())
	state := t.TempDir()
	t.Setenv("HALORUN_CHECKPOINT_DIR", state)
	big := filepath.Join(t.TempDir(), "big.ppm")
	if err := os.WriteFile(big, append([]byte("P6 300 300 255\n"), make([]byte, 300*300*3)...), 0o666); err != nil {
		t.Fatal(err)
	}
	// The launcher dies just before the final rename.
	job := harness.Command(t, "run", "-n", "1", "--checkpoint", "all", "--inject", "kill:at=rename", "--quality", "31", big, "out.jpg", "gray")
	_ = job.Run()
	t.Setenv("HALORUN_QUALITY", "99")
	t.Setenv("HALORUN_NP", "many")
	t.Setenv("HALORUN_JOB", "nowhere.yaml")
	t.Setenv("HALORUN_FORMAT", "bmp")
	entries, err := filepath.Glob(state + "/[^.]*")
	if err != nil || len(entries) != 1 {
		t.Fatal(entries, err)
	}
	if out, err := halorunOutput(t, "resume", filepath.Base(entries[0])); err != nil {
		t.Fatal(err, out)
	}
	t.Setenv("HALORUN_QUALITY", "")
	t.Setenv("HALORUN_NP", "")
	t.Setenv("HALORUN_JOB", "")
	t.Setenv("HALORUN_FORMAT", "")
	if out, err := halorunOutput(t, "run", "-n", "1", "--quality", "31", big, "want.jpg", "gray"); err != nil {
		t.Fatal(err, out)
	}
	got, err := os.ReadFile("out.jpg")
	want, err2 := os.ReadFile("want.jpg")
	if err != nil || err2 != nil || !bytes.Equal(got, want) {
		t.Error("the resumed job made another file", err, err2)
	}
}

func halorunOutput(t *testing.T, args ...string) (string, error) {
	cmd := harness.Command(t, args...)
	out, err := cmd.Output()
	return string(out), err
}
