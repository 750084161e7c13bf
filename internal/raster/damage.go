package raster

import "halorun/internal/codec/jpeg"

// Damage says how much is wrong with the data of a picture that is read all the same. A greater value
// is worse.
type Damage = jpeg.Damage

// Damage returns the worst damage in what has been read so far. Only that of JPEG and JPEG 2000 is accepted.
func (r *Reader) Damage() (worst Damage) {
	if r.stack != nil {
		worst = Damage(r.stack.damage.Load())
	}
	if r.damage == nil {
		return worst
	}
	return max(worst, r.damage())
}

// DamageNotices returns the notice for the user about damage, if there is any.
func DamageNotices(d Damage) []string {
	switch d {
	case jpeg.Undamaged:
		return nil
	case jpeg.Untidy:
		return []string{"damaged jpeg: its end marker is missing, or it has bytes that belong to nothing; the picture is complete"}
	}
	return []string{"damaged jpeg: data is missing or wrong, so parts of the picture are grey, blurred, repeated or displaced; option strict refuses such files"}
}
