package scale

import "math"

// A Law is Gunther's Universal Scalability Law: the throughput of n nodes, clients
// or processors is
//
//	X(n) = Lambda n / (1 + Sigma (n-1) + Kappa n (n-1))
type Law struct {
	// Lambda is the throughput of one, in the unit that was fitted.
	Lambda float64
	// Sigma is contention: the serial share of the work. Without Kappa it bounds the throughput at Lambda/Sigma.
	Sigma float64
	// Kappa is the crosstalk: the cost of coherence between each pair. If it is above zero, throughput falls beyond
	// some size.
	Kappa float64
}

// At returns the throughput of size n.
func (l Law) At(n float64) float64 { return l.Lambda * n / l.denominator(n) }

// denominator returns the denominator of the law: the factor by which the throughput of size n falls short of linear
// scaling.
func (l Law) denominator(n float64) float64 { return 1 + l.Sigma*(n-1) + l.Kappa*n*(n-1) }

// Peak returns the size with the highest throughput: infinity if throughput never falls, 1 if it never rises.
func (l Law) Peak() float64 {
	switch {
	case l.Sigma >= 1:
		return 1
	case l.Kappa <= 0:
		return math.Inf(1)
	}
	return max(1, math.Sqrt((1-l.Sigma)/l.Kappa))
}
