package kernels

import (
	"cmp"
	"errors"
	"fmt"
	"image"
	"io"
	"io/fs"
	"os"
	"slices"
)

// Definition describes an operation as users see it. Each operation registers its Definition in its
// own file:
//
//	var _ = register(Definition{Name: "invert", …})
type Definition struct {
	Name    string   `json:"name"`
	Aliases []string `json:"aliases"`
	Label   string   `json:"label"` // its name for people who do not use the command line
	Group   string   `json:"group"`
	Summary string   `json:"-"`   // what it is for, in a few words, for the list of operations
	Doc     string   `json:"doc"` // one line
	Params  []Param  `json:"params"`
	Example string   `json:"example,omitempty"` // a typical call, if one with all defaults is not
	// Short has the forms of a first value without a key, such as "WIDTH or WIDTHxHEIGHT". Capitals name
	// parameters. The first form that gives valid parameters counts.
	Short string `json:"-"`
	// withoutFile is another example if Example names a file.
	withoutFile string
	// advised replaces the defaults in Usage, if they are too long or make a poor example.
	advised string
	Border  Border `json:"border"` // as text
	Global  bool   `json:"global"` // the result at a pixel may depend on the whole image
	// Content means that the size of the result depends on the image's content, so that Build needs
	// another operation instead; see package ranks.
	Content bool `json:"-"`
	// KeepsDepth means that a job with this operation reads samples as they are, unless it asks for a depth.
	KeepsDepth bool `json:"-"`
	// AnyType means that the operation takes samples of any type as they are, not as float32.
	AnyType bool `json:"-"`
	// RunsCode means that the operation runs the user's code. See UserCode.
	RunsCode bool `json:"-"`
	// Decodes means that Build decodes an image from the arguments.
	Decodes bool `json:"-"`
	// Formula means that the operation computes its bands by a formula. It needs only the bands that the formula names,
	// respects missing samples, and may make new ones.
	Formula bool `json:"-"`
	// Shrinks means that a decoder may shrink the image if the chain begins with the operation. See Chain.Shrink.
	Shrinks bool `json:"-"`
	// FullRange means that the operation is meant for the stored samples, with all their range and precision.
	FullRange bool `json:"-"`
	// Histogram means that the operation takes its levels from the histogram of a plane or volume.
	Histogram bool `json:"-"`
	Order     int  `json:"-"` // position in listings; operations with the same Order are sorted by name

	// Revision is the version of the results. Raise it with every change that gives different
	// samples for the same input, and only then: unfinished jobs do not reuse results of another
	// revision.
	Revision int `json:"revision"`

	// Check finds mistakes that no image could make right and that Param's limits cannot express,
	// such as a missing parameter. It may be nil. Its error says what is wrong and what to do.
	Check func(a Args) error `json:"-"`
	// Build returns the primitive ops, in order, for an image with the given number of bands, without
	// alpha. Args.Pixel says what its samples are.
	// Its error says what is wrong and what to do.
	Build func(a Args, channels int) ([]Op, error) `json:"-"`
	// keeps says what still holds for the bands of the result.
	keeps keeping
	// ownNodata says that the ops respect Args.Pixel().Nodata themselves; see dtype.Gap. Other ops get
	// the general rules of layers.
	ownNodata bool
	// ownAlpha says that the ops get rows with alpha, and respect it themselves.
	ownAlpha bool
	// colours says that the operation needs a grey or an RGB image.
	colours bool
	// eachBand says that the operation makes colours grey first, and works on each of any other bands.
	eachBand bool
	// quotes says that text in double quotes is one word, as it is if RunsCode is set.
	quotes bool
	// bareDiffers says that the declared defaults hold only for a call without parameters.
	bareDiffers bool
	// defaults sets the omitted parameters whose defaults depend on other ones. It may be nil.
	defaults func(a Args)
	// resolve returns the call in pixels, if it may have units of the world. Otherwise it is nil.
	resolve func(c Call, w World) (Call, error)
	// reduce changes arguments for a smaller copy of the image; see Chain.Reduced. All lengths
	// are divided before. It returns false if the copy needs no such operation. It may be nil.
	reduce func(a Args, r reduction) bool
	// alongZ reports whether the arguments make the operation work on a volume. It may be nil.
	alongZ func(a Args) bool
	// fills reports whether the operation adds pixels of the colour in valueParam. It may be nil.
	fills func(a Args) bool
	// notice says why the result may surprise, for arguments that Build accepts. It may be nil.
	notice func(a Args, in operand) surprise
	// choose, unless it is nil, returns what replaces the only op of Build for an image of shape in.
	choose func(op Op, a Args, in Shape) (Op, surprise)
}

// keeping is how much of the meaning of bands an operation keeps.
type keeping int

const (
	keepsNothing keeping = iota // it mixes bands, or makes new ones
	keepsGrey                   // it leaves a grey image as it is, and mixes the bands of any other
	keepsBands                  // each band comes from the same band, but has other values
	keepsUnits                  // and its values have the same unit
)

// The groups of operations.
const (
	groupFilters = "Filters"
	groupSmooth  = "Sharpen and smooth"
	groupDetails = "Details"
	groupLight   = "Light and colour"
	groupEdges   = "Edges"
	groupSize    = "Size and shape"
	groupCode    = "Your own code"
)

// NeedsColours reports whether the operation takes only grey and RGB images.
func (d Definition) NeedsColours() bool { return d.colours }

