// Package testsample draws random samples, for tests that would take too long with every case.
package testsample

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
)

// Variable is the environment variable with the seed, to repeat a sample.
const Variable = "HALORUN_TEST_SEED"

// longVariable is 1 for every case, or K/N for the K-th of N shares of the cases.
const longVariable = "HALORUN_TEST_LONG"

// Long reports whether tests should check every case, as in make test-long.
func Long() bool { return os.Getenv(longVariable) != "" }

// share returns which share of the cases a long run has, from 1, and the number of shares.
func share() (k, n int) {
	if _, err := fmt.Sscanf(os.Getenv(longVariable), "%d/%d", &k, &n); err != nil {
		return 1, 1
	}
	return k, n
}

// Share returns how many of a long test's random cases this run draws.
func Share[N int | uint64](cases N) N {
	_, n := share()
	return (cases + N(n) - 1) / N(n)
}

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

// Some is Cover, except that long tests get their share of all cases.
func Some[Case any](t testing.TB, all []Case, features func(Case) []string) (some []Case) {
	t.Helper()
	if !Long() {
		return Cover(t, all, features)
	}
	k, n := share()
	for i := k - 1; i < len(all); i += n {
		some = append(some, all[i])
	}
	return some
}

// Rounds returns the number of rounds for a test with random cases, and their source. That is n and a source
// with the given seed, or with -short a tenth of n and a source with the seed of the sample.
func Rounds(t testing.TB, n int, seed, stream uint64) (int, *rand.Rand) {
	t.Helper()
	if testing.Short() {
		n, seed = (n+9)/10, Seed(t)
	}
	return n, rand.New(rand.NewPCG(seed, stream))
}

// Places returns one random number of each run of step numbers below n, in order. Long tests get all numbers.
func Places(t testing.TB, n, step int) (places []int) {
	t.Helper()
	if Long() {
		step = 1
	}
	random := rand.New(rand.NewPCG(Seed(t), 0))
	for first := 0; first < n; first += step {
		places = append(places, first+random.IntN(min(step, n-first)))
	}
	return places
}
