package kernels

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"halorun/kernels/dtype"
)

var _ = register(Definition{
	Name: "python", Order: 200, Label: "Your Python function", Group: groupCode, Border: BorderReflect101, KeepsDepth: true, AnyType: true, RunsCode: true,
	Doc:     "calls your function on every block, with a NumPy array (like dask's map_overlap)",
	Example: "python:file=@model.py,function=predict,halo=32",
	Params: append([]Param{
		{Name: "file", Label: "File", Kind: KindText, Normalise: asGiven, Doc: "@FILE with the function"},
		{Name: "function", Label: "Function", Kind: KindText, Normalise: asGiven, Doc: "its name"},
	}, gridParams...),
	Build: buildGrid("python"),
})

var _ = register(Definition{
	Name: "exec", Order: 201, Label: "Your program", Group: groupCode, Border: BorderReflect101, KeepsDepth: true, AnyType: true, RunsCode: true,
	Doc:     "sends every block to your program as .npy, and reads its result",
	Example: "exec:command=./denoise,halo=32",
	Params: append([]Param{
		{Name: "command", Label: "Command", Kind: KindText, Normalise: asGiven, Doc: "a command line for sh"},
	}, gridParams...),
	Build: buildGrid("exec"),
})

var gridParams = []Param{
	{Name: "block", Label: "Block", Kind: KindText, Text: "1024", Normalise: asGiven, Doc: "the side of a block in pixels, or whole"},
	{Name: "halo", Label: "Halo", Kind: KindInt, Max: 4096, Usual: Range{0, 64}, Step: 1, Doc: "pixels around each block that the function sees, too"},
	{Name: "args", Label: "Arguments", Kind: KindText, Normalise: asGiven, Doc: "any text for the function"},
	{Name: "timeout", Label: "Timeout", Kind: KindText, Text: "0", Normalise: asGiven, Doc: "how long a block may take, such as 90s; 0 is no limit"},
	{Name: "type", Label: "Type", Kind: KindChoice, Text: "auto", Choices: []string{"auto", "uint8", "int8", "uint16", "int16", "uint32", "int32", "float32", "float64"}, Doc: "of the result; with bands, it spares the trial call"},
	{Name: "bands", Label: "Bands", Kind: KindInt, Max: 65535, Usual: Range{0, 4}, Step: 1, Doc: "of the result; 0 is found by a trial call"},
}

func asGiven(text string) (string, error) { return text, nil }

// UserCode is a call of python or exec. It names the code, but does not contain it.
type UserCode struct {
	Op        string // "python" or "exec"
	Path, Sum string // of the Python file: its absolute path on the head, and its SHA-256 in hexadecimal digits
	Function  string
	Command   string
	Args      string
	Block     int // 0 means the whole picture
	Halo      int
	Timeout   time.Duration // of a block; 0 means no limit

	// Type and Bands are those of the result. Bands is 0 until a trial call has found them.
	Type  dtype.Type
	Bands int
}

func userCode(op string, a Args) UserCode {
	u := UserCode{Op: op, Function: a.Text("function"), Command: a.Text("command"), Args: a.Text("args"), Halo: a.Int("halo"), Bands: a.Int("bands")}
	u.Path, u.Sum, _ = strings.Cut(a.Text("file"), "#")
	u.Block, _ = strconv.Atoi(a.Text("block"))
	u.Timeout, _ = time.ParseDuration(a.Text("timeout"))
	u.Type, _ = dtype.Parse(a.Text("type"))
	return u
}

// UserCode returns the calls of python and exec.
func (c Chain) UserCode() (all []UserCode) {
	for _, call := range c {
		if call.Def.RunsCode {
			all = append(all, userCode(call.Def.Name, call.Args))
		}
	}
	return all
}

// Untried returns the index of the first call whose result is unknown until a trial call, or -1.
func (c Chain) Untried() int {
	return slices.IndexFunc(c, func(call Call) bool { return call.Def.RunsCode && call.Args.Int("bands") == 0 })
}

// Returning returns a call of python or exec with the type and the bands of its result.
func (c Call) Returning(t dtype.Type, bands int) Call {
	c.Args = maps.Clone(c.Args)
	c.Args["type"], c.Args["bands"] = value{text: t.String()}, value{number: float64(bands)}
	return c
}

var errOnlyInJobs = errors.New("your own code runs only in a job, such as one of 'halorun run'")
