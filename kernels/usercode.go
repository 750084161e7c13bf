package kernels

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"halorun/internal/lazy"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/kernels/dtype"
)

var _ = register(Definition{
	Name: "python", Order: 200, Label: "Your Python function", Group: groupCode, Border: BorderReflect101, KeepsDepth: true, AnyType: true, RunsCode: true,
	Summary: "call your Python function or model on every block",
	Doc:     "calls your function on every block, with a NumPy array (like dask's map_overlap)",
	Example: "python:file=@model.py,function=predict,halo=32",
	Params: append([]Param{
		{Name: "file", Label: "File", Kind: KindText, Normalise: normaliseCodeFile, file: &paramFile{kind: codeFileKind}, optional: true, Doc: "@FILE with the function; it is sent to all hosts"},
		{Name: "function", Label: "Function", Kind: KindText, Normalise: normaliseIdentifier, optional: true, Doc: "its name, if the file has several functions"},
	}, gridParams...),
	Check: checkUserCode("file", "missing file; use file=@model.py"),
	Build: buildGrid("python"), notice: noticeOfCode, alongZ: hasBlocksAlongZ,
})

var _ = register(Definition{
	Name: "exec", Order: 201, Label: "Your program", Group: groupCode, Border: BorderReflect101, KeepsDepth: true, AnyType: true, RunsCode: true,
	Summary: "send every block through your program",
	Doc:     "sends every block to your program as .npy, and reads its result",
	Example: "exec:command=./denoise,halo=32",
	Params: append([]Param{
		{Name: "command", Label: "Command", Kind: KindText, Normalise: normaliseFreeText, optional: true, Doc: "a command line for sh; put it in double quotes if it has commas"},
	}, gridParams...),
	Check: checkUserCode("command", "missing command; use command=./program"),
	Build: buildGrid("exec"), notice: noticeOfCode, alongZ: hasBlocksAlongZ,
})

// Values of UserCode.Returns.
const (
	ReturnsPixels = ""
	ReturnsLabels = "labels"
	ReturnsRows   = "rows"
)

var gridParams = []Param{
	{Name: "block", Label: "Block", Kind: KindText, Text: "1024", Normalise: normaliseBlock, Doc: "1 to 65536, or whole: the side of a block in pixels"},
	{Name: "halo", Label: "Halo", Kind: KindInt, Max: maxHalo, Usual: Range{0, 64}, Step: 1, unit: "px", Doc: "pixels around each block that the code also sees"},
	{Name: "args", Label: "Arguments", Kind: KindText, Normalise: normaliseFreeText, optional: true, Doc: "any text for the code; put it in double quotes if it has commas"},
	{Name: "timeout", Label: "Timeout", Kind: KindText, Text: "0", Normalise: normaliseTimeout, optional: true, Doc: "how long a block may take, such as 90 (seconds) or 5m; 0 is no limit"},
	{Name: "type", Label: "Type", Kind: KindChoice, Text: "auto", optional: true, Choices: []string{"auto", "bool", "uint8", "int8", "uint16", "int16", "uint32", "int32", "float32", "float64"}, Doc: "of the result; with bands, it spares the trial call"},
	{Name: "bands", Label: "Bands", Kind: KindInt, Max: 65535, Usual: Range{0, 4}, Step: 1, optional: true, Doc: "of the result; with 0, a trial call finds them"},
	{Name: "missing", Label: "Missing pixels", Kind: KindChoice, Text: "auto", optional: true, Choices: []string{"auto", missingKeep, missingFunction}, Doc: "keep keeps them missing, and function lets the code fill them"},
	{Name: "nodata", Label: "Nodata", Kind: KindText, Normalise: normaliseResultNodata, optional: true, Doc: "the value of the result's missing samples: a number, nan or auto"},
	{Name: "without", Label: "Without", Kind: KindText, Normalise: normaliseNames, optional: true, Doc: "names of other inputs that the code does not get, separated by spaces"},
	{Name: "returns", Label: "Returns", Kind: KindChoice, Text: "pixels", optional: true, Choices: []string{"pixels", ReturnsLabels, ReturnsRows}, Doc: "labels are numbers of objects, which are joined across blocks; rows make OUTPUT a table"},
	{Name: "batch", Label: "Batch", Kind: KindInt, Max: 65536, Usual: Range{0, 64}, Step: 1, optional: true, Doc: "the code gets up to so many blocks of equal size as one array; with 0 it gets one block"},
	{Name: "batch-images", Label: "Batch of images", Kind: KindInt, Max: 4096, Usual: Range{0, 64}, Step: 1, optional: true,
		Doc: "with block=whole, the code gets up to so many images or frames of one shape as one array"},
	{Name: "block-z", Label: "Block along z", Kind: KindText, Normalise: unlessEmpty(normaliseBlock), optional: true, Doc: "1 to 65536, or whole: the planes of a block, which is then (Z, H, W); 64 if only halo-z is given"},
	{Name: "halo-z", Label: "Halo along z", Kind: KindText, Normalise: unlessEmpty(normaliseHalo), optional: true, Doc: "0 to 4096: planes before and after each block that the code also sees; 0 if only block-z is given"},
	{Name: "halo-t", Label: "Halo along t", Kind: KindText, Normalise: unlessEmpty(normaliseHalo), optional: true,
		Doc: "0 to 4096: frames before and after each frame that the code also sees, as for motion; a block is then (2N+1, H, W)"},
	{Name: "pad", Label: "Pad", Kind: KindBool, optional: true, Doc: "blocks at the edges are mirrored to the full size, and cut back"},
	{Name: "min-mask", Label: "Least mask", Kind: KindText, Normalise: unlessEmpty(normaliseShare), optional: true,
		Doc: "the least share of a block that the mask must cover, such as 50%"},
	{Name: "in-halo", Label: "In the halo", Kind: KindChoice, Text: "drop", Choices: []string{"keep", "drop"},
		Doc: "rows in the halo, and slivers of mirrored objects"},
	{Name: "names", Label: "Names", Kind: KindText, Normalise: normaliseFreeText, optional: true,
		Doc: "of the result's bands, separated by commas"},
	alphaParam,
	{Name: "zoom", Label: "Zoom", Kind: KindText, Normalise: unlessEmpty(normaliseZoom), optional: true,
		Doc: "the whole factor by which each block grows or shrinks, such as 4 or 1/2; with block=whole also WIDTHxHEIGHT"},
}

