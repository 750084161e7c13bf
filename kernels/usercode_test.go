package kernels

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"halorun/internal/testutil/testfacts"
)

func TestUserCodeParameters(t *testing.T) {
	for text, want := range map[string]UserCode{
		`command=./f`:                                       {Command: "./f"},
		`command="./f --x 1,2",halo=3`:                      {Command: "./f --x 1,2", Halo: 3},
		`command=./f "a,halo=2" c,halo=3`:                   {Command: `./f "a,halo=2" c`, Halo: 3},
		`command="./my f" "a,b=1"`:                          {Command: `"./my f" "a,b=1"`},
		`command="printf \"a\n\",b=1"`:                      {Command: `printf "a\n",b=1`},
		`command=f,args="a=1,b=2",timeout=1.5`:              {Command: "f", Args: "a=1,b=2", Timeout: 1500 * time.Millisecond},
		`args={"a":1,"b=":[2,3]}, Command = f ,timeout=2m`:  {Command: "f", Args: `{"a":1,"b=":[2,3]}`, Timeout: 2 * time.Minute},
		`command=f,args=" ",block="1024",type=auto,bands=0`: {Command: "f", Args: " "},
	} {
		want.Op, want.Block = "exec", 1024
		want.InHalo = "drop"
		chain, err := Parse([]string{"exec:" + text})
		if err != nil || chain.UserCode()[0] != want {
			t.Errorf("%s: %+v, %v", text, chain.UserCode(), err)
		}
	}
	for text, facts := range map[string][]string{
		`exec`:                                     {"command="},
		`python:function=f`:                        {"file=@"},
		`python:file=@missing.py`:                  {"missing.py"},
		`python:file=.`:                            {"directory"},
		`python:function=a.b()`:                    {"function", "a.b()"},
		`exec:command=f,args=a=1,b=2`:              {`"b"`, "quotes"},
		`exec:command="f,halo=2`:                   {"command", "quote"},
		`exec:command=f,`:                          {"key=value"},
		`exec:command=f,block=0`:                   {"block", "65536", "whole"},
		`exec:command=f,block=NaN`:                 {"block"},
		`exec:command=f,timeout=-1`:                {"timeout"},
		`exec:command=f,timeout=1e99`:              {"timeout"},
		`exec:command=f,type=uint8`:                {"type", "bands"},
		`exec:command=f,zoom=1.5`:                  {"zoom", "block=whole"},
		`exec:command=f,zoom=0`:                    {"zoom"},
		`exec:command=f,zoom=-2`:                   {"zoom"},
		`exec:command=f,zoom=8x6`:                  {"zoom", "block=whole"},
		`exec:command=f,zoom=2,returns=rows`:       {"zoom", "rows"},
		`exec:command=f,alpha=true,returns=labels`: {"alpha"},
		`exec:command=f,bands=2`:                   {"type", "bands"},
		`exec:command=f gray autocrop`:             {"trim", "exec"},
		"exec:command=f,args=\"a\xff\"":            {"args", "UTF-8"},
		`pyhton`:                                   {"python"},
	} {
		if _, err := Parse(SplitChain(text)); !testfacts.States(err, facts...) {
			t.Errorf("%q: %v, want %q", text, err, facts)
		}
	}
}

func TestCodeFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, typed := range map[string]string{
		"m.py": "m.py", "a b,c#d.py": "@a b,c#d.py", `a"b.py`: `@a"b.py`, "a,halo=1": `@"a,halo=1"`, "b,x=1": `"@b,x=1"`, "\n\xff\\": "@\n\xff\\",
	} {
		write := func(content string) {
			if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write("secret")
		chain, err := Parse([]string{"python:file=" + typed + `,args="x,y=1",timeout=3`})
		if err != nil {
			t.Fatal(err)
		}
		code, ops := chain.UserCode()[0], chain.Open()
		path, _ := filepath.Abs(name)
		if files, err := chain.CodeFiles(); code.Path != path || string(files[code.Sum]) != "secret" || strings.Contains(ops[0], "secret") {
			t.Errorf("%q: %+v, %q, %v", name, code, files, err)
		}
		if again, err := Parse(WithoutHashes(ops)); err != nil || again.UserCode()[0] != code {
			t.Errorf("%q: %v, %v", WithoutHashes(ops), again, err)
		}
		if patient, err := Parse(WithoutTimeouts(ops)); err != nil || patient.UserCode()[0].Timeout != 0 || patient.UserCode()[0].Args != code.Args {
			t.Errorf("%q: %v", WithoutTimeouts(ops), err)
		}
		write("other")
		if _, err := chain.CodeFiles(); !errors.Is(err, errCodeChanged) {
			t.Errorf("%q has changed: %v", name, err)
		}
		os.Remove(name)
		if _, err := chain.CodeFiles(); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%q is missing: %v", name, err)
		}
		if again, err := Parse(ops); err != nil || again.UserCode()[0] != code {
			t.Errorf("%q without its file: %v", ops, err)
		}
	}
}

func TestRequestsRunNoCode(t *testing.T) {
	for _, op := range []string{"exec", " EXEC :command=f", "Python:file=@missing.py", "python:file=/m.py#" + codeSum(nil)} {
		_, err := ParseWithoutFiles([]string{"gray", op})
		if !testfacts.States(err, "request") || !RunsCode([]string{"gray", op}) {
			t.Errorf("%q: %v", op, err)
		}
	}
	if _, err := ParseWithoutFiles([]string{"pyhton"}); err == nil || strings.Contains(err.Error(), "python") {
		t.Error(err)
	}
}

// FuzzUserCode checks that any value survives the normalised form, and that any text is read the same again.
func FuzzUserCode(f *testing.F) {
	for _, s := range []string{`a=1,b=2`, `"a" gray  "b,halo=1"`, `\`, `\"`, `\x{0A}`, "a\n\u00a0\ufffd", `f,args="x",block=whole`, ` `, `@"`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		exact := []string{"python:file=" + quote("/"+s+"#"+codeSum(nil)) + ",args=" + quote(s), "gray", "exec:command=" + quote("f"+s)}
		chain, err := Parse(exact)
		if _, invalid := normaliseFreeText("f" + s); invalid == nil {
			if code := chain.UserCode(); err != nil || code[0].Path != "/"+s || code[0].Args != s || code[1].Command != "f"+s {
				t.Fatalf("%q: %+v, %v", exact, code, err)
			}
		}
		typed, _ := Parse([]string{"exec:command=" + s})
		for _, c := range []Chain{chain, typed} {
			text := strings.Join(c.Strings(), " ")
			if again, err := Parse(SplitChain(text)); c != nil && (err != nil || !slices.Equal(again.UserCode(), c.UserCode()) || strings.ContainsFunc(text, unicode.IsControl)) {
				t.Fatalf("%q: %v, %v", text, again, err)
			}
		}
	})
}
