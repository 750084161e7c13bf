package observe

import "encoding/json"

// Part holds the fields of a rank's result that progress, top and metrics use. The result is a
// ranks.Result or a folder.Result; the fields have the same names there.
type Part struct {
	Transport     string             `json:"transport"`
	Tiles         int64              `json:"tiles"`
	TilesRestored int64              `json:"tiles_restored"`
	BytesSent     int64              `json:"bytes_sent"`
	BytesReceived int64              `json:"bytes_received"`
	Seconds       map[string]float64 `json:"seconds"` // by step; sums over threads
	CPUSeconds    float64            `json:"cpu_seconds"`
	ResidentBytes int64              `json:"resident_bytes"`
	Epoch         uint32             `json:"epoch"`
	Images        int64              `json:"pictures"`
	All           int64              `json:"all"` // rows of all stages together
	Planned       int64              `json:"planned"`
	Computed      int64              `json:"computed"`
	// rows that all ranks had to compute when the epoch began
	Left int64 `json:"left"`
	// rows that this rank has computed since then
	Since int64 `json:"since"`
	// rows of OUTPUT that this rank has computed
	Rows     int64 `json:"rows"`
	TileRows int64 `json:"tile_rows"` // rows in a tile
	// tiles that the head has written, by the rank that computed them
	Taken map[string]int64 `json:"taken"`
}

// Part decodes the rank's latest result. It is zero if the rank has not reported yet.
func (r *Rank) Part() (p Part) {
	_ = json.Unmarshal(r.Result, &p)
	return p
}

// RowsOf returns the number of rows of all stages together, and how many of them are finished in
// the latest epoch.
func RowsOf(parts []Part) (all, done float64, epoch uint32, ok bool) {
	for _, p := range parts {
		if p.All > 0 {
			epoch = max(epoch, p.Epoch)
		}
	}
	var since int64
	for _, p := range parts {
		if p.All > 0 && p.Epoch == epoch {
			all, done = float64(p.All), float64(p.All-p.Left)
			since += p.Since
		}
	}
	return all, min(all, max(0, done+float64(since))), epoch, all > 0
}
