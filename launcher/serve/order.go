package serve

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"halorun/internal/option"
	"halorun/kernels"
	"halorun/ranks/raster"
)

// order says what to do with a picture. It is stored with a job.
type order struct {
	Ops         []string       `json:"ops"` // normalised
	Read        raster.Options `json:"read"`
	Format      string         `json:"format,omitempty"` // "" means that of the input
	Quality     int            `json:"quality"`
	Compression string         `json:"compression,omitempty"` // as --compression
}

const defaultQuality = raster.DefaultQuality

// parseOrder reads the parameters of a request. They are named like the flags of 'halorun run'.
func parseOrder(v url.Values, limits Limits) (o order, err error) {
	o = order{Ops: []string{}, Quality: defaultQuality, Read: raster.Options{MaxPixels: limits.Pixels}}
	for name, values := range v {
		if len(values) > 1 && name != "op" {
			return o, repeatedParameter(name, values)
		}
		value := values[0]
		switch name {
		case "op":
			err = o.parseOps(values, limits)
		case "format":
			if o.Format, err = raster.FormatOf("x." + value); err != nil || strings.ContainsAny(value, "./") {
				err = option.Errorf("format", " %.20q: use png, jpg, tif or the ending of another file name that Halorun writes", value)
			}
		case "quality":
			o.Quality, err = raster.ParseQuality(value)
		case "compression":
			o.Compression = value
		case "geometry":
			o.Read.Geometry, err = raster.ParseGeometry(value)
		case "page":
			if o.Read.Page, err = strconv.Atoi(value); err != nil || o.Read.Page < 1 {
				err = option.Errorf("page", " %.20q: use the number of a page, counted from 1", value)
			}
		case "bands":
			o.Read.Bands, err = raster.ParseBands(value)
		case "scale":
			o.Read.Scale, err = raster.ParseScale(value)
		case "background":
			o.Read.Background, err = raster.ParseBackground(value)
		case "strip":
			if value != raster.StripPlace {
				var all bool
				all, err = parseBool(name, value)
				value = strconv.FormatBool(all)
			}
			o.Read.SetStrip(value)
		case "profile":
			if o.Read.SRGB = value == raster.ProfileSRGB; !o.Read.SRGB && value != "keep" {
				err = option.Errorf("profile", " %.20q: use srgb or keep", value)
			}
		case "strict":
			o.Read.Strict, err = parseBool(name, value)
		case "keep-alpha":
			var keep bool
			if keep, err = parseBool(name, value); keep {
				o.Read.Alpha = raster.AlphaKeep
			}
		default:
			err = unknownParameter(name)
		}
		if err != nil {
			return o, mistake(err)
		}
	}
	if o.Format != "" {
		if _, _, err = o.compression(o.Format); err == nil {
			err = o.Read.CheckAlpha(o.Format)
		}
	}
	return o, mistake(err)
}

func (o *order) parseOps(ops []string, limits Limits) error {
	if len(ops) > limits.Operations {
		return exceeded(http.StatusRequestEntityTooLarge, "operations", 0, "%d operations; the limit is %d", len(ops), limits.Operations)
	}
	chain, err := kernels.ParseWithoutFiles(ops)
	if err != nil {
		return err
	}
	o.Ops = chain.Strings()
	return nil
}

func repeatedParameter(name string, values []string) error {
	return problemf(http.StatusBadRequest, "parameter %s is given %d times", name, len(values))
}

func unknownParameter(name string) error {
	return problemf(http.StatusBadRequest, "unknown parameter %.40q; see /v1/openapi.json", name)
}

func parseBool(name, value string) (bool, error) {
	b, err := strconv.ParseBool(value)
	if err != nil {
		err = option.Errorf(name, " %.20q: use true or false", value)
	}
	return b, err
}

// mistake turns an error in a parameter into a problem with status 400.
func mistake(err error) error {
	var p *problem
	if err == nil || errors.As(err, &p) {
		return err
	}
	return wrongParameter(http.StatusBadRequest, err)
}

// wrongParameter returns a problem that calls options parameters; see package option.
func wrongParameter(status int, err error) *problem {
	return problemf(status, "%s", strings.ReplaceAll(err.Error(), "option ", "parameter "))
}

func (o *order) compression(format string) (name string, level int, err error) {
	if o.Compression == "" {
		return "", 0, nil
	}
	return raster.ParseCompression(format, o.Compression)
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
	add("format", extension(o.Format))
	if o.Quality != defaultQuality {
		add("quality", raster.FormatQuality(o.Quality))
	}
	add("compression", o.Compression)
	if g := o.Read.Geometry; g != nil {
		add("geometry", fmt.Sprintf("%dx%dx%d:%d", g.Width, g.Height, g.Channels, g.Offset))
	}
	if o.Read.Page > 0 {
		add("page", strconv.Itoa(o.Read.Page))
	}
	add("bands", strings.Join(strings.Fields(strings.Trim(fmt.Sprint(o.Read.Bands), "[]")), ","))
	if scale := o.Read.Scale; scale != nil {
		add("scale", number(scale.Min)+","+number(scale.Max))
	}
	if o.Read.Background != nil {
		add("background", o.Read.Background.String())
	}
	add("strip", o.Read.StripText())
	if o.Read.SRGB {
		add("profile", raster.ProfileSRGB)
	}
	if o.Read.Strict {
		add("strict", "true")
	}
	if o.Read.Alpha == raster.AlphaKeep {
		add("keep-alpha", "true")
	}
	return strings.Join(all, "&")
}

// number returns the shortest text that is read as the same number.
func number(v float64) string { return strconv.FormatFloat(v, 'g', -1, 64) }