func hasBlocksAlongZ(a Args) bool { return a.Text("block-z") != "" || a.Text("halo-z") != "" }

const (
	maxBlock     = 65536
	maxHalo      = 4096
	usualBlockZ  = 64
	maxFreeText  = 100_000 // Linux limits an argument or a variable of a process to 128 KiB
	maxCodeBytes = 4 << 20 // of all files of a chain, which are sent to every rank
	codeFileKind = "a Python file"
)

func checkUserCode(needed, missing string) func(Args) error {
	return func(a Args) error {
		if strings.TrimSpace(a.Text(needed)) == "" {
			return errors.New(missing)
		}
		if (a.Text("names") != "" || a.Bool("alpha")) && a.Text("returns") != "pixels" {
			return errors.New("names and alpha work only with returns=pixels; leave them out")
		}
		if a.Text("halo-t") != "" && hasBlocksAlongZ(a) {
			return errors.New("halo-t does not work with block-z or halo-z; without them, each plane along z gets its own frames")
		}
		if err := cmp.Or(checkBatchImages(a), checkZoom(a)); err != nil {
			return err
		}
		if a.Text("returns") == ReturnsLabels {
			return checkLabels(a)
		}
		if a.Text("returns") == ReturnsRows {
			return checkRows(a)
		}
		if (a.Text("type") == "auto") != (a.Int("bands") == 0) {
			return errors.New("give both type and bands of the result, or neither")
		}
		if a.Int("bands") == 0 {
			return nil
		}
		return userCode("", a).checkNodata()
	}
}

func checkBatchImages(a Args) error {
	switch {
	case a.Int("batch-images") == 0:
		return nil
	case a.Text("block") != "whole":
		return errors.New("batch-images takes whole images; add block=whole, or use batch for the blocks of one image")
	case a.Int("batch") > 0 || hasBlocksAlongZ(a):
		return errors.New("batch-images does not work with batch, block-z or halo-z; leave them out")
	}
	return nil
}

