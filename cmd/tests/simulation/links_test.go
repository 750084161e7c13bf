package simulation

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"halorun/internal/testutil/testsample"
	"halorun/launcher"
)

// These images are large beside a plan and a message, as real ones are.
const linkedWidth, linkedHeight = 4096, 4096

func writeLinkedInputs() error {
	noise, asJPEG, asPNG := image.NewGray(image.Rect(0, 0, linkedWidth, linkedHeight)), new(bytes.Buffer), new(bytes.Buffer)
	rand.NewChaCha8([32]byte{1}).Read(noise.Pix)
	return errors.Join(
		jpeg.Encode(asJPEG, noise, nil), (&png.Encoder{CompressionLevel: png.NoCompression}).Encode(asPNG, noise),
		os.WriteFile(input("../linked.pgm"), fmt.Appendf(nil, "P5 %d %d 255\n%s", linkedWidth, linkedHeight, noise.Pix), 0o666),
		os.WriteFile(input("../linked.jpg"), asJPEG.Bytes(), 0o666), os.WriteFile(input("../linked.png"), asPNG.Bytes(), 0o666),
	)
}

// cross returns when some bytes have passed the links of both ends. A host's sockets share its link, in each direction.
func (s *socket) cross(bytes int) {
	from, to := s.owner.host, s.peer.owner.host
	if s.owner.Links == nil || s.control || from == to {
		return
	}
	const packet = 16 << 10
	for ; bytes > 0; bytes -= packet {
		s.owner.mu.Lock()
		pass := func(free *time.Time, h *host) time.Time {
			takes := time.Duration(min(bytes, packet)) * time.Second / time.Duration(s.owner.Links[h.number])
			*free = slices.MaxFunc([]time.Time{*free, time.Now()}, time.Time.Compare).Add(takes)
			return *free
		}
		arrives := slices.MaxFunc([]time.Time{pass(&from.sendsAt, from), pass(&to.receivesAt, to)}, time.Time.Compare)
		s.owner.mu.Unlock()
		time.Sleep(time.Until(arrives)) // on synctest's clock
	}
}

// drawLinks returns a job without faults, on hosts whose links differ in speed. They carry from a quarter of the bytes that
// a processor computes to a thousand times as many.
func drawLinks(seed uint64) schedule {
	r := rand.New(rand.NewPCG(seed, 1))
	s := schedule{
		Seed: seed, Kind: oneOf(r, "linked rows", "linked entries", "linked turns", "linked pieces"), Pace: 10 * time.Millisecond,
		Hosts: 2 + r.IntN(5), Slots: 1, Heartbeat: launcher.DefaultHeartbeat,
		Latency: between(r, 100*time.Microsecond, 5*time.Millisecond), Buffer: 1 << 20,
	}
	computes := int(8 * linkedWidth * time.Second / s.Pace)
	usual := computes * oneOf(r, 2, 4, 20, 400) / 4
	for range s.Hosts {
		s.Links = append(s.Links, usual*oneOf(r, 1, 2, 2, 2, 20)/2)
	}
	return s
}

// The law: with more hosts, a job takes at most 1.1 times as long as on the head alone, plus their start and 2 s.
func TestMoreHostsCostNoTime(t *testing.T) {
	if err := writeLinkedInputs(); err != nil {
		t.Fatal(err)
	}
	const start = time.Second / 2
	first, count := uint64(1), uint64(12)
	if testing.Short() {
		count = 3
	}
	if *seeds > 0 {
		first, count = testsample.Seed(t), *seeds
	}
	for seed := first; seed < first+count; seed++ {
		s := drawLinks(seed)
		c, alone := simulate(t, s), time.Duration(referenceFor(t, s.Kind).tiles)*s.Pace
		if c.took > alone*11/10+start+2*time.Second || c.setAside() != nil {
			t.Errorf("seed %d, %s, links %v: %v instead of %v, without %v", seed, s.Kind, s.Links, c.took, alone, c.setAside())
		}
		if isFast := slices.Min(s.Links) > 10*8*linkedWidth*int(time.Second/s.Pace); isFast && c.took > alone*3/4 {
			t.Errorf("seed %d, %s: %d hosts with fast links take %v, and one takes %v", seed, s.Kind, s.Hosts, c.took, alone)
		}
	}
}
