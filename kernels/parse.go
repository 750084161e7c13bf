package kernels

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"halorun/internal/lru"
	"halorun/internal/notice"
	"halorun/internal/spelling"
	"halorun/kernels/dtype"
)

// registry holds the definitions by name and alias. It does not change after the package is
// initialised.
var registry = map[string]*Definition{}

func register(d Definition) struct{} {
	for _, n := range append([]string{d.Name}, d.Aliases...) {
		if registry[n] != nil {
			panic("kernels: two operations are named " + n)
		}
		registry[n] = &d
	}
	return struct{}{}
}

// Definitions returns the operations that run no code of the user, sorted by Order and name.
func Definitions() []Definition {
	return slices.DeleteFunc(AllDefinitions(), func(d Definition) bool { return d.RunsCode })
}

// AllDefinitions is Definitions with python and exec.
func AllDefinitions() []Definition {
	var ds []Definition
	for n, d := range registry {
		if d.Name == n {
			c := *d
			if c.Params == nil {
				c.Params = []Param{} // an empty list in JSON, not null
			}
			ds = append(ds, c)
		}
	}
	slices.SortFunc(ds, func(a, b Definition) int {
		return cmp.Or(cmp.Compare(a.Order, b.Order), cmp.Compare(a.Name, b.Name))
	})
	return ds
}

// Call is an operation with its arguments.
type Call struct {
	Def  *Definition
	Args Args
}

// Chain is a list of operations. Each one is applied to the result of the one before it.
type Chain []Call

// String returns the call in normalised form, with every parameter. Omitted levels get their defaults for
// 8 bits.
func (c Call) String() string { return c.text(false) }

// Open is like String, but leaves out the levels that the user has left out, because their defaults depend on
// the type of the samples.
func (c Call) Open() string { return c.text(true) }

func (c Call) text(open bool) string {
	if open && c.Def.bareDiffers && c.Args[c.Def.Params[0].Name].omitted {
		return c.Def.Name
	}
	var b strings.Builder
	b.WriteString(c.Def.Name)
	separator := ":"
	for _, p := range c.Def.Params {
		v := c.Args[p.Name]
		if p.forBytes != nil && !open {
			v.text = p.forBytes(v.text)
		}
		if p.optional && p.format(v) == p.DefaultText() {
			continue
		}
		if c.Def.RunsCode {
			v.text = quote(v.text)
		}
		if depends := p.forBytes != nil || p.level != noLevel && v.number != 0; !open || !v.omitted || !depends {
			fmt.Fprintf(&b, "%s%s=%s", separator, p.Name, p.format(v))
			separator = ","
		}
	}
	return b.String()
}

// Strings returns the String of each operation. Parse accepts it.
func (c Chain) Strings() []string { return c.texts(false) }

// Open returns Call.Open of each operation. It is the form in which to pass a chain on.
func (c Chain) Open() []string { return c.texts(true) }

// StringsFor returns Strings if all samples from the input on have 8 bits and none can be missing, and
// otherwise Open.
func (c Chain) StringsFor(in dtype.Type, nodata dtype.Nodata) []string {
	return c.texts(in != dtype.Uint8 || nodata != "" || c.KeepsDepth())
}

// KeepsDepth reports whether any operation has Definition.KeepsDepth.
func (c Chain) KeepsDepth() bool {
	return slices.ContainsFunc(c, func(call Call) bool { return call.Def.KeepsDepth })
}

func (c Chain) texts(open bool) []string {
	ops := make([]string, len(c))
	for i, call := range c {
		ops[i] = call.text(open)
	}
	return ops
}

// named returns the operation that an argument of Parse names, or nil.
func named(arg string) *Definition {
	name, _, _ := strings.Cut(arg, ":")
	return registry[strings.ToLower(strings.TrimSpace(name))]
}

