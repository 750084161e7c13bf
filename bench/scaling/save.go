package scaling

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"halorun/internal/files"
	"halorun/internal/storage"
)

// WriteJSON writes scaling.json.
func (s *Study) WriteJSON(to io.Writer) error {
	e := json.NewEncoder(to)
	e.SetIndent("", "  ")
	return e.Encode(s)
}

// Save writes all result files into a folder and returns their names. Each file appears only when
// it is complete.
func (s *Study) Save(dir string) (names []string, err error) {
	put := func(name string, b []byte) error {
		if err := putFile(storage.Join(dir, name), b); err != nil {
			return fmt.Errorf("write %s: %w", storage.Join(dir, name), err)
		}
		names = append(names, name)
		return nil
	}
	var text bytes.Buffer
	if err := s.WriteJSON(&text); err != nil {
		return nil, err
	}
	if err := put("scaling.json", text.Bytes()); err != nil {
		return nil, err
	}
	var lines bytes.Buffer
	if err := WriteCSV(&lines, s.Records()); err != nil {
		return nil, err
	}
	if err := put("scaling.csv", lines.Bytes()); err != nil {
		return nil, err
	}
	for _, name := range []string{"forecast.svg", "forecast.png"} {
		_ = os.Remove(storage.Join(dir, name)) // of an earlier study, if there is one
	}
	var svgs [][]byte
	for _, f := range s.plots() {
		svg, err := f.SVG()
		if err != nil {
			return nil, err
		}
		svgs = append(svgs, svg)
		png, err := f.PNG()
		if err != nil {
			return nil, err
		}
		if err := put(f.name+".svg", svg); err != nil {
			return nil, err
		}
		if err := put(f.name+".png", png); err != nil {
			return nil, err
		}
	}
	return names, put("report.html", s.page(svgs))
}

// putFile writes a file completely or not at all.
func putFile(name string, b []byte) error {
	p, err := files.NewPending(name)
	if err != nil {
		return err
	}
	return p.Put(b)
}

// Names returns the names of the files that Save may write.
func Names() []string {
	names := []string{"scaling.json", "scaling.csv", "report.html"}
	for _, f := range plotNames() {
		names = append(names, f+".svg", f+".png")
	}
	return names
}

func plotNames() []string { return []string{"speedup", "efficiency", "phases", "time", "forecast"} }
