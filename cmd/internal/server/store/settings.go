package store

import (
	"bytes"
	"encoding/json"
	"iter"
	"maps"
)

// settings are values that clients keep, by client and key.
type settings map[string]map[string]json.RawMessage

// setting is a value in the journal.
type setting struct {
	Client string          `json:"client"`
	Key    string          `json:"key"`
	Value  json.RawMessage `json:"value,omitempty"`
}

// apply does what a record with a setting says.
func (all settings) apply(r record) {
	one := r.Setting
	if r.Deleted {
		delete(all[one.Client], one.Key)
		if len(all[one.Client]) == 0 {
			delete(all, one.Client)
		}
		return
	}
	if all[one.Client] == nil {
		all[one.Client] = make(map[string]json.RawMessage)
	}
	all[one.Client][one.Key] = one.Value
}

// records returns the records from which replay builds the settings.
func (all settings) records() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for client, values := range all {
			for key, value := range values {
				if !yield(recordOf(record{Setting: &setting{client, key, value}})) {
					return
				}
			}
		}
	}
}

// Settings returns the settings of a client by key.
func (s *Store) Settings(client string) map[string]json.RawMessage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.kept[client])
}

// Set keeps a value for a client. Client, key and value must be valid UTF-8.
func (s *Store) Set(client, key string, value json.RawMessage) error {
	var b bytes.Buffer
	if err := json.Compact(&b, value); err != nil { // as it is after a restart
		return err
	}
	return s.commitSetting(record{Setting: &setting{client, key, b.Bytes()}})
}

// Unset deletes a value, if it exists.
func (s *Store) Unset(client, key string) error {
	return s.commitSetting(record{Setting: &setting{Client: client, Key: key}, Deleted: true})
}

func (s *Store) commitSetting(r record) error {
	return s.commit(&change{
		prepare: func() ([][]byte, error) { return [][]byte{recordOf(r)}, nil },
		apply:   func() { s.kept.apply(r) },
	})
}