// skim parses each argument by itself. One that is invalid, or that holds an image, becomes a call that declares nothing.
func skim(args []string, files bool) Chain {
	chain := slices.Repeat(Chain{{Def: new(Definition)}}, len(args))
	for i, arg := range args {
		if def := named(arg); def == nil || def.Decodes {
			continue
		}
		if call, err := parseCall(arg, files && RunsCode(args[i:i+1])); err == nil {
			chain[i] = call
		}
	}
	return chain
}

const (
	maxOps        = 256
	maxChainBytes = 4 << 20 // of text, which is sent to every rank
)

// Parse reads a chain from arguments of the form name, name:value or name:key=value,key=value. It replaces @FILE
// by the file's content where an operation allows that. Its errors have one line.
func Parse(args []string) (Chain, error) { return parse(args, true) }

// MustParse is like Parse, but panics on an error. It is for operations that the program itself spells out.
func MustParse(args ...string) Chain {
	chain, err := Parse(args)
	if err != nil {
		panic(err)
	}
	return chain
}

// ParseWithoutFiles is like Parse, but refuses @FILE, python and exec, and opens no file. It is for chains
// that come from other people, who may not read the files of this process or run code in it.
func ParseWithoutFiles(args []string) (Chain, error) { return parse(args, false) }

func parse(args []string, files bool) (Chain, error) {
	if len(args) == 0 {
		return nil, notice.Usage.Errorf("op", "no operations given; 'halorun ops' lists them")
	}
	if len(args) > maxOps {
		return nil, fmt.Errorf("too many operations: %d; the limit is %d", len(args), maxOps)
	}
	var chain Chain
	size := 0
	for i, a := range args {
		if call := joinedCall(args[i:]); call != "" {
			return nil, fmt.Errorf("%q and %q: an operation and its parameters are one word; use %s", a, Brief(args[i+1]), call)
		}
		c, err := parseCall(a, files)
		if err == nil && c.Def.Check != nil {
			if err = c.Def.Check(c.Args); err != nil {
				err = fmt.Errorf("%s: %w", Short(c.String()), err)
			}
		}
		if err != nil {
			return nil, err
		}
		if c.Def.Content && len(chain.UserCode()) > 0 {
			return nil, fmt.Errorf("%s cannot follow python or exec, because it needs their result before the job starts; put it first, or run it as a second job", c.Def.Name)
		}
		if c.Def.Content && !c.AlongZ() && slices.ContainsFunc(chain, Call.AlongZ) {
			return nil, fmt.Errorf("%s cannot follow an operation along z, because it looks at each plane by itself; use crop, or trim:over=volume", c.Def.Name)
		}
		if chain.ReturnsRows() {
			return nil, fmt.Errorf("%s cannot follow returns=rows, whose result is a table; put it first, or leave it out", c.Def.Name)
		}
		chain = append(chain, c)
		size += len(c.String())
		if size > maxChainBytes {
			return nil, fmt.Errorf("kernels are too large: as text, all operations together must not exceed %d MiB", maxChainBytes>>20)
		}
	}
	return chain, nil
}

// SplitChain splits text into the arguments of Parse. Spaces separate operations, but may also
// occur within a KindText. In python, exec and calc, all text in double quotes stays as it is. In calc, a word after
// an operator continues the formula, even if an operation has that name.
func SplitChain(text string) []string {
	var ops []string
	inText, inCode := false, false
	for text = strings.TrimSpace(text); text != ""; text = strings.TrimLeftFunc(text, unicode.IsSpace) {
		end := strings.IndexFunc(text, unicode.IsSpace)
		if end < 0 {
			end = len(text)
		}
		name, rest, _ := strings.Cut(text[:end], ":")
		def := registry[strings.ToLower(name)]
		if def != nil && inText && awaitsOperand(ops[len(ops)-1]) {
			def = nil
		}
		beginsCode := def != nil && (def.RunsCode || def.quotes)
		continuesCode := def == nil && inText && inCode
		inCode = beginsCode || continuesCode
		if inCode {
			end, _ = indexOutsideQuotes(text, unicode.IsSpace)
		}
		field := text[:end]
		text = text[end:]
		if inText && def == nil {
			ops[len(ops)-1] += " " + field
			continue
		}
		ops = append(ops, field)
		inText = def != nil && rest != "" && slices.ContainsFunc(def.Params, func(p Param) bool { return p.Kind == KindText })
	}
	return ops
}

