package kernels

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

func TestParse(t *testing.T) {
	testsample.AnyProcessor(t)
	for in, want := range map[string]string{
		"blur":                           "blur:size=31,sigma=0",
		"BL:Size=5":                      "blur:size=5,sigma=0",
		"blur:sigma=1.5,size=7":          "blur:size=7,sigma=1.5",
		"canny:l2=true":                  "edges:low=100,high=200,l2=true",
		"bc:alpha=-0.7,beta=1e2":         "brightness-contrast:alpha=-0.7,beta=100,negative=clip",
		"gray":                           "gray",
		"edges: low = 1 , high=2":        "edges:low=1,high=2,l2=false",
		"brightness-contrast:beta=-30.5": "brightness-contrast:alpha=1,beta=-30.5,negative=clip",
		"crop:x=−100px,y=1000000 px":     "crop:x=-100,y=1000000,width=0,height=0",
		"rotate:angle=–7.5°":             "rotate:angle=-7.5,expand=false,value=0",
		"affine:matrix=1 0 20;0 1 −5":    "affine:matrix=1 0 20;0 1 -5,width=0,height=0,value=0",
		"thumbnail:fit=1200 × 800px":     "thumbnail:fit=1200x800,fill=,filter=lanczos3,light=codes",
	} {
		chain, err := Parse([]string{in})
		if err != nil {
			t.Errorf("%s: %v", in, err)
			continue
		}
		got := chain[0].String()
		if got != want {
			t.Errorf("%s: %s, want %s", in, got, want)
		}
		again, err := Parse([]string{got})
		if err != nil || again[0].String() != got {
			t.Errorf("%s is not in normalised form: %v, %v", got, again, err)
		}
	}
}

// TestParseErrors checks that errors have one line and name the operation, the parameter, the value
// or the limit.
func TestParseErrors(t *testing.T) {
	testsample.AnyProcessor(t)
	for in, facts := range map[string][]string{
		"":                       {"halorun ops"},
		"sketsch":                {"sketsch", "sketch", "halorun ops"},
		"blur:":                  {"blur"},
		"“blur:size=3":           {"“blur", "quotes"},
		"–keep-alpha":            {"–keep-alpha", "dashes"},
		"blur:size":              {"blur", "size"},
		"blur:sice=3":            {"blur", "sice", "size", "sigma"},
		"gray:x=1":               {"gray", "x"},
		"blur:size=3,size=5":     {"blur", "size"},
		"blur:size=4":            {"blur", "size", "4", "3", "5"},
		"blur:size=0":            {"size", "0", "1023"},
		"blur:size=-1":           {"size", "-1", "1023"},
		"blur:size=1e30":         {"size", "1e30", "1023"},
		"blur:size=3.5":          {"size", "3.5"},
		"blur:size=three":        {"size", "three"},
		"blur:size=3\n5":         {"size"},
		"bc:beta=1e999":          {"beta", "1e999"},
		"gray:\n=1":              {"gray"},
		"bc:alpha=NaN":           {"alpha", "NaN"},
		"bc:alpha=Inf":           {"alpha", "Inf"},
		"edges:l2=maybe":         {"l2", "maybe"},
		"resize":                 {"resize", "width=", "height=", "fit="},
		"resize:fit=5,width=3":   {"fit", "width"},
		"thumbnail":              {"thumbnail", "fit=", "fill="},
		"thumbnail:fit=5,fill=5": {"fit", "fill"},
		"resize:5,canvas=9":      {"canvas"},
		"thumbnail:5,value=red":  {"value", "canvas"},
		"resize:5,gravity=top":   {"gravity", "canvas"},
		"resize:width=5,filter=nearest,light=linear": {"light=linear", "nearest"},
		"affine":                  {"affine", "matrix="},
		"overlay":                 {"overlay", "picture=@"},
		strings.Repeat("x", 1000): {"xxx", "halorun ops"},
	} {
		_, err := Parse([]string{"gray", in})
		if !testfacts.States(err, facts...) || len(err.Error()) > 1000 {
			t.Errorf("%.40q: %v, want %q", in, err, facts)
		}
	}
	if _, err := Parse(nil); err == nil {
		t.Error("no error for an empty chain")
	}
}

