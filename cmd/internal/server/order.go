package server

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/kernels"
)

// order is the parsed parameters of a request. It is stored with a job. Its operations are
// normalised, but omit defaults that depend on the sample type (kernels.Chain.Open). Without a
// Format, each result has the format of its input.
type order struct {
	recipe.Recipe
	AllPages bool `json:"all_pages,omitempty"` // page=all
	// Schema is 0 in the orders of 0.6.0 and before. former has the settings of one that had the defaults of run.
	Schema int `json:"schema"`
	former map[string]string
}

// recipe returns what ranks get.
func (o *order) recipe() recipe.Recipe {
	r := o.Recipe
	if o.AllPages {
		r.Read.Planes = raster.AllPlanes
	}
	return r
}

// parseOrder reads the parameters of a request. They are named like the flags of 'halorun convert'.
func parseOrder(v url.Values, limits Limits) (o order, err error) {
	o.Schema = 1
	o.Recipe = recipe.Recipe{Ops: []string{}, Read: raster.Options{Request: raster.Request{MaxPixels: limits.Pixels}}}
	for name, values := range v {
		if len(values) > 1 && name != "op" {
			return o, repeatedParameter(name, values)
		}
		switch s := recipe.SettingNamed(name); {
		case name == "op":
			err = o.parseOps(values, limits)
		case name == "defaults":
			if values[0] != "convert" {
				err = option.Errorf(name, " %.20q: there is only one set now: "+recipe.LikeOpenCV, values[0])
			}
		case name == "page" && values[0] == "all":
			o.AllPages = true
		case name == "with" || name == "mask" || name == "grid" || name == "reslice" || name == "send":
			err = fmt.Errorf("parameter %s: the server opens no file that a request names; use 'halorun convert --%[1]s'", name)
		case name == "reader":
			err = errors.New("parameter reader: the server runs no code that a request names; use 'halorun convert --reader'")
		case s != nil && s.Is&option.API != 0:
			err = s.Parse(&o.Recipe, values[0])
			o.Mean(name)
		default:
			err = unknownParameter(name)
		}
		if err != nil {
			return o, mistake(err)
		}
	}
	slices.Sort(o.Meant)
	o.FullLevel = o.Settings()["input-level"] == "0" // other orders keep their checksums
	if f := raster.Named(o.Format); f.Folder {
		return o, problemf(http.StatusBadRequest, "parameter format: %s consists of many files, and a result of the server is one file; use format=ome-tiff or format=cog, or 'halorun convert'", f.Title)
	} else if f.Writes.Video != nil {
		return o, problemf(http.StatusBadRequest, "parameter format: the server writes no video; use 'halorun convert'")
	}
	return o, mistake(o.Check())
}

// forName returns the order for an image of the given name. As in a folder job, a TIFF in blocks is an OME-TIFF
// if the name says so.
func (o order) forName(name string) *order {
	if o.Asked() {
		o.Format, _ = raster.FormatFor(cmp.Or(o.Format, "tiff"), name) // a chosen format is never wrong
	}
	return &o
}

func (o *order) parseOps(ops []string, limits Limits) error {
	if len(ops) > limits.Operations {
		return exceeded(http.StatusRequestEntityTooLarge, "operations", 0, "%d operations; the limit is %d", len(ops), limits.Operations)
	}
	chain, err := kernels.ParseWithoutFiles(ops)
	if err != nil {
		return err
	}
	o.Ops, o.Meant = chain.Open(), append(o.Meant, chain.Meant()...)
	return nil
}

func repeatedParameter(name string, values []string) error {
	return problemf(http.StatusBadRequest, "parameter %s is given %d times", name, len(values))
}

func unknownParameter(name string) error {
	return problemf(http.StatusBadRequest, "unknown parameter %.40q; see /v1/openapi.json", name)
}

// mistake turns an error in a parameter into a problem with status 400.
func mistake(err error) error {
	var p *problem
	if err == nil || errors.As(err, &p) {
		return err
	}
	text := notice.TextOf(err)
	if option.Blamed(err) == "op" {
		text += "; /v1/ops lists them"
	}
	return problemf(http.StatusBadRequest, "%s", forClient(text))
}

// storedQuery returns the parameters of a stored order. They are empty if another version of Halorun has
// stored it in another form.
func storedQuery(stored json.RawMessage) string {
	var o order
	if json.Unmarshal(stored, &o) != nil {
		return ""
	}
	return o.query()
}

// query returns the parameters of the order, as parseOrder reads them from an address.
func (o *order) query() string {
	var all []string
	add := func(name, value string) {
		if value != "" {
			// These characters need no escape in a value, and operations are full of them.
			all = append(all, name+"="+strings.NewReplacer("%3A", ":", "%3D", "=", "%2C", ",").Replace(url.QueryEscape(value)))
		}
	}
	for _, op := range o.Ops {
		add("op", op)
	}
	texts := o.Settings()
	texts["format"] = raster.Named(o.Format).Keyword()
	if o.AllPages {
		texts["page"] = "all"
	}
	for _, s := range recipe.Settings() {
		add(s.Name, texts[s.Name])
	}
	return strings.Join(all, "&")
}
