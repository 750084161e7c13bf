package halorun_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"testing"
)

// Any method of a Rank may use all its fields, so new work belongs to a Layout or to a smaller type.
func TestRankStaysSmall(t *testing.T) {
	const most, mostWithEmbedders = 90, 110
	methods, embedders := map[string]int{}, map[string][]string{}
	nameOf := func(f *ast.Field) string { return strings.TrimPrefix(types.ExprString(f.Type), "*") }
	names, _ := filepath.Glob("ranks/*.go") // the pattern is valid
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			if f, ok := node.(*ast.FuncDecl); ok && f.Recv != nil {
				methods[nameOf(f.Recv.List[0])]++
			}
			if spec, ok := node.(*ast.TypeSpec); ok {
				for _, f := range embedded(spec) {
					embedders[nameOf(f)] = append(embedders[nameOf(f)], spec.Name.Name)
				}
			}
		}
	}
	all := 0
	for left := []string{"Rank"}; len(left) > 0; left = append(left[1:], embedders[left[0]]...) {
		all += methods[left[0]]
	}
	if own := methods["Rank"]; own == 0 || own > most || all > mostWithEmbedders {
		t.Errorf("Rank has %d methods, and %d with the types that embed it; want at most %d and %d", own, all, most, mostWithEmbedders)
	}
}

func embedded(spec *ast.TypeSpec) (all []*ast.Field) {
	if s, ok := spec.Type.(*ast.StructType); ok {
		for _, f := range s.Fields.List {
			if f.Names == nil {
				all = append(all, f)
			}
		}
	}
	return all
}
