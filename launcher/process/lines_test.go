package process

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// referenceLines splits a whole text as lineWriter does.
func referenceLines(text string) []string {
	var lines []string
	for l := range strings.Lines(text) {
		body := strings.TrimSuffix(l, "\n")
		for len(body) > maxLine {
			lines = append(lines, body[:maxLine])
			body = body[maxLine:]
		}
		lines = append(lines, body)
	}
	return lines
}

// The lines do not depend on how the text is divided into writes.
func TestLines(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		// Lengths around the limits at which lineWriter behaves differently.
		var text strings.Builder
		for _, n := range rapid.SliceOfN(rapid.SampledFrom([]int{0, 1, 7, 100, maxLine - 1, maxLine, maxLine + 1, 3 * maxLine}), 0, 4).
			Draw(t, "lengths") {
			text.WriteString(strings.Repeat("x", n) + "\n")
		}
		text.WriteString(rapid.SampledFrom([]string{"", "an unfinished line"}).Draw(t, "end"))
		rest := text.String()
		var got []string
		w := &LineWriter{Emit: func(l []byte) { got = append(got, string(l)) }}
		for len(rest) > 0 {
			n := min(len(rest), rapid.SampledFrom([]int{1, 2, 32 << 10, maxLine, 2 * maxLine}).Draw(t, "write"))
			if m, err := w.Write([]byte(rest[:n])); m != n || err != nil {
				t.Fatalf("wrote %d of %d bytes: %v", m, n, err)
			}
			rest = rest[n:]
		}
		w.Flush()
		if want := referenceLines(text.String()); !slices.Equal(got, want) {
			t.Fatalf("%d lines came; want %d", len(got), len(want))
		}
	})
}

// Emitted lines stay valid after later writes.
func TestLinesAreKept(t *testing.T) {
	var got [][]byte
	w := &LineWriter{Emit: func(l []byte) { got = append(got, l) }}
	for _, s := range []string{"one\ntw", "o\nthree", "\nfour\n"} {
		b := []byte(s)
		if _, err := w.Write(b); err != nil {
			t.Fatal(err)
		}
		clear(b)
	}
	if got := bytes.Join(got, []byte{'|'}); string(got) != "one|two|three|four" {
		t.Errorf("kept %q", got)
	}
}
