package main

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/internal/readable"
	"halorun/kernels"
)

func opsCommand() *cli.Command {
	return &cli.Command{
		Name:         "ops",
		Usage:        "list all operations, or explain some",
		ArgsUsage:    "[NAME...]",
		Description:  "Without a NAME, lists all operations with their parameters and defaults. With a NAME, also shows how the operation treats the border of an image, and an example.",
		Flags:        []cli.Flag{&cli.BoolFlag{Name: "json", Usage: "print JSON"}},
		OnUsageError: onUsageError,
		Action: func(c *cli.Context) error {
			wanted := kernels.AllDefinitions()
			if c.Args().Present() {
				wanted = nil
				for _, name := range c.Args().Slice() {
					d, err := operation(name)
					if err != nil {
						return err
					}
					wanted = append(wanted, d)
				}
			}
			switch {
			case c.Bool("json"):
				e := json.NewEncoder(c.App.Writer)
				e.SetIndent("", "  ")
				return e.Encode(wanted)
			case c.Args().Present():
				return printOps(c.App.Writer, wanted)
			}
			return listOps(c.App.Writer, wanted)
		},
	}
}

// operation returns the operation with the given name or alias.
func operation(name string) (d kernels.Definition, err error) {
	for _, d := range kernels.AllDefinitions() {
		if d.Name == name || slices.Contains(d.Aliases, name) {
			return d, nil
		}
	}
	if _, err = kernels.Parse([]string{name}); err == nil {
		err = fmt.Errorf("%q has parameters; use only the name of an operation", name)
	}
	return d, usageError{err}
}

// listOps prints a table of operations.
func listOps(w io.Writer, all []kernels.Definition) error {
	t := readable.Table{Header: []string{"OPERATION", "MEANING"}}
	for _, d := range all {
		t.Add(strings.Join(append([]string{d.Name}, d.Aliases...), ", "), d.Doc)
		for _, p := range d.Params {
			t.Add("  "+p.Name+"="+p.DefaultText(), p.Describe())
		}
	}
	if err := t.Write(w); err != nil {
		return err
	}
	_, err := fmt.Fprintln(w, "\n'halorun ops NAME' explains one operation, with an example")
	return err
}

// printOps explains operations one by one.
func printOps(w io.Writer, all []kernels.Definition) error {
	for i, d := range all {
		if i > 0 {
			fmt.Fprintln(w)
		}
		fmt.Fprintln(w, strings.Join(readable.Wrap(d.Name+": "+d.Doc, readable.Columns), "\n"))
		if len(d.Aliases) > 0 {
			fmt.Fprintln(w, "also called", strings.Join(d.Aliases, ", "))
		}
		if d.NeedsColours() {
			fmt.Fprintln(w, "takes grey or RGB: one band or three")
		}
		if len(d.Params) > 0 {
			fmt.Fprintln(w)
			t := readable.Table{Header: []string{"PARAMETER", "DEFAULT", "MEANING"}}
			for _, p := range d.Params {
				t.Add(p.Name, p.DefaultText(), p.Describe())
			}
			if err := t.Write(w); err != nil {
				return err
			}
		}
		files := "in.png out.png"
		if d.KeepsDepth { // PNG cannot hold every type
			files = "in.tif out.tif"
		}
		if _, err := fmt.Fprintf(w, "\nborder: %s\nexample:\n  halorun run %s %s\n", d.Border, files, readable.Shell(d.Usage())); err != nil {
			return err
		}
	}
	return nil
}
