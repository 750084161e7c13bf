package polygons

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/table"
)

// Valued returns a Set whose features are drawn with the value of a property, and with 0 if they lack it.
// choice is NAME, or NAME=A,B to draw the text A as 1, B as 2 and all others as 0.
func (s *Set) Valued(choice string) (*Set, error) {
	name, list, isListed := strings.Cut(choice, "=")
	kind, texts, err := s.Texts(name)
	if err != nil {
		return nil, err
	}

	own, classes := *s, strings.Split(list, ",")
	own.values = make([]float64, len(texts))
	isNumber := !isListed && (kind == table.Int64 || kind == table.Float64)
	all := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(texts))), func(text string) bool { return text == "" })
	if !isNumber && !isListed {
		classes = all
		own.Notices.Addf("its classes count from 1; for the same numbers in all files, name them as in FILE:%s=%.300s", name, strings.Join(all, ","))
	}
	numbers := make(map[string]int)
	for i, class := range classes {
		if isListed && (class == "" || numbers[class] > 0) {
			return nil, fmt.Errorf("the list of classes %.80q has an empty or a repeated name; write it as in %s=Tumor,Stroma", list, name)
		}
		numbers[class] = i + 1
	}
	for i, text := range texts {
		v := float64(numbers[text])
		if isNumber {
			v, _ = strconv.ParseFloat(text, 64) // 0 for null
		}
		own.values[i], own.floats = v, own.floats || v < 0 || v > math.MaxUint32 || v != math.Trunc(v)
	}
	if own.floats && kind == table.Int64 && slices.ContainsFunc(own.values, func(v float64) bool { return float64(float32(v)) != v }) {
		return nil, fmt.Errorf("the numbers of %.80q fit neither uint32 nor float32; draw the numbers of the features instead", name)
	}
	if others := slices.DeleteFunc(all, func(text string) bool { return numbers[text] > 0 }); isListed && len(others) > 0 {
		own.Notices.Addf("classes that are not listed are drawn as 0: %.300s", strings.Join(others, ", "))
	}
	return &own, nil
}

// sampleOf returns the bits that are drawn for the number of a feature.
func (s *Set) sampleOf(label uint32) uint32 {
	switch {
	case s.values == nil:
		return label
	case s.floats:
		return math.Float32bits(float32(s.values[label-1]))
	}
	return uint32(s.values[label-1])
}
