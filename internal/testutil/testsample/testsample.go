// Package testsample draws random samples, for tests that would take too long with every case.
package testsample

import (
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
)

// Variable is the environment variable with the seed, to repeat a sample.
const Variable = "HALORUN_TEST_SEED"

// Seed returns the seed from the environment, or else a random one, and logs it.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := rand.Uint64N(1_000_000)
	if text := os.Getenv(Variable); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("%s: %v", Variable, err)
		}
	}
	t.Logf("%s=%d repeats this sample", Variable, seed)
	return seed
}

// Cover draws random cases until the sample contains every feature of every case.
func Cover[Case any](t testing.TB, all []Case, features func(Case) []string) []Case {
	t.Helper()
	random := rand.New(rand.NewPCG(Seed(t), 0))
	var drawn []Case
	seen := make(map[string]bool)
	for _, i := range random.Perm(len(all)) {
		isNew := func(feature string) bool { return !seen[feature] }
		if !slices.ContainsFunc(features(all[i]), isNew) {
			continue
		}
		drawn = append(drawn, all[i])
		for _, feature := range features(all[i]) {
			seen[feature] = true
		}
	}
	return drawn
}

// Rounds returns the number of rounds for a test with random cases, and their source. That is n, or with
// -short a tenth of n.
func Rounds(t testing.TB, n int) (int, *rand.Rand) {
	t.Helper()
	if testing.Short() {
		n = (n + 9) / 10
	}
	return n, rand.New(rand.NewPCG(Seed(t), 0))
}

// Places returns one random number of each run of step numbers below n, in order.
func Places(t testing.TB, n, step int) (places []int) {
	t.Helper()
	random := rand.New(rand.NewPCG(Seed(t), 0))
	for first := 0; first < n; first += step {
		places = append(places, first+random.IntN(min(step, n-first)))
	}
	return places
}
