package server

import (
	"slices"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/recipe"
)

// noticeForClient words a notice for the API. It leaves out the remedy if no request can follow it.
func noticeForClient(n notice.Notice) string {
	name, _, _ := strings.Cut(n.Remedy.Option, "=")
	if name != "" && !isParameter(name) {
		n.Remedy = notice.Remedy{}
	}
	return n.Words().Offering(func(c notice.Choice) bool { return !c.Command }).In(asParameter)
}

// isParameter reports whether a request may set an option.
func isParameter(name string) bool {
	s := recipe.SettingNamed(name)
	return s != nil && s.Is&option.API != 0
}

// forClient returns an error in the words of the API, without the remedies that no request can follow.
func forClient(t notice.Text) string {
	isUnknown := func(option string) bool { return !isParameter(option) }
	return t.Offering(func(c notice.Choice) bool { return !c.Command && !slices.ContainsFunc(c.Options, isUnknown) }).In(asParameter)
}

// asParameter is the notice.Wording of the API.
func asParameter(name string, hasValue bool) string {
	owner := "parameter "
	if name == "memory" || name == "max-pixels" || name == "scratch" { // the operator chooses them
		owner = "the server's "
	}
	if hasValue {
		name += "="
	}
	return owner + name
}

// folders matches the folders of an absolute path.
var folders = lazy.Regexp(`(^|[ ("'])/([^\s/:;]+/)+`)

// withoutPaths returns a text of the ranks about the image without the paths of the server.
func (p *Image) withoutPaths(t notice.Text) notice.Text {
	names := strings.NewReplacer(string(notice.Quote(p.Input)), "the image", string(notice.Quote(p.Output)), "the result")
	return notice.Text(folders().ReplaceAllString(names.Replace(string(t)), "$1"))
}
