package jobfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/files"
	"halorun/internal/plaintext"
	"halorun/internal/spelling"
	"halorun/kernels"
)

// File is the content of a job file.
type File struct {
	Name          string // for messages
	Input, Output string // "" if missing
	Labels        string // set in a job of halorun measure, whose Output is the table
	Ops           []string
	Flags         []Value // in the order of the file
	lines         map[string]int
	opLines       []int
}

// Value is a flag with its values.
type Value struct {
	Flag   cmdline.Flag
	Values []string // more than one only if the flag can be repeated
}

// Where returns the place of a key for messages, such as job.yaml:4.
func (f *File) Where(key string) string { return place(f.Name, f.lines[key]) }

// Command returns the command that runs the job.
func (f *File) Command() string {
	if f.Labels != "" {
		return "measure"
	}
	return "convert"
}

// CheckOps returns an error with the line of the first wrong operation.
func (f *File) CheckOps() error {
	for i, op := range f.Ops {
		if _, err := kernels.Parse([]string{op}); err != nil {
			line := f.lines[opsKey]
			if i < len(f.opLines) {
				line = f.opLines[i]
			}
			return fmt.Errorf("%s: %w", place(f.Name, line), err)
		}
	}
	return nil
}

func place(name string, line int) string { return fmt.Sprintf("%s:%d", name, max(line, 1)) }

const (
	inputKey  = "input"
	outputKey = "output"
	labelsKey = "labels"
	opsKey    = "ops"
	schemaKey = "$schema" // editors look for this key
)

// maxBytes is more than the longest allowed chain of operations needs.
const maxBytes = 16 << 20

