package releases

import (
	"cmp"
	"fmt"
	"go/token"
	"go/types"
	"os/exec"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// This file reads facts from the types in a checkout.

// load returns the declarations of packages, by their folders.
func (w workspace) load(folders ...string) map[string]*types.Scope {
	var patterns []string
	for _, folder := range folders {
		patterns = append(patterns, "./"+folder)
	}
	const unexportedToo = packages.NeedName | packages.NeedImports | packages.NeedTypes | packages.NeedSyntax
	loaded, err := packages.Load(&packages.Config{Mode: unexportedToo, Dir: w.source}, patterns...)
	w.Check(err)

	scopes := make(map[string]*types.Scope)
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			w.Fatal(p.Errors)
		}
		scopes[strings.TrimPrefix(p.PkgPath, "halorun/")] = p.Types.Scope()
	}
	return scopes
}

func findGoAPI(w workspace, found facts) {
	for folder, scope := range w.load("comm", "kernels", "kernels/dtype", "hostfiles", "launcher/spmd") {
		for _, name := range scope.Names() {
			if !token.IsExported(name) {
				continue
			}
			key := "go " + folder + "." + name
			switch object := scope.Lookup(name).(type) {
			case *types.TypeName:
				addType(found, key, object.Type())
			case *types.Const:
				found[key] = spell(object.Type()) + " = " + object.Val().String()
			default:
				found[key] = spell(object.Type())
			}
		}
	}
}

// addType adds a type with its exported fields and methods.
func addType(found facts, key string, t types.Type) {
	switch under := t.Underlying().(type) {
	case *types.Struct:
		found[key] = "struct"
		for field := range under.Fields() {
			if field.Exported() {
				found[key+"."+field.Name()] = spell(field.Type())
			}
		}
	case *types.Interface: // a further method breaks the user's implementations
		found[key] = fmt.Sprintf("interface of %d methods", under.NumMethods())
	default:
		found[key] = spell(under)
	}

	for _, receiver := range []types.Type{types.NewPointer(t), t} {
		for method := range types.NewMethodSet(receiver).Methods() {
			if method.Obj().Exported() {
				found[key+"."+method.Obj().Name()] = "(" + spell(receiver) + ") " + spell(method.Type())
			}
		}
	}
}

// parameterName matches a name before a type, but no keyword that begins a type.
var parameterName = regexp.MustCompile(`(\(|, )(?:(chan )|\w+ )`)

// spell returns a type without the names of parameters, which callers do not depend on.
func spell(t types.Type) string {
	return parameterName.ReplaceAllString(types.TypeString(t, (*types.Package).Name), "$1$2")
}

// Literals without names of fields break if a struct gains one, which the facts allow.
func TestImporter(t *testing.T) {
	t.Parallel()
	if out, err := exec.Command("go", "run", "testdata/importer.go").CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

// jsonTypes names the type behind each kind of JSON that commands print. Unlike the output of some
// jobs, types also show the rare fields. If a type moves, change it here.
var jsonTypes = map[string]string{
	"--report":            "job.Report",
	"--pictures-log":      "job.ImageLine",
	"--dry-run":           "cmd/halorun.dryRun",
	"--dry-run folder":    "cmd/halorun.folderDryRun",
	"--progress begin":    "launcher/observe/progress.beginLine",
	"--progress progress": "launcher/observe/progress.progressLine",
	"--progress event":    "launcher/observe/progress.eventLine",
	"--progress log":      "launcher/observe/progress.logLine",
	"--progress line":     "launcher/observe/progress.rankLine",
	"--progress end":      "launcher/observe/progress.endLine",
	"--metrics /healthz":  "job/monitor.health",
	"top":                 "job/monitor.Snapshot",
	"info":                "cmd/halorun.describedFile",
	"find":                "cmd/halorun.foundImage",
	"label":               "cmd/halorun.guessedKind",
	"logs":                "cmd/halorun.loggedEntry",
	"jobs":                "job/history.Attempt",
	"jobs unfinished":     "launcher/jobs.Job",
	"jobs show":           "cmd/halorun.shownJob",
	"jobs prune":          "job/history.Pruned",
	"ops":                 "kernels.Definition",
	"hosts show":          "cmd/halorun.placedHost",
	"hosts check":         "cmd/halorun.check",
	"bench comm":          "cmd/halorun.commRow",
	"bench diff":          "bench.Diff",
	"bench figures":       "bench.Figures",
	"bench kernels":       "bench.Kernel",
	"bench peers":         "bench.PeersReport",
	"bench scaling":       "bench/scaling.Study",
	"serve job":           "cmd/internal/server.jobView",
	"serve system":        "cmd/internal/server.systemView",
	"serve event":         "cmd/internal/server.event",
	"serve match":         "cmd/internal/server.matchView",
	"serve upload":        "cmd/internal/server.uploadView",
	"serve problem":       "cmd/internal/server.problem",
}

func findJSONFields(w workspace, found facts) {
	var folders []string
	for _, name := range jsonTypes {
		folder, _, _ := strings.Cut(name, ".")
		folders = append(folders, folder)
	}
	scopes := w.load(folders...)

	for output, name := range jsonTypes {
		folder, typeName, _ := strings.Cut(name, ".")
		object := scopes[folder].Lookup(typeName)
		if object == nil {
			w.Fatalf("%s is gone; name the type of %s in jsonTypes", name, output)
		}
		addFields(found, "json "+output+" ", object.Type(), nil)
	}
}

// addFields adds the paths of all fields in the JSON of a type that lies within the outer types.
func addFields(found facts, path string, t types.Type, outer []types.Type) {
	if text, _, _ := types.LookupFieldOrMethod(t, true, nil, "MarshalText"); text != nil || slices.Contains(outer, t) {
		return
	}
	switch under := t.Underlying().(type) {
	case interface{ Elem() types.Type }:
		addFields(found, path, under.Elem(), outer)
	case *types.Struct:
		for i := range under.NumFields() {
			field := under.Field(i)
			name, _, _ := strings.Cut(reflect.StructTag(under.Tag(i)).Get("json"), ",")
			if field.Embedded() && name == "" {
				addFields(found, path, field.Type(), append(outer, t))
			} else if field.Exported() && name != "-" {
				inner := path + "." + cmp.Or(name, field.Name())
				found[inner] = ""
				addFields(found, inner, field.Type(), append(outer, t))
			}
		}
	}
}