func parseCall(arg string, files bool) (Call, error) {
	name, rest, hasParams := strings.Cut(arg, ":")
	name = strings.ToLower(strings.TrimSpace(name))
	def := registry[name]
	if def == nil {
		return Call{}, notice.Usage.Errorf("op", "unknown operation %q; %s'halorun ops' lists them", Brief(name), notice.Text(unknownHint(arg, files)))
	}
	if def.RunsCode && !files {
		return Call{}, notice.Errorf("%s runs code, which is not allowed in a request; use 'halorun convert' on the command line", def.Name)
	}
	if !hasParams {
		return def.plainCall(), nil
	}
	if def.RunsCode { // its file may have changed
		return parseParams(def, rest, files)
	}
	c, err := parsedCalls.Memo(arg, func() (Call, int64, error) {
		c, err := parseParams(def, rest, false)
		return c, 2*int64(len(arg)) + 2000, err
	})
	if err != nil && files { // the call may name a file, which must be read each time
		return parseParams(def, rest, true)
	}
	c.Args = maps.Clone(c.Args)
	return c, err
}

// parsedCalls has recent calls that name no file, because a folder job parses its chain for each image.
var parsedCalls lru.Cache[string, Call]

// plainCall returns the call with all defaults.
func (d *Definition) plainCall() Call {
	c := Call{Def: d, Args: Args{}}
	for _, p := range d.Params {
		c.Args[p.Name] = p.byDefault()
	}
	return c
}

// parseParams parses the text after the colon of a call.
func parseParams(def *Definition, rest string, files bool) (Call, error) {
	c := def.plainCall()
	given := map[string]bool{}
	params, err := def.spellOut(splitParams(def, rest))
	if err != nil {
		return Call{}, err
	}
	for len(params) > 0 {
		param := params[0]
		params = params[1:]
		key, text := cutKey(param)
		i := slices.IndexFunc(def.Params, func(p Param) bool { return p.Name == key })
		switch {
		case i < 0 && len(def.Params) == 0:
			return Call{}, fmt.Errorf("%s: unknown parameter %q; this operation has no parameters", def.Name, key)
		case i < 0 && (given["args"] || given["command"]):
			return Call{}, fmt.Errorf(`%s: unknown parameter %q; use %s; a value with commas needs double quotes that the shell keeps: '%[1]s:…,args="a=1,b=2"'`, def.Name, Brief(key), strings.Join(paramNames(def), ", "))
		case i < 0:
			hint := spelling.Hint(spelling.Nearest(key, paramNames(def)))
			if same := spelling.Ours("parameter", key, ""); slices.Contains(paramNames(def), same) {
				hint = spelling.Hint([]string{same})
			}
			return Call{}, fmt.Errorf("%s: unknown parameter %q; %sthe parameters are %s, as in %s", def.Name, key, hint, strings.Join(paramNames(def), ", "), def.Usage())
		case given[key]:
			return Call{}, fmt.Errorf("%s: parameter %s is given twice", def.Name, key)
		}
		if def.RunsCode {
			if text, err = unquote(key, text); err != nil {
				return Call{}, fmt.Errorf("%s: %w", def.Name, err)
			}
		}
		v, err := def.Params[i].parse(text, files)

		// The values of user code may have commas. So the name of a switch after the last comma
		// counts as a switch only if the value is invalid with it.
		if at := strings.LastIndexByte(param, ','); err != nil && at >= 0 && def.hasParam(param[at+1:], KindBool) {
			params = append(params, param[:at], param[at+1:]+"=true")
			continue
		}
		if err != nil {
			return Call{}, fmt.Errorf("%s: %w", def.Name, err)
		}
		given[key] = true
		c.Args[key] = v
	}
	if def.defaults != nil {
		def.defaults(c.Args)
	}
	return c, nil
}

