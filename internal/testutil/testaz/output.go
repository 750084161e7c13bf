package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/jmespath/go-jmespath"
)

type object = map[string]any

// writeAnswer applies --query and --output.
func writeAnswer(w io.Writer, answer any, f flags) error {
	answer, err := jmespath.Search(cmp.Or(f.value("query"), "@"), answer)
	switch {
	case err != nil:
		return fmt.Errorf("%w: --query: %v", errUsage, err)
	case answer == nil || f.value("output") == "none":
		return nil
	case f.value("output") != "tsv":
		return json.NewEncoder(w).Encode(answer)
	}
	for _, row := range asList(answer) {
		var cells []string
		for _, cell := range asList(row) {
			text, ok := cell.(string)
			if !ok {
				return fmt.Errorf("%w: --output tsv: select strings with --query, not %v", errUsage, cell)
			}
			cells = append(cells, text)
		}
		if _, err := fmt.Fprintln(w, strings.Join(cells, "\t")); err != nil {
			return err
		}
	}
	return nil
}

func asList(v any) []any {
	switch v := v.(type) {
	case []any:
		return v
	case float64:
		return []any{fmt.Sprint(v)}
	}
	return []any{v}
}
