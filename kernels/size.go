package kernels

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"halorun/internal/sizing"
)

// maxSide is the most pixels of a side that an operation enlarges an image to. It is so large that
// only typing mistakes exceed it, and so small that a row fits into memory.
const maxSide = 10_000_000

// maxPixels is the most pixels of a result. No disk holds so many, but the tables for both sides of
// a result take time and memory before its size is compared with a user's limit.
const maxPixels = 1 << 40

// checkSize returns an error if an operation would make an image that is empty or too large. Check
// before anything is computed for each row or column.
func checkSize(out Shape) error {
	if out.Width < 1 || out.Height < 1 || max(out.Width, out.Height) > maxSide {
		return fmt.Errorf("the result would have %d×%d pixels; both sides must be from 1 to %d", out.Width, out.Height, maxSide)
	}
	if out.Width*out.Height > maxPixels {
		return fmt.Errorf("the result would have %d×%d pixels, more than a million megapixels", out.Width, out.Height)
	}
	return nil
}

// normaliseLength accepts a side of an image: pixels, a percentage of the input's side, or nothing.
func normaliseLength(text string) (string, error) {
	if text = strings.TrimSpace(text); text == "" {
		return "", nil
	}
	if number, ok := strings.CutSuffix(text, "%"); ok {
		v, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		if err != nil || !(v > 0) || v > 1e6 {
			return "", errors.New("use a percentage above 0, such as 50%")
		}
		return formatNumber(v) + "%", nil
	}
	n, err := strconv.Atoi(strings.TrimSpace(strings.TrimSuffix(text, "px")))
	if err != nil || n < 1 || n > maxSide {
		return "", fmt.Errorf("use pixels from 1 to %d, such as 800, or a percentage, such as 50%%", maxSide)
	}
	return strconv.Itoa(n), nil
}

var plainBox = strings.NewReplacer("×", "x", "X", "x", " ", "", "px", "")

// normaliseBox accepts WIDTHxHEIGHT, one number for both, or nothing.
func normaliseBox(text string) (string, error) {
	text = plainBox.Replace(text)
	if text == "" {
		return "", nil
	}
	w, h, both := strings.Cut(text, "x")
	if !both {
		h = w
	}
	width, errW := strconv.Atoi(w)
	height, errH := strconv.Atoi(h)
	if errors.Join(errW, errH) != nil || min(width, height) < 1 || max(width, height) > maxSide {
		return "", fmt.Errorf("use WIDTHxHEIGHT in pixels, such as 1200x800; both from 1 to %d", maxSide)
	}
	return fmt.Sprintf("%dx%d", width, height), nil
}

// parseBox returns the sides of a normalised box.
func parseBox(text string) (width, height int) {
	w, h, _ := strings.Cut(text, "x")
	width, _ = strconv.Atoi(w)
	height, _ = strconv.Atoi(h)
	return width, height
}

// boxOf returns the Target of the parameter fit, fill or canvas.
func boxOf(a Args, fit sizing.Fit) sizing.Target {
	if width, height, ok := strings.Cut(a.Text("fit"), "x"); ok {
		return sizing.Target{Width: width, Height: height, Fit: fit, Multiple: a.Int("multiple")}
	}
	width, height := outerBox(a)
	return sizing.Target{Width: strconv.Itoa(width), Height: strconv.Itoa(height), Fit: fit}
}

// outerBox returns the rounded size of the parameter fill or canvas.
func outerBox(a Args) (width, height int) {
	return sizing.Target{Multiple: a.Int("multiple")}.Of(parseBox(a.Text("canvas") + a.Text("fill")))
}