// TestSuggestions checks which operations an error suggests for an unknown name.
func TestSuggestions(t *testing.T) {
	for typed, want := range map[string]string{
		"blurr": "blur", "egdes": "edges", "sketsch": "sketch", "cany": "edges", "bright": "brightness-contrast", "sharp": "sharpen", "edge": "edges",
		"grey": "gray", "greyscale": "gray", "monochrome": "gray threshold", "black_and_white": "gray threshold", "bw": "gray threshold",
		"negate": "invert", "gaussian": "blur", "outline": "edges",
		"x": "", "": "",
	} {
		names, _ := suggestions(typed, true)
		got := strings.Join(names, " ")
		if got != want {
			t.Errorf("%q: %q, want %q", typed, got, want)
		}
	}
}

// Calls as other programs take them are refused, with a valid call that has the same values.
func TestHabits(t *testing.T) {
	for typed, want := range map[string]string{
		"resize 800": "resize:width=800,filter=", "resize=50%": "resize:width=50%,filter=", "resize 800x600": "resize:fit=800x600,filter=",
		"resize 80x60!": "resize:width=80,height=60,filter=", "resize height=7": "resize:height=7",
		"rotate 45": "rotate:angle=45", "blur:0x3": "blur:size=0,sigma=3", "turn(180)": "rotate:angle=180",
		"crop 30x40": "crop:width=30,height=40", "resize 80x60>": "thumbnail:fit=80x60", "resize=x60": "resize:height=60,",
		"resize:1" + strings.Repeat(",fit", 20): "key=value",
		"crop 30x40+1+2":                        "crop:width=30,height=40,x=1,y=2",
	} {
		_, err := Parse(strings.Fields(typed))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", typed, err, want)
		}
	}
	for _, d := range AllDefinitions() {
		calls, sure := Suggest(d.Name, "3")
		if !sure || len(calls) != 1 || !strings.HasPrefix(calls[0], d.Name) {
			t.Errorf("%s: %q, %t", d.Name, calls, sure)
		}
	}
}

func FuzzParse(f *testing.F) {
	testsample.AnyProcessor(f)
	for _, s := range []string{"blur:size=5,sigma=1", "edges:low=1", ":", "=,", "gray:\x00", "bc:alpha=0x1p4"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		chain, err := Parse([]string{s})
		if err != nil {
			if strings.ContainsAny(err.Error(), "\r\n") {
				t.Errorf("%q: the error is more than one line: %v", s, err)
			}
			return
		}
		if _, err := ParseWithoutFiles([]string{chain[0].String()}); (err != nil) != chain[0].Def.RunsCode {
			t.Errorf("%q is normalised to %q: %v", s, chain[0], err)
		}
	})
}

// TestDefinitions checks the order of listings, and parameters in JSON.
func TestDefinitions(t *testing.T) {
	testsample.AnyProcessor(t)
	var names []string
	for _, d := range Definitions() {
		names = append(names, d.Name)
	}
	const want = "gray edges sharpen blur sketch invert brightness-contrast red green blue hsv heatmap"
	if got := strings.Join(names, " "); !strings.HasPrefix(got, want) {
		t.Errorf("%s; want %s first", got, want)
	}
	for _, c := range []struct {
		param Param
		want  string
	}{
		{Param{Name: "l2", Kind: KindBool, Default: 1, Label: "L", Doc: "d"}, `{"name":"l2","kind":"bool","default":true,"label":"L","doc":"d"}`},
		{Param{Name: "n", Kind: KindInt, Default: 1, Max: 3, Odd: true, Usual: Range{0, 2}, Step: 1},
			`{"name":"n","kind":"int","default":1,"min":0,"max":3,"odd":true,"label":"","usual":{"min":0,"max":2},"step":1,"doc":""}`},
	} {
		if got, err := json.Marshal(c.param); err != nil || string(got) != c.want {
			t.Errorf("%s, %v; want %s", got, err, c.want)
		}
	}
}

