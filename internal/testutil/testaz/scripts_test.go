package main

import (
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

func TestMain(m *testing.M) { testscript.Main(m, map[string]func(){"az": main}) }

// TestScripts runs the scripts for Azure on its bad days. cmd/tests/cluster has the good one, with
// real hosts.
func TestScripts(t *testing.T) {
	scripts, err := filepath.Abs("../../../packaging/azure")
	if err != nil {
		t.Fatal(err)
	}
	testscript.Run(t, testscript.Params{Dir: "testdata", Setup: func(e *testscript.Env) error {
		e.Setenv("PATH", e.Getenv("PATH")+":"+scripts)
		return nil
	}})
}
