package scaling

import (
	"math"

	"halorun/bench"
)

// Network is Hockney's model of a network: n bytes take Latency + n/BytesPerSecond.
type Network struct {
	Kind           string   `json:"kind"` // loopback, or hosts
	Latency        float64  `json:"latency_seconds"`
	BytesPerSecond float64  `json:"bytes_per_second"`
	Error          *float64 `json:"error"`    // mean relative error of the fit; only for loopback
	Links          []Link   `json:"measured"` // only for loopback
	Pairs          []Pair   `json:"pairs"`    // only for hosts
}

// Link is the time of a message between two ranks.
type Link struct {
	Bytes   float64 `json:"bytes"`
	Seconds float64 `json:"seconds"`
}

// Pair is a measurement between two hosts.
type Pair struct {
	From           string  `json:"from"`
	To             string  `json:"to"`
	RoundTrip      float64 `json:"round_trip_seconds"`
	BytesPerSecond float64 `json:"bytes_per_second"`
}

// fitNetwork fits the model to messages within one machine.
func fitNetwork(links []Link) Network {
	var u, v, y []float64
	for _, l := range links {
		u, v, y = append(u, 1), append(v, l.Bytes), append(y, l.Seconds)
	}
	a, b := fit(u, v, y)
	n := Network{Kind: "loopback", Latency: a, Links: links, Pairs: []Pair{}}
	if b > 0 {
		n.BytesPerSecond = 1 / b
	}
	e := 0.0
	for _, l := range links {
		e += math.Abs(n.seconds(l.Bytes)-l.Seconds) / l.Seconds / float64(len(links))
	}
	n.Error = &e
	return n
}

// pairsNetwork returns the network between hosts, from the medians of all pairs.
func pairsNetwork(pairs []Pair) Network {
	var trips, rates []float64
	for _, p := range pairs {
		trips, rates = append(trips, p.RoundTrip), append(rates, p.BytesPerSecond)
	}
	return Network{Kind: "hosts", Latency: bench.Median(trips) / 2, BytesPerSecond: bench.Median(rates), Links: []Link{}, Pairs: pairs}
}

// seconds returns the time of a message.
func (n Network) seconds(bytes float64) float64 {
	if n.BytesPerSecond == 0 {
		return n.Latency
	}
	return n.Latency + bytes/n.BytesPerSecond
}