// TestSplitChain checks that spaces within a kernel do not separate operations.
func TestDefinitionsForPeople(t *testing.T) {
	testsample.AnyProcessor(t)
	menu := []string{
		"Grey filter", "Edge detection", "Colour sharpening", "Blur", "Sketch", "Invert colours", "Brightness and contrast",
		"Red filter", "Green filter", "Blue filter", "Convert colour", "Heat map",
	}
	labels := make(map[string]bool)
	for i, d := range Definitions() {
		if d.Label == "" || d.Group == "" || labels[d.Label] {
			t.Errorf("%s needs a group and a label of its own: %q, %q", d.Name, d.Group, d.Label)
		}
		labels[d.Label] = true
		if i < len(menu) && d.Label != menu[i] {
			t.Errorf("operation %d is %q, not %q", i, d.Label, menu[i])
		}
		for _, p := range d.Params {
			if p.Label == "" {
				t.Errorf("%s:%s needs a label", d.Name, p.Name)
			}
			if p.Kind != KindInt && p.Kind != KindFloat {
				continue
			}
			if u := p.Usual; p.Min > u.Min || u.Min >= u.Max || u.Max > p.Max {
				t.Errorf("%s:%s: usual are %v, allowed %v to %v", d.Name, p.Name, u, p.Min, p.Max)
			}
			for v := p.Usual.Min; v <= p.Usual.Max; v += p.Step {
				if _, err := p.parse(p.format(value{number: v}), false); err != nil || p.Step <= 0 {
					t.Fatalf("%s: step %v from %v: %v", d.Name, p.Step, p.Usual.Min, err)
				}
			}
		}
	}
}

func TestSplitChain(t *testing.T) {
	for text, want := range map[string][]string{
		"":                                     nil,
		" blur:size=5  edges ":                 {"blur:size=5", "edges"},
		"conv:kernel=1 2 1;2 4 2;1 2 1 INVERT": {"conv:kernel=1 2 1;2 4 2;1 2 1", "INVERT"},
		"conv:kernel=@a b.csv,delta=1 gr":      {"conv:kernel=@a b.csv,delta=1", "gr"},
		"calc:expr=b1 + red blur":              {"calc:expr=b1 + red", "blur"},
		"calc:expr= red and NOT blue red":      {"calc:expr= red and NOT blue", "red"},
		"calc:expr=max( red , green ); blue":   {"calc:expr=max( red , green ); blue"},
		`calc:expr=color red calc red`:         {"calc:expr=color", "red", "calc", "red"},
		`calc:expr=band("a +") red`:            {`calc:expr=band("a +")`, "red"},
		"conv:kernel=1 2 1; red":               {"conv:kernel=1 2 1;", "red"},
		"blur nonsense":                        {"blur", "nonsense"},
		"conv nonsense":                        {"conv", "nonsense"},
	} {
		if got := SplitChain(text); !slices.Equal(got, want) {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

// TestChainsAreBounded checks the limits of the text that is sent to every rank.
func TestChainsAreBounded(t *testing.T) {
	testsample.AnyProcessor(t)
	if _, err := Parse(slices.Repeat([]string{"invert"}, maxOps+1)); err == nil {
		t.Error("there is no limit to the number of operations")
	}
	if _, err := Parse(slices.Repeat([]string{"invert"}, maxOps)); err != nil {
		t.Error(err)
	}
	large := "conv:kernel=" + strings.Repeat(strings.Repeat("0.123456789012345,", 254)+"1;", 254) + strings.Repeat("0,", 254) + "1"
	if _, err := Parse([]string{large, large}); err != nil {
		t.Error(err)
	}
	if _, err := Parse([]string{large, large, large, large}); err == nil || strings.Count(err.Error(), "0.1234") > 0 {
		t.Errorf("no limit to the size of kernels, or an error with the whole kernel: %v", err)
	}
}
