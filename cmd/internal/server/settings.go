package server

import (
	"encoding/json"
	"net/http"
	"unicode/utf8"

	"halorun/cmd/internal/server/store"
)

// Limits of what a page keeps for a client.
const (
	maxSettings      = 1000
	maxSettingsBytes = 32 << 20
	maxSetting       = store.MaxOrder // bytes; operations can contain a logo
	maxSettingKey    = 100            // bytes
)

// listSettings answers with all settings of the client.
func (s *Server) listSettings(w http.ResponseWriter, r *http.Request) error {
	all := s.Store.Settings(clientOf(r.Context()))
	if all == nil {
		all = map[string]json.RawMessage{}
	}
	return writeJSON(w, http.StatusOK, map[string]any{"settings": all})
}

// putSetting keeps a value for the client.
func (s *Server) putSetting(w http.ResponseWriter, r *http.Request) error {
	client, key := clientOf(r.Context()), r.PathValue("key")
	if len(key) > maxSettingKey || !utf8.ValidString(key) {
		return problemf(http.StatusBadRequest, "the name of a setting must be text in UTF-8 of at most %d bytes", maxSettingKey)
	}
	var value json.RawMessage
	if err := s.readJSON(w, r, maxSetting, &value); err != nil {
		return err
	}
	number, bytes := 1, len(value)
	for k, v := range s.Store.Settings(client) {
		if k != key {
			number, bytes = number+1, bytes+len(v)
		}
	}
	if number > maxSettings || bytes > maxSettingsBytes {
		return exceeded(http.StatusRequestEntityTooLarge, "settings", 0,
			"the server keeps at most %d settings and %d MiB for you; delete some", maxSettings, maxSettingsBytes>>20)
	}
	if err := s.checkSpace(int64(len(value))); err != nil {
		return err
	}
	if err := s.Store.Set(client, key, value); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// deleteSetting deletes a value, if it exists.
func (s *Server) deleteSetting(w http.ResponseWriter, r *http.Request) error {
	if err := s.Store.Unset(clientOf(r.Context()), r.PathValue("key")); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