// Read reads a job file; - is stdin. flags are the allowed keys.
func Read(name string, stdin io.Reader, flags []cmdline.Flag) (*File, error) {
	from := stdin
	if name == "-" {
		name = "stdin"
	} else {
		f, err := os.Open(name)
		if err == nil {
			var st os.FileInfo
			if st, err = f.Stat(); err == nil && st.IsDir() {
				err = errors.New("this is a folder")
			}
			defer f.Close()
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read job file %s: %w", name, files.WithoutPath(err))
		}
		from = f
	}
	b, err := io.ReadAll(io.LimitReader(from, maxBytes+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot read job file %s: %w", name, files.WithoutPath(err))
	case len(b) > maxBytes:
		return nil, fmt.Errorf("job file %s is too large; the limit is %d MiB", name, maxBytes>>20)
	}
	return Parse(name, b, flags)
}

// Parse parses the text of a job file. Errors are one line that begins with the file's name and the
// line number.
func Parse(name string, text []byte, flags []cmdline.Flag) (*File, error) {
	f := &File{Name: name, lines: make(map[string]int)}
	text, err := plaintext.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if before, _, found := bytes.Cut(text, []byte("\u200b")); found { // it would be an unseen part of a name
		return nil, fmt.Errorf("%s:%d: a zero-width space, as in text from a web page; type this line again", name, 1+bytes.Count(before, []byte("\n")))
	}
	root, err := tree(text)
	if err != nil {
		return nil, syntax(name, string(text), err)
	}
	if root == nil {
		return f, nil // the command line may have everything
	}
	if root.Kind != yaml.MappingNode {
		return nil, f.errorAt(root, "a job file needs lines of the form key: value, such as np: 8")
	}
	for i := 0; i < len(root.Content); i += 2 {
		if err := f.set(root.Content[i], root.Content[i+1], flags); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// tree returns the top node of the only document, or nil if the text is empty.
func tree(text []byte) (*yaml.Node, error) {
	if root := jsonTree(text); root != nil {
		return root, nil
	}
	d := yaml.NewDecoder(strings.NewReader(string(text)))
	var document, another yaml.Node
	switch err := d.Decode(&document); {
	case err == io.EOF:
		return nil, nil
	case err != nil:
		return nil, err
	}
	if d.Decode(&another) != io.EOF {
		return nil, errors.New("yaml: only one document is allowed, with nothing after its end")
	}
	if len(document.Content) == 0 || document.Content[0].Tag == "!!null" {
		return nil, nil
	}
	return document.Content[0], nil
}

func (f *File) errorAt(n *yaml.Node, format string, args ...any) error {
	return fmt.Errorf("%s: %s", place(f.Name, n.Line), fmt.Sprintf(format, args...))
}

// set stores the value of a key.
func (f *File) set(key, value *yaml.Node, flags []cmdline.Flag) error {
	if key.Kind != yaml.ScalarNode {
		return f.errorAt(key, "a key must be a word, such as np")
	}
	flag, known := lookup(key.Value, flags)
	name := key.Value
	if known {
		name = flag.Name
	}
	if before := f.lines[name]; before > 0 {
		return f.errorAt(key, "%s is already given in line %d", name, before)
	}
	f.lines[name] = key.Line
	var err error
	switch name {
	case schemaKey:
	case inputKey:
		f.Input, err = f.text(inputKey, value)
	case outputKey:
		f.Output, err = f.text(outputKey, value)
	case labelsKey:
		f.Labels, err = f.text(labelsKey, value)
	case opsKey:
		err = f.operations(value)
	default:
		if !known {
			return f.unknown(key, flags)
		}
		var values []string
		values, err = f.values(flag, value)
		f.Flags = append(f.Flags, Value{flag, values})
	}
	return err
}

// lookup finds a flag by its name or a long alias.
func lookup(key string, flags []cmdline.Flag) (cmdline.Flag, bool) {
	for _, f := range flags {
		if f.Name == key || len(key) > 1 && slices.Contains(f.Aliases, key) {
			return f, true
		}
	}
	return cmdline.Flag{}, false
}

// unknown returns the error for a key that is neither a flag nor an argument.
func (f *File) unknown(key *yaml.Node, flags []cmdline.Flag) error {
	name, all := strings.TrimLeft(key.Value, "-"), []string{inputKey, labelsKey, outputKey, opsKey}
	for _, flag := range flags {
		all = append(all, flag.Name)
	}
	near := cmdline.Nearest(name, all)
	for _, flag := range flags {
		if flag.Name == name || slices.Contains(flag.Aliases, name) {
			near = []string{flag.Name}
		}
	}
	calls, sure := kernels.Suggest(name, "")
	if sure && !slices.Contains(near, name) {
		return f.errorAt(key, "unknown key %.100q; operations are a list under the key %s, such as %s", key.Value, opsKey, calls[0])
	}
	return f.errorAt(key, "unknown key %.100q; %sthe keys are %s, %s, %s and the flags of 'halorun help run'",
		key.Value, spelling.Hint(near), inputKey, outputKey, opsKey)
}

// text returns the value of a key that takes text, such as a file name. It may look like a number.
func (f *File) text(key string, n *yaml.Node) (string, error) {
	n = resolveAlias(n)
	if n.Kind != yaml.ScalarNode || n.Tag == "!!null" || n.Tag == "!!bool" || n.Tag == "!!binary" {
		return "", f.errorAt(n, "%s is %s; use text", key, describe(n))
	}
	if n.Value == "" {
		return "", f.errorAt(n, "%s is empty; use text", key)
	}
	return n.Value, nil
}

// resolveAlias returns the node that an alias refers to.
func resolveAlias(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode && n.Alias != nil {
		return n.Alias
	}
	return n
}

// describe describes a wrong value for messages.
func describe(n *yaml.Node) string {
	switch {
	case n.Kind == yaml.SequenceNode:
		return "a list"
	case n.Kind == yaml.MappingNode:
		return "a table of keys and values"
	case n.Tag == "!!null":
		return "without a value"
	}
	return fmt.Sprintf("%.100q", n.Value)
}

// operations stores the operations, which are a list, or one text with spaces between the
// operations.
func (f *File) operations(n *yaml.Node) error {
	n = resolveAlias(n)
	const form = "write an operation as blur:size=31, without a space after the colon"
	if n.Kind == yaml.ScalarNode && n.Tag == "!!str" {
		f.Ops = kernels.SplitChain(n.Value)
		for range f.Ops {
			f.opLines = append(f.opLines, n.Line)
		}
		return nil
	}
	if n.Kind != yaml.SequenceNode {
		return f.errorAt(n, "ops is %s; use a list of operations, such as [blur:size=31, edges]", describe(n))
	}
	for _, op := range n.Content {
		line := op.Line
		op = resolveAlias(op)
		if op.Kind != yaml.ScalarNode || op.Tag != "!!str" {
			return f.errorAt(&yaml.Node{Line: line}, "ops has %s; %s", strings.Replace(describe(op), "without a value", "an empty entry", 1), form)
		}
		f.Ops = append(f.Ops, op.Value)
		f.opLines = append(f.opLines, line)
	}
	return nil
}

// values returns the values of a flag.
func (f *File) values(flag cmdline.Flag, n *yaml.Node) ([]string, error) {
	at := n
	n = resolveAlias(n)
	wrong := func() error {
		return f.errorAt(at, "%s is %s; use %s", flag.Name, describe(n), flag.Allowed())
	}
	if n.Kind == yaml.SequenceNode && (flag.Kind == cmdline.Lines || flag.List()) {
		values := []string{}
		for _, item := range n.Content {
			v, err := f.scalar(flag, item)
			if err != nil {
				return nil, err
			}
			values = append(values, v)
		}
		if flag.List() {
			values = []string{strings.Join(values, ",")}
		}
		return values, nil
	}
	if n.Kind == yaml.MappingNode && flag.Table() {
		return f.pairs(flag, n)
	}
	if n.Kind != yaml.ScalarNode {
		return nil, wrong()
	}
	v, err := f.scalar(flag, n)
	return []string{v}, err
}

// pairs returns the entries of a table as NAME=FILE, in their order.
func (f *File) pairs(flag cmdline.Flag, table *yaml.Node) (values []string, _ error) {
	for i := 0; i < len(table.Content); i += 2 {
		name := table.Content[i]
		if name.Kind != yaml.ScalarNode || strings.Contains(name.Value, "=") {
			return nil, f.errorAt(name, "a key of %s must be a name, such as nir", flag.Name)
		}
		file, err := f.text(fmt.Sprintf("%s.%.100s", flag.Name, name.Value), table.Content[i+1])
		if err != nil {
			return nil, err
		}
		values = append(values, name.Value+"="+file)
	}
	return values, nil
}

// tags are the YAML types that each kind of flag accepts. Text may look like a number, but a quoted
// number is text.
var tags = map[cmdline.Kind][]string{
	cmdline.Switch: {"!!bool"},
	cmdline.Whole:  {"!!int"},
	cmdline.Real:   {"!!int", "!!float"},
	cmdline.Time:   {"!!str"},
	cmdline.Text:   {"!!str", "!!int", "!!float", "!!timestamp"},
	cmdline.Lines:  {"!!str", "!!int", "!!float", "!!timestamp"},
}

func (f *File) scalar(flag cmdline.Flag, n *yaml.Node) (string, error) {
	at := n
	n = resolveAlias(n)
	if n.Tag == "!!float" && (flag.Kind == cmdline.Whole || flag.Limits != nil) {
		n = toWhole(n)
	}
	word := flag.Kind == cmdline.Switch && n.Tag == "!!str" && slices.Contains(flag.Words, n.Value)
	if n.Kind != yaml.ScalarNode || !slices.Contains(tags[flag.Kind], n.Tag) && !word || flag.Check(n.Value) != nil {
		what := describe(n)
		if n.Tag == "!!str" && flag.Kind != cmdline.Text {
			what = "the text " + what
		}
		return "", f.errorAt(at, "%s is %s; use %s", flag.Name, what, flag.Allowed())
	}
	if n.Value == "" {
		return "", f.errorAt(at, "%s is empty; use %s, or remove the key", flag.Name, flag.Allowed())
	}
	return n.Value, nil
}

// maxExact is 2^53: up to it, float64 represents all whole numbers exactly.
const maxExact = 1 << 53

// toWhole converts a number such as 2.0 to 2, because JSON and the schema treat them as equal.
func toWhole(n *yaml.Node) *yaml.Node {
	f, err := strconv.ParseFloat(n.Value, 64)
	if err != nil || f != math.Trunc(f) || math.Abs(f) > maxExact {
		return n
	}
	same := *n
	same.Tag, same.Value = "!!int", strconv.FormatInt(int64(f), 10)
	return &same
}