// param returns the parameter with a name, which must exist.
func (d Definition) param(name string) Param {
	return d.Params[slices.IndexFunc(d.Params, func(p Param) bool { return p.Name == name })]
}

// Call returns an example of a call that needs no file, as text.
func (d Definition) Call() string { return cmp.Or(d.withoutFile, d.Example, d.Name) }

// Usage returns an example of a call that shows its parameters, as text.
func (d Definition) Usage() string {
	if example := cmp.Or(d.Example, d.advised); example != "" {
		return example
	}
	text, separator := d.Name, ":"
	for _, p := range d.Params {
		text += separator + p.Name + "=" + p.DefaultText()
		separator = ","
	}
	return text
}

// Args are the parameters of a call by name. Missing parameters have their defaults.
type Args map[string]value

// value is the value of a parameter: a number or a text.
type value struct {
	number   float64
	text     string
	image    *image.NRGBA // replaces the image in text; it must not be modified
	omitted  bool         // the parameter has its default
	percent  bool         // number is in percent of the type's white, or of a side
	pixel    Pixel        // see pixelKey
	holes    Holes        // see holesKey
	partners Partners     // see partnersKey
	mask     maskFacts    // see maskKey
	wrap     *wrap        // see wrapKey
}

// Float returns the value of a KindFloat parameter.
func (a Args) Float(name string) float64 { return a[name].number }

// Int returns the value of a KindInt parameter.
func (a Args) Int(name string) int { return int(a[name].number) }

// Bool returns the value of a KindBool parameter.
func (a Args) Bool(name string) bool { return a[name].number != 0 }

// Text returns the normalised value of a KindChoice or KindText parameter.
func (a Args) Text(name string) string { return a[name].text }

// Param is a parameter of an operation.
type Param struct {
	Name    string  `json:"name"`
	Kind    Kind    `json:"kind"`
	Default float64 `json:"default"`
	Min     float64 `json:"min"`
	Max     float64 `json:"max"`
	Odd     bool    `json:"odd,omitempty"`    // only odd numbers
	Label   string  `json:"label"`            // its name for people who do not use the command line
	Usual   Range   `json:"usual"`            // what people try; the limits may be far wider
	Step    float64 `json:"step"`             // the smallest change that people can see
	Length  bool    `json:"length,omitempty"` // in pixels, so the same part of a smaller copy has a smaller value
	Doc     string  `json:"doc"`

	Text    string   `json:"-"` // the default of a KindChoice or KindText
	Choices []string `json:"-"` // the allowed words of a KindChoice, in lower case
	// Normalise converts a KindText to a form that depends on nothing outside it, such as a file,
	// because ranks on other hosts receive it. A normalised text must stay unchanged. The error
	// says what is wrong with the text.
	Normalise func(text string) (string, error) `json:"-"`
	// forBytes is set if the meaning of a KindText depends on the samples. It returns its form for 8 bits.
	forBytes func(text string) string
	level    level      // if set, Default, Min and Max are those for 8 bits
	unit     string     // may follow a number, such as px
	ofSide   bool       // it may be a percentage of the image's width or height
	optional bool       // the normalised form leaves it out if it has its default
	file     *paramFile // allows @FILE instead of the text of a KindText; may be nil
}

// pixelsParam returns a parameter for a length or a position in whole pixels. usual is the most that people try.
func pixelsParam(name, label string, byDefault, least, usual float64, doc string) Param {
	return Param{
		Name: name, Label: label, Kind: KindInt, unit: "px", Default: byDefault, Min: least, Max: maxSide,
		Usual: Range{0, usual}, Step: 1, Length: true, Doc: doc,
	}
}

// Range is the closed interval from Min to Max.
type Range struct {
	Min float64 `json:"min"`
	Max float64 `json:"max"`
}

// Kind is the type of a parameter's value.
type Kind int

const (
	KindInt    Kind = iota // a whole number
	KindFloat              // a number; NaN and infinities are rejected
	KindBool               // true or false
	KindChoice             // one of Choices
	KindText               // any text that Normalise accepts; it may contain commas
)

// paramFile describes the files that a parameter accepts as @FILE.
type paramFile struct {
	kind    string // such as "a CSV file"
	most    int64  // bytes
	instead string // what to write where files are not allowed
	// text converts the content to the normalised text of the parameter. If it is nil, Normalise reads the file.
	text func(content []byte) (string, error)
}

// read returns the normalised text for the named file.
func (p *paramFile) read(name string) (string, error) {
	content, err := readFile(name, p.kind, p.most)
	if err != nil {
		return "", err
	}
	return p.text(content)
}

// readFile reads the regular file that a parameter names. Devices and pipes might never end, or
// block. kind is what the user should name instead.
func readFile(name, kind string, most int64) ([]byte, error) {
	if name == "" {
		return nil, errors.New("missing file name after @")
	}
	st, err := os.Stat(name)
	switch {
	case err != nil:
		return nil, bare(err)
	case st.IsDir():
		return nil, errors.New("is a directory; use " + kind)
	case !st.Mode().IsRegular():
		return nil, errors.New("not a regular file; use " + kind)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, bare(err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, most+1))
	switch {
	case err != nil:
		return nil, bare(err)
	case int64(len(b)) > most:
		return nil, fmt.Errorf("the file is larger than %d MiB", most>>20)
	}
	return b, nil
}

// bare returns the error without the operation and the path, because the message already shows the
// path.
func bare(err error) error {
	if p := new(fs.PathError); errors.As(err, &p) {
		return p.Err
	}
	return err
}