// splitParams splits s at commas, except at commas within a KindText. A text ends before the next boolean or key=value
// outside its parentheses.
func splitParams(d *Definition, s string) (parts []string) {
	if d.RunsCode {
		return splitQuoted(s)
	}
	inText, from, to := false, 0, -1 // the last part is s[from:to]
	open, isFile := 0, false         // parentheses in the name of a file need not match
	plain := s
	if d.quotes {
		plain = blankQuoted(s)
	}
	for part := range strings.SplitSeq(plain, ",") {
		start := to + 1
		to = start + len(part)
		key, text, ok := strings.Cut(part, "=")
		opened := strings.Count(part, "(") - strings.Count(part, ")")
		if inText && (!ok && !d.hasParam(key, KindBool) || open > 0 && !isFile) {
			parts[len(parts)-1], open = s[from:to], open+opened
			continue
		}
		from, open, isFile = start, opened, strings.HasPrefix(strings.TrimSpace(text), "@")
		parts = append(parts, s[from:to])
		inText = ok && d.hasParam(key, KindText)
	}
	return parts
}

func paramNames(d *Definition) (ns []string) {
	for _, p := range d.Params {
		ns = append(ns, p.Name)
	}
	return ns
}

// parse reads a value and checks the parameter's limits. files allows it to open a file.
func (p Param) parse(s string, files bool) (value, error) {
	fail := func(format string, args ...any) (value, error) {
		return value{}, notice.Errorf("%s=%q: %s", p.Name, Brief(s), notice.Textf(format, args...))
	}
	switch p.Kind {
	case KindBool:
		switch strings.ToLower(s) {
		case "true", "1", "yes", "on":
			return value{number: 1}, nil
		case "false", "0", "no", "off":
			return value{}, nil
		}
		return fail("must be true or false")
	case KindChoice:
		if c := strings.ToLower(s); slices.Contains(p.Choices, c) {
			return value{text: c}, nil
		}
		return fail("must be one of %s", strings.Join(p.Choices, ", "))
	case KindText:
		normalise := p.Normalise
		if s != "" && !files && p.file != nil && p.file.kind == polygonsKind {
			return fail("files work only on the command line; send bbox instead")
		}
		if name, ok := strings.CutPrefix(s, "@"); ok && p.file != nil && p.file.text != nil {
			if !files {
				return fail("files work only on the command line; send %s instead", p.file.instead)
			}
			normalise = func(string) (string, error) { return p.file.read(name) }
		}
		text, err := normalise(s)
		if err != nil {
			return fail("%v", err)
		}
		return value{text: text}, nil
	}
	v, err := p.parseNumeric(s)
	if err != nil {
		return fail("%v", err)
	}
	return v, nil
}

// parseNumeric is parse for KindInt and KindFloat.
func (p Param) parseNumeric(s string) (value, error) {
	fail := func(format string, args ...any) (value, error) { return value{}, fmt.Errorf(format, args...) }
	number, percent := strings.CutSuffix(s, "%")
	if !percent || (p.level == noLevel && !p.ofSide) {
		number, percent = strings.TrimSuffix(s, p.unit), false
	}
	v, err := parseNumber(number)
	switch metres, _ := parsePixel(s); {
	case metres > 0 && p.unit == "px":
		return fail("must be in pixels; only 'crop:bbox=%s um' and resize:pixel take lengths", bboxOrder)
	case errors.Is(err, strconv.ErrSyntax) || math.IsNaN(v):
		return fail("not a number")
	case p.level != noLevel && !(math.Abs(v) <= math.MaxFloat32):
		return fail("too large for any samples")
	case p.ofSide && percent && math.Abs(v) > 100:
		return fail("must be from -100%% to 100%%")
	case p.level != noLevel || percent: // the limits depend on the image
		return value{number: v, percent: percent}, nil
	case v < p.Min || v > p.Max: // also true for numbers outside float64's range, which ParseFloat makes infinite
		return fail("must be from %s to %s", readableNumber(p.Min), readableNumber(p.Max))
	case p.Kind == KindInt && v != math.Trunc(v):
		return fail("must be an integer")
	case p.Odd && v != 0 && math.Mod(v, 2) == 0: // where the limits allow 0, it has a special meaning
		return fail("must be odd; use %v or %v", v-1, v+1)
	}
	return value{number: v}, nil
}

