package server

import (
	"hash/crc32"
	"io"
	"net/http"
	"os"
	"strconv"

	"github.com/tus/tusd/v2/pkg/filestore"
)

// checksum answers with the CRC-32 of a part of an upload, so that a client continues only with the
// same file.
func (s *Server) checksum(w http.ResponseWriter, r *http.Request) error {
	info, err := s.upload(r.Context(), r.PathValue("upload"), http.StatusNotFound)
	if err != nil {
		return err
	}
	from, errFrom := strconv.ParseInt(r.URL.Query().Get("from"), 10, 64)
	to, errTo := strconv.ParseInt(r.URL.Query().Get("to"), 10, 64)
	received := 0 <= from && from <= to && to <= info.Offset
	if errFrom != nil || errTo != nil || !received || to-from > stretch {
		return problemf(http.StatusBadRequest, "parameters from and to: use offsets from 0 to %d, at most %d bytes apart", info.Offset, stretch)
	}
	f, err := os.Open(info.Storage[filestore.StorageKeyPath])
	if err != nil {
		return err
	}
	defer f.Close()
	sum := crc32.NewIEEE()
	if _, err := io.Copy(sum, io.NewSectionReader(f, from, to-from)); err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, map[string]uint32{"crc32": sum.Sum32()})
}
