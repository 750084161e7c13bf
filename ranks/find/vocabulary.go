package find

import (
	"math/rand/v2"

	"halorun/kernels/features"
)

const wordCount = 1024

// vocabulary has typical descriptions of keypoints: their words.
type vocabulary [wordCount]features.Bits

// learn finds the words by k-means. The mean of bits is their majority.
func (v *vocabulary) learn(sample []*features.Features) {
	const mostKeypoints, rounds = 20 * wordCount, 4
	var all []features.Bits
	for _, f := range sample {
		for _, k := range f.Keypoints {
			all = append(all, k.Bits)
		}
	}
	random := rand.New(rand.NewPCG(1, 3))
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	all = all[:min(len(all), mostKeypoints)]
	for i := copy(v[:], all); i < len(v); i++ {
		v[i] = features.Bits{random.Uint64(), random.Uint64()}
	}
	words := make([]int, len(all))
	for range rounds {
		each(len(all), func(i int) { words[i] = v.word(all[i]) })
		votes := make([][128]int64, len(v))
		for i, b := range all {
			for bit := range 128 {
				votes[words[i]][bit] += int64(b[bit/64]>>(bit%64)&1)*2 - 1
			}
		}
		for word := range v {
			for bit, vote := range &votes[word] {
				if vote > 0 {
					v[word][bit/64] |= 1 << (bit % 64)
				} else if vote < 0 {
					v[word][bit/64] &^= 1 << (bit % 64)
				}
			}
		}
	}
}

// word returns the first of the nearest words.
func (v *vocabulary) word(b features.Bits) int {
	word, _ := b.Nearest(v[:])
	return word
}

// count returns how often an image has each word.
func (v *vocabulary) count(f *features.Features) []float64 {
	counts := make([]float64, wordCount)
	for _, k := range f.Keypoints {
		counts[v.word(k.Bits)]++
	}
	return counts
}
