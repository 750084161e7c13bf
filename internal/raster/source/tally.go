package source

import (
	"sync"

	"halorun/internal/codec/jpeg"
)

// Tally says what reading has cost and found.
type Tally struct {
	Decoded int64  // pixels, including repetitions
	Damage  Damage // the worst; only that of JPEG and JPEG 2000 is accepted
}

// Plus returns the tally of two sources.
func (t Tally) Plus(other Tally) Tally {
	return Tally{t.Decoded + other.Decoded, max(t.Damage, other.Damage)}
}

// Counter adds up tallies. It is safe for concurrent use.
type Counter struct {
	mu  sync.Mutex
	sum Tally
}

// Add adds a tally.
func (c *Counter) Add(t Tally) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sum = c.sum.Plus(t)
}

// Count adds the pixels of a box.
func (c *Counter) Count(b Box) { c.Add(Tally{Decoded: int64(b.Dx() * b.Dy() * len(b.Planes))}) }

// Tally returns the sum.
func (c *Counter) Tally() Tally {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sum
}

// Damage says how much is wrong with the data of an image that is read all the same. A greater value
// is worse. It also says which file has the damage, so that max keeps the worst file, and of equal ones the first.
type Damage int32

// A Damage is its extent times damageSources, less the number of the damaged file. INPUT has the
// number 0, and the job's further inputs (partners) count from 1.
const damageSources = 1 << 16

// SpreadNaN is the least Damage: NaN was not marked as missing, and has spoiled a projection.
const SpreadNaN Damage = 1

// Partner returns the number of the file that has the damage.
func (d Damage) Partner() int { return int(d.Extent())*damageSources - int(d) }

// These extents are less than a certain loss of pixels.
const Untidy, Doubtful = jpeg.Untidy, jpeg.Doubtful

// Extent says how bad the damage is.
func (d Damage) Extent() jpeg.Damage { return jpeg.Damage((d + damageSources - 1) / damageSources) }

// OfPartner returns the damage of a file as that of the partner with an index from 0.
func (d Damage) OfPartner(index int) Damage { return max(0, d-Damage(index)-1) }

// Tolerated returns the worst damage with which a JPEG or JPEG 2000 is read.
func (o Request) Tolerated() jpeg.Damage {
	switch {
	case o.Strict:
		return jpeg.Undamaged
	case o.Salvage:
		return jpeg.Incomplete
	}
	return jpeg.Untidy
}
