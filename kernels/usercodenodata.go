package kernels

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"halorun/kernels/dtype"
)

// This file decides how the result of python or exec marks what is missing.

// Values of UserCode.Missing and UserCode.Nodata.
const (
	missingKeep     = "keep"
	missingFunction = "function"
	// NodataAuto says that the result has missing samples, whose value Halorun chooses.
	NodataAuto = "auto"
)

// Holes is what a job says about the missing pixels that python and exec get.
type Holes struct {
	AlphaIsMask bool // the input's alpha stands for its file's mask
	AddsAlpha   bool // OUTPUT takes alpha as a mask or as transparency, rather than as one more band
}

// holesKey is the key of Args for Holes. No parameter has that name.
const holesKey = " holes"

// MayFill reports whether the user has allowed the code to fill missing pixels.
func (u UserCode) MayFill() bool { return u.Missing == missingFunction }

// NamesNodata reports whether the user has chosen the value of the result's missing samples.
func (u UserCode) NamesNodata() bool { return u.Nodata != "" && u.Nodata != NodataAuto }

// WithoutNodata returns normalised operations in which python and exec have no nodata, names or
// alpha, which suit only some results.
func WithoutNodata(ops []string) []string { return withoutCodeParam(ops, "nodata", "names", "alpha") }

func normaliseResultNodata(text string) (string, error) {
	if text = strings.ToLower(text); text == "" || text == NodataAuto {
		return text, nil
	}
	v, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return "", errors.New("must be a number, nan or auto")
	}
	if math.Abs(v) < 1<<53 && v == math.Trunc(v) {
		return strconv.FormatInt(int64(v), 10), nil
	}
	return string(dtype.NodataOf(v)), nil
}

// checkNodata returns an error if the type of the result cannot hold the value that the user has chosen.
func (u UserCode) checkNodata() error {
	v, named := u.Nodata.Value()
	held, ok := u.Nodata.In(u.Type)
	if named && (!ok || math.IsInf(held, 0) && held != v) {
		return fmt.Errorf("no sample of the result's type %v can be nodata=%s; choose another value, such as %s", u.Type, u.Nodata, u.Type.Spare())
	}
	return nil
}

// choosePixel sets OutPixel, and the fields about missing pixels.
func (g *Grid) choosePixel(h Holes) {
	code, in := g.Code, g.InPixel
	g.HidesMask = in.Alpha && h.AlphaIsMask
	if code.Returns == ReturnsLabels { // the background shows what is missing
		g.OutPixel, g.Keeps = Pixel{Type: code.Type}, !code.MayFill()
		return
	}
	if code.Returns != ReturnsRows {
		g.chooseImagePixel(h)
	}
}

// offered reports whether any partner that the code gets has nodata, and whether any has alpha.
func (g *Grid) offered() (hasNodata, hasAlpha bool) {
	for _, p := range g.Offered {
		_, marked := p.Nodata.In(p.Type)
		hasNodata, hasAlpha = hasNodata || marked, hasAlpha || p.Alpha
	}
	return hasNodata, hasAlpha
}

// keepsMissing reports whether the result is made missing where the input is.
func (g *Grid) keepsMissing() bool {
	if g.Stretches { // the code may have cropped the image
		return g.Code.Missing == missingKeep
	}

	return !g.Code.MayFill() || g.HidesMask
}

// chooseImagePixel chooses alpha and nodata for code that returns samples.
//
// The result has alpha if the code returns it, or if the input's alpha is added after the call. Its
// nodata value is the one that the user has named. Otherwise it is the input's, if the type and the
// bands are unchanged and a bool result does not need that value. Otherwise it is a spare value of
// the type, if missing or transparent pixels must be marked. With alpha=true, they become
// transparent instead.
func (g *Grid) chooseImagePixel(h Holes) {
	code, in := g.Code, g.InPixel
	given := g.InBytes() / in.Type.Bytes()
	if g.HidesMask {
		given--
	}
	sameBands := code.Bands == given
	alike := sameBands && code.Type == in.Type
	value, hasNodata := in.Nodata.In(in.Type)
	inherits := alike && in.Nodata != "" && !(code.Bool && (value == 0 || value == 1))
	g.Keeps = g.keepsMissing()

	returnsAlpha := code.Alpha || (in.Alpha && sameBands && !g.HidesMask)
	offersNodata, transparent := g.offered()
	showsMissing := (code.Type.IsFloat() || g.Keeps) && !code.Alpha // if the code gets any
	needsValue := code.Nodata != "" || inherits || (hasNodata || offersNodata) && showsMissing
	// Alpha leaves all values to valid samples, such as 255. A mask says no more than a value that is needed anyway.
	allowsAlpha := isPlain(in.Type) && isPlain(code.Type) && (h.AddsAlpha || alike)
	takesAlpha := allowsAlpha && !(g.HidesMask && needsValue)
	passesAlpha := in.Alpha && !returnsAlpha && g.Keeps
	g.AddsAlpha = passesAlpha && takesAlpha
	g.OutPixel = Pixel{Type: code.Type, Alpha: returnsAlpha || g.AddsAlpha}
	switch {
	case code.NamesNodata():
		g.OutPixel.Nodata = code.Nodata.For(code.Type)
	case inherits:
		g.OutPixel.Nodata = in.Nodata
	case needsValue, passesAlpha && !takesAlpha, transparent && showsMissing && !g.OutPixel.Alpha:
		g.OutPixel.Nodata, g.Spares = code.Type.Spare(), true
	}
}

// isPlain reports whether files and operations usually have alpha of a type.
func isPlain(t dtype.Type) bool { return t == dtype.Uint8 || t == dtype.Uint16 }
