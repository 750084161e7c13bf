package store

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"halorun/internal/testutil/testsample"
)

// TestSettings compares the settings with a plain map while servers compact their journal, restart and
// take over.
func TestSettings(t *testing.T) {
	random := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	dir := t.TempDir()
	s, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { s.Close() }()
	clients := []string{"ada", "bob"}
	keys := []string{"", "a", "a/b", "..", "\x00\n", "<ü\u202e>"}
	want := map[string]map[string]json.RawMessage{"ada": {}, "bob": {}}
	for n := range 200 {
		client, key := clients[random.IntN(2)], keys[random.IntN(len(keys))]
		switch random.IntN(8) {
		case 0:
			s.Close()
			if s, err = Open(dir); err != nil {
				t.Fatal(err)
			}
		case 1:
			former := s
			if s, err = take(dir, nil); err != nil {
				t.Fatal(err)
			}
			if err := former.Set(client, key, []byte(`"late"`)); err == nil {
				t.Error("the former server keeps a setting")
			}
			former.Close()
		case 2:
			s.compact = 1
		case 3:
			delete(want[client], key)
			err = s.Unset(client, key)
		default:
			value := []json.RawMessage{[]byte("null"), fmt.Appendf(nil, `{"n":%d}`, n), []byte(`"ü"`)}[random.IntN(3)]
			want[client][key] = value
			err = s.Set(client, key, value)
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, client := range clients {
			if got := s.Settings(client); len(got) != len(want[client]) || len(got) > 0 && !reflect.DeepEqual(got, want[client]) {
				t.Fatalf("after %d steps: %s has %s, want %s", n, client, got, want[client])
			}
		}
	}
}
