package spmd

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"
)

func TestOneWriterPassesAtOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var got, want strings.Builder
		o := newOutput(&got, rapid.Bool().Draw(t, "watched"), nil)
		for _, text := range rapid.SliceOf(rapid.StringMatching("[a\r\n\x00]+")).Draw(t, "writes") {
			o.write(3, text)
			want.WriteString(text)
			if got.String() != want.String() {
				t.Fatalf("got %q, want %q", &got, &want)
			}
		}
		o.flush("")
		if got.Len() != want.Len() {
			t.Fatalf("the end has added bytes: %q", &got)
		}
	})
}

// However the writes of ranks are cut and interleaved, each rank's lines arrive whole and in order.
func TestLinesDoNotMix(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var merged strings.Builder
		var want, got [3]string
		for rank, letter := range []string{"a", "b", "c"} {
			want[rank] = rapid.StringMatching("("+letter+"+\n)*").Draw(t, "lines")
		}

		o := newOutput(&merged, false, nil)
		for rest := want; rest != [3]string{}; {
			rank := rapid.IntRange(0, 2).Draw(t, "rank")
			n := min(rapid.IntRange(1, 9).Draw(t, "bytes"), len(rest[rank]))
			o.write(rank, rest[rank][:n])
			rest[rank] = rest[rank][n:]
		}

		for line := range strings.Lines(merged.String()) {
			got[line[0]-'a'] += line
		}
		if got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	})
}

func TestUnfinishedLineYields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct{ unfinished, other string }{{"\r10 %", "hello\n"}, {"abc", strings.Repeat("x", maxHeld+1)}} {
			var got strings.Builder
			o := newOutput(&got, false, nil)
			o.write(0, c.unfinished)
			o.write(1, c.other)
			time.Sleep(patience) // on synctest's clock
			synctest.Wait()
			if got.String() != c.unfinished+"\n"+c.other {
				t.Errorf("got %.30q", &got)
			}
		}
	})
}