// minus replaces the signs that word processors write instead of a hyphen.
var minus = strings.NewReplacer("−", "-", "–", "-")

// parseNumber parses a float, which may have spaces around it and a typographic minus sign.
func parseNumber(text string) (float64, error) {
	return strconv.ParseFloat(strings.TrimSpace(minus.Replace(text)), 64)
}

func (p Param) format(v value) string {
	if v.percent {
		return formatNumber(v.number) + "%"
	}
	switch p.Kind {
	case KindBool:
		return strconv.FormatBool(v.number != 0)
	case KindChoice, KindText:
		return v.text
	case KindInt:
		return readableNumber(v.number)
	}
	return formatNumber(v.number)
}

func formatNumber(v float64) string { return strconv.FormatFloat(v, 'g', -1, 64) }

// byDefault returns the parameter's default value.
func (p Param) byDefault() value {
	v := value{number: p.Default, text: p.Text, omitted: true}
	if p.Kind == KindText {
		var err error
		if v.text, err = p.Normalise(p.Text); err != nil {
			panic(err)
		}
	}
	return v
}

// DefaultText returns the default value as a user would type it.
func (p Param) DefaultText() string { return p.format(value{number: p.Default, text: p.Text}) }

// Describe returns the allowed values of the parameter and its documentation.
func (p Param) Describe() string {
	switch {
	case p.Kind == KindBool:
		return "true or false: " + p.Doc
	case p.Kind == KindChoice:
		return strings.Join(p.Choices, ", ") + ": " + p.Doc
	case p.Kind == KindText:
		return p.Doc
	case p.level != noLevel:
		return fmt.Sprintf("%s to %s for 8 bits, or a percentage: %s", readableNumber(p.Min), readableNumber(p.Max), p.Doc)
	case p.ofSide:
		return "pixels or a percentage: " + p.Doc
	case p.Odd:
		return fmt.Sprintf("odd, %s to %s: %s", readableNumber(p.Min), readableNumber(p.Max), p.Doc)
	default:
		return fmt.Sprintf("%s to %s: %s", readableNumber(p.Min), readableNumber(p.Max), p.Doc)
	}
}

// readableNumber is formatNumber without an exponent.
func readableNumber(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }

// MarshalJSON writes the default value in the type of its Kind, and limits only for numbers.
func (p Param) MarshalJSON() ([]byte, error) {
	type plain Param
	type common struct {
		Name    string   `json:"name"`
		Kind    Kind     `json:"kind"`
		Default any      `json:"default"`
		Choices []string `json:"choices,omitempty"`
		File    string   `json:"file,omitempty"` // of which kind the content may be
		Label   string   `json:"label"`
		Doc     string   `json:"doc"`
	}
	file := ""
	if p.file != nil {
		file = p.file.kind
	}
	switch p.Kind {
	case KindBool:
		return json.Marshal(common{p.Name, p.Kind, p.Default != 0, nil, "", p.Label, p.Doc})
	case KindChoice, KindText:
		return json.Marshal(common{p.Name, p.Kind, p.Text, p.Choices, file, p.Label, p.Doc})
	}
	return json.Marshal(struct {
		plain
		Level  bool `json:"level,omitempty"`   // in units of the samples, or a percentage
		OfSide bool `json:"of_side,omitempty"` // in pixels, or a percentage
	}{plain(p), p.level != noLevel, p.ofSide})
}

// MarshalText implements encoding.TextMarshaler.
func (b Border) MarshalText() ([]byte, error) { return []byte(b.String()), nil }

// MarshalText implements encoding.TextMarshaler.
func (k Kind) MarshalText() ([]byte, error) {
	return []byte([]string{"int", "float", "bool", "choice", "text"}[k]), nil
}