func noticeOfCode(a Args, in operand) surprise {
	block := userCode("", a).Block
	isOneBlock := !hasBlocksAlongZ(a) && (block == 0 || block >= max(in.Width, in.Height))
	if n := a.Int("batch"); n > 1 && isOneBlock {
		return surprise{Notice: notice.Of("batch=%d gives batches of one, since the image is one block; "+
			"for several images or frames in a call, use block=whole,batch-images=%d", n, n)}
	}
	return noticeOfSeams(a, in)
}

var hashedPath = lazy.Regexp(`(?s)^/.*#[0-9a-f]{64}$`)

// normaliseCodeFile returns the absolute path of a file, # and the SHA-256 of its content.
func normaliseCodeFile(text string) (string, error) {
	if text == "" || hashedPath().MatchString(text) {
		return text, nil
	}
	name := strings.TrimPrefix(text, "@")
	content, err := readFile(name, codeFileKind, maxCodeBytes)
	if err != nil {
		return "", err
	}
	if slices.Contains(strings.Split(name, "/"), "..") { // stored jobs have such a path without links
		if name, err = filepath.EvalSymlinks(name); err != nil {
			return "", bare(err)
		}
	}
	if !filepath.IsAbs(name) {
		dir, err := platform.Abs(".")
		if err == nil && strings.HasPrefix(name, "../") {
			dir, err = filepath.EvalSymlinks(dir)
		}
		if err != nil {
			return "", bare(err)
		}
		name = filepath.Join(dir, name)
	}
	return filepath.Clean(name) + "#" + codeSum(content), nil
}

