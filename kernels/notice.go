package kernels

import (
	"maps"
	"slices"
)

// notice is what an operation says about a result that may surprise. See Definition.notice.
type notice struct {
	// text names the cure after a semicolon. It has nothing that differs between pictures of a folder,
	// which then share one line. "" means no notice.
	text   string
	onMaps bool // it holds only for a georeferenced picture
	// samples is set if the notice depends on the samples that the operation gets. Its first op must
	// then be pointwise.
	samples *limits
	next    *notice // another one that depends on samples; may be nil
}

// operand describes the picture that an operation gets.
type operand struct {
	Shape
	Pixel       // before its samples become float32
	labels bool // they are labels
}

// Notices returns what the operations of the stages say about any picture of their shape, and about
// maps. A Watcher finds the notices that depend on samples.
func Notices(stages []Stage) (always, onMaps []string) {
	for _, s := range stages {
		for _, n := range s.notices {
			list := &always
			if n.onMaps {
				list = &onMaps
			}
			if !slices.Contains(*list, n.text) {
				*list = append(*list, n.text)
			}
		}
	}
	return always, onMaps
}

// addNotice adds a notice to the last stage, unless it depends on samples.
func (l stageList) addNotice(n notice) {
	last := &l[len(l)-1]
	if n.text != "" && n.samples == nil {
		last.notices = append(last.notices, n)
	}
}

// Meant returns the calls in which the user has spelled out a default that otherwise gets a notice. The
// normalised form of a chain does not show this, so the list goes beside it, to Meaning.
func (c Chain) Meant() (calls []string) {
	for _, call := range c {
		if p := call.surprisingDefault(); p != "" && !call.Args[p].omitted {
			calls = append(calls, call.String())
		}
	}
	return calls
}

// Meaning returns the chain with the notices that it had when Meant returned the given calls.
func (c Chain) Meaning(meant []string) Chain {
	c = slices.Clone(c)
	for i, call := range c {
		if p := call.surprisingDefault(); p != "" {
			c[i].Args = maps.Clone(call.Args)
			c[i].Args[p] = value{text: call.Args.Text(p), omitted: !slices.Contains(meant, call.String())}
		}
	}
	return c
}

// surprisingDefault returns the name of the parameter with Param.surprises if it has its default, or "".
func (c Call) surprisingDefault() string {
	for _, p := range c.Def.Params {
		if p.surprises && c.Args.Text(p.Name) == p.Text {
			return p.Name
		}
	}
	return ""
}
