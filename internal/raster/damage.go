package raster

import (
	"halorun/internal/codec/jpeg"
	"halorun/internal/notice"
)

// Damage says how much is wrong with the data of a picture that is read all the same. A greater value
// is worse. It also says which file has the damage, so that max keeps the worst file, and of equal ones the first.
type Damage int32

// A Damage is its extent times damageSources, less the number of its partner. INPUT has the number 0.
const damageSources = 1 << 16

// damageOf adapts the method of a codec.
func damageOf(extent func() jpeg.Damage) func() Damage {
	return func() Damage { return Damage(extent()) * damageSources }
}

func (d Damage) extent() jpeg.Damage { return jpeg.Damage((d + damageSources - 1) / damageSources) }

// ofPartner returns the damage of a file as that of the partner with an index in Options.Partners.
func (d Damage) ofPartner(index int) Damage { return max(0, d-Damage(index)-1) }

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

// DamageNotices returns the notice for the user about damage, if there is any. with is Options.With.
func DamageNotices(d Damage, with []With) notice.List {
	if d == 0 {
		return nil
	}
	n := notice.Of("damaged file: data is missing or wrong, so parts of the image are grey, blurred, repeated or displaced").
		Use("strict", "{} refuses such files")
	if d.extent() == jpeg.Untidy {
		n = notice.Of("damaged file: its end marker is missing, or it has bytes that belong to nothing; the image is complete")
	}
	number, partners := int(d.extent())*damageSources-int(d), Options{With: with}.Partners()
	if number > 0 && number <= len(partners) {
		return partners[number-1].Notices(n)
	}
	return notice.List{n}
}