func codeSum(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

var identifier = lazy.Regexp(`^([\pL\p{Nl}_][\pL\p{Nl}\p{Nd}\p{Mn}\p{Mc}_]*)?$`)

func normaliseIdentifier(text string) (string, error) {
	if !identifier().MatchString(text) {
		return "", errors.New("must be the name of a function, such as predict")
	}
	return normaliseFreeText(text)
}

// normaliseNames sorts the words of a text.
func normaliseNames(text string) (string, error) {
	return normaliseFreeText(strings.Join(slices.Compact(slices.Sorted(strings.FieldsSeq(text))), " "))
}

func normaliseFreeText(text string) (string, error) {
	if len(text) > maxFreeText {
		return "", fmt.Errorf("too long; the limit is %d bytes", maxFreeText)
	}
	if !utf8.ValidString(text) || strings.Contains(text, "\x00") {
		return "", errors.New("must be valid UTF-8 without NUL")
	}
	return text, nil
}

func normaliseBlock(text string) (string, error) {
	if strings.EqualFold(text, "whole") {
		return "whole", nil
	}
	v, err := parseNumber(strings.TrimSuffix(text, "px"))
	if err != nil || v < 1 || v > maxBlock || v != math.Trunc(v) {
		return "", fmt.Errorf("must be an integer from 1 to %d, or whole", maxBlock)
	}
	return readableNumber(v), nil
}

func normaliseHalo(text string) (string, error) {
	v, err := parseNumber(strings.TrimSuffix(text, "px"))
	if err != nil || v < 0 || v > maxHalo || v != math.Trunc(v) {
		return "", fmt.Errorf("must be an integer from 0 to %d", maxHalo)
	}
	return strconv.Itoa(int(v)), nil
}

// normaliseShare returns a number from 0 to 1.
func normaliseShare(text string) (string, error) {
	v, err := parseNumber(strings.Replace(text, "%", "e-2", 1))
	if err != nil || !(v >= 0 && v <= 1) {
		return "", errors.New("must be from 0% to 100%, or from 0 to 1")
	}
	return readableNumber(v), nil
}

// unlessEmpty returns the Param.Normalise of a parameter that may be left out.
func unlessEmpty(normalise func(string) (string, error)) func(string) (string, error) {
	return func(text string) (string, error) {
		if text == "" {
			return "", nil
		}
		return normalise(text)
	}
}

func normaliseTimeout(text string) (string, error) {
	if seconds, err := parseNumber(text); err == nil {
		text = readableNumber(seconds) + "s"
	}
	switch d, err := time.ParseDuration(text); {
	case err != nil || d < 0:
		return "", errors.New("must be a number of seconds, or a duration such as 5m")
	case d == 0:
		return "0", nil
	default:
		return d.String(), nil
	}
}

// UserCode is a call of python or exec. It names the code, but does not contain it.
type UserCode struct {
	Op        string // "python" or "exec"
	Path, Sum string // of the Python file: its absolute path on the head, and its SHA-256 in hexadecimal digits
	Function  string // "" means the only function of the file
	Command   string
	Args      string
	Block     int // 0 means the whole image
	Halo      int
	Timeout   time.Duration // of a block; 0 means no limit
	Missing   string        // "keep", "function", or "" for the default
	Nodata    dtype.Nodata  // of the result, or NodataAuto; may be ""
	Without   string        // names of partners, separated by spaces
	Returns   string
	Batch     int // the most blocks of a call; 0 means one block, without an axis for the batch
	Images    int // equals Batch if the blocks of a call are different images; otherwise 0
	// BlockZ is the most planes of a block, or 0 if blocks have no axis z.
	BlockZ, HaloZ int
	// Frames is the length of a block's axis t, or 0 if it has none. The result is that of the middle frame.
	Frames int
	// Pad and PadZ are the side and the planes to whose multiples blocks are mirrored, or 0.
	Pad, PadZ int
	MinMask   float64 // the least share of a block that a mask must cover
	InHalo    string  // "keep" or "drop"
	Names     string  // of the result's bands, separated by commas
	Alpha     bool    // the result's last band is alpha
	Zoom      string  // such as "4", "1/2" or "800x600"; "" if the size stays

	// Type and Bands are those of the result. Bands is 0 until a trial call has found them.
	Type  dtype.Type
	Bands int
	Bool  bool // its valid samples are 0 and 1
}

// AlongZ reports whether blocks have an axis z.
func (u UserCode) AlongZ() bool { return u.BlockZ > 0 }

// MayTake reports whether the code is offered a partner. A Python function also needs a parameter for it.
func (u UserCode) MayTake(name string) bool { return !slices.Contains(strings.Fields(u.Without), name) }

func userCode(op string, a Args) UserCode {
	u := UserCode{Op: op, Function: a.Text("function"), Command: a.Text("command"), Args: a.Text("args"), Halo: a.Int("halo"), Bands: a.Int("bands")}
	file := a.Text("file")
	if i := strings.LastIndexByte(file, '#'); i >= 0 {
		u.Path, u.Sum = file[:i], file[i+1:]
	}
	u.Block, _ = strconv.Atoi(a.Text("block"))
	planes := 0
	if hasBlocksAlongZ(a) {
		planes, _ = strconv.Atoi(cmp.Or(a.Text("block-z"), strconv.Itoa(usualBlockZ)))
		u.BlockZ = cmp.Or(planes, math.MaxInt32)
		u.HaloZ, _ = strconv.Atoi(a.Text("halo-z"))
	}
	if halo, err := strconv.Atoi(a.Text("halo-t")); err == nil {
		u.Frames = 2*halo + 1
	}
	u.Alpha, u.Zoom = a.Bool("alpha"), a.Text("zoom")
	if n := u.divisor(); n > 0 { // all that the code gets must shrink to whole pixels
		shrunk := ratio{1, n}
		u.Block, u.Halo = n*shrunk.of(u.Block), n*shrunk.of(u.Halo)
		u.Pad = n
	}
	if a.Bool("pad") {
		u.Pad, u.PadZ = max(u.Pad, u.Block), planes
	}
	u.MinMask, _ = parseNumber(a.Text("min-mask"))
	u.InHalo, u.Names = a.Text("in-halo"), a.Text("names")
	u.Timeout, _ = time.ParseDuration(a.Text("timeout"))
	u.Missing, u.Nodata = strings.TrimPrefix(a.Text("missing"), "auto"), dtype.Nodata(a.Text("nodata"))
	u.Without, u.Returns, u.Batch = a.Text("without"), strings.TrimPrefix(a.Text("returns"), "pixels"), a.Int("batch")
	u.Images = a.Int("batch-images")
	u.Batch = max(u.Batch, u.Images)
	if u.Returns == ReturnsRows { // nobody makes these pixels
		u.Bands = 1
		return u
	}
	u.Bool = a.Text("type") == "bool"
	if !u.Bool {
		u.Type, _ = dtype.Parse(a.Text("type"))
	}
	if u.Returns == ReturnsLabels {
		u.Type, u.Bands, u.Bool = dtype.Uint32, 1, false
	}
	return u
}

// bandNames returns the names that a call of python or exec gives to its bands, or nil.
func bandNames(a Args) (names []string) {
	for name := range strings.FieldsFuncSeq(a.Text("names"), func(r rune) bool { return r == ',' }) {
		names = append(names, strings.TrimSpace(name))
	}
	return names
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

var errCodeChanged = errors.New("its content has changed since the job was started")

// CodeFiles reads the Python files of the chain, and returns their contents by UserCode.Sum. It fails if a file is
// missing or has changed.
func (c Chain) CodeFiles() (map[string][]byte, error) {
	var files map[string][]byte
	size := 0
	for _, code := range c.UserCode() {
		if code.Path == "" {
			continue
		}
		content, err := readFile(code.Path, codeFileKind, maxCodeBytes)
		if err == nil && codeSum(content) != code.Sum {
			err = errCodeChanged
		}
		if err != nil {
			return nil, fmt.Errorf("python: %s: %w", quote(code.Path), err)
		}
		if files == nil {
			files = map[string][]byte{}
		}
		if _, ok := files[code.Sum]; !ok {
			files[code.Sum], size = content, size+len(content)
		}
		if size > maxCodeBytes {
			return nil, fmt.Errorf("python: all files together must not exceed %d MiB; load large data in the function", maxCodeBytes>>20)
		}
	}
	return files, nil
}

// RunsCode reports whether any argument of Parse names python or exec. It opens no file.
func RunsCode(args []string) bool {
	return slices.ContainsFunc(args, func(arg string) bool { def := named(arg); return def != nil && def.RunsCode })
}

// WithoutTimeouts returns normalised operations without the time limits of user code, which change no result.
func WithoutTimeouts(ops []string) []string { return withoutCodeParam(ops, "timeout") }

func withoutCodeParam(ops []string, names ...string) []string {
	return withCodeParams(ops, func(key, part string) string {
		if slices.Contains(names, key) {
			return ""
		}
		return part
	})
}

// WithoutHashes returns normalised operations in which Python files are named as users name them, so that Parse
// reads them again.
func WithoutHashes(ops []string) []string {
	return withCodeParams(ops, func(key, part string) string {
		if text, _ := unquote(key, strings.TrimPrefix(part, "file=")); key == "file" && hashedPath().MatchString(text) {
			return "file=@" + quote(text[:strings.LastIndexByte(text, '#')])
		}
		return part
	})
}

// withCodeParams replaces each key=value of python and exec, or drops it if change returns "".
func withCodeParams(ops []string, change func(key, part string) string) []string {
	ops = slices.Clone(ops)
	for i, op := range ops {
		if name, rest, ok := strings.Cut(op, ":"); ok && RunsCode(ops[i:i+1]) {
			var kept []string
			for _, part := range splitQuoted(rest) {
				key, _, _ := strings.Cut(part, "=")
				if part = change(key, part); part != "" {
					kept = append(kept, part)
				}
			}
			ops[i] = name + ":" + strings.Join(kept, ",")
		}
	}
	return ops
}

// Untried returns the index of the first call whose result is unknown until a trial call, or -1.
func (c Chain) Untried() int {
	return slices.IndexFunc(c, func(call Call) bool { return call.Def.RunsCode && userCode("", call.Args).Bands == 0 })
}

// Returning returns a call of python or exec with the type and the bands of its result.
func (c Call) Returning(t dtype.Type, bands int) Call {
	c.Args = maps.Clone(c.Args)
	c.Args["type"], c.Args["bands"] = value{text: t.String()}, value{number: float64(bands)}
	return c
}

// ReturningBool returns a call from Returning whose result is bool.
func (c Call) ReturningBool() Call { return c.with("type", value{text: "bool"}) }

// ReturningMasked returns a call of python whose result has missing samples.
func (c Call) ReturningMasked() Call {
	return c.with("nodata", value{text: cmp.Or(c.Args.Text("nodata"), NodataAuto)})
}

// Ignoring returns a call of python that is not offered some more partners, whose names are separated by spaces.
func (c Call) Ignoring(names string) Call {
	names, _ = normaliseNames(c.Args.Text("without") + " " + names) // they are valid
	return c.with("without", value{text: names})
}

var errOnlyInJobs = errors.New("your own code runs only in a job, such as one of 'halorun convert'")
