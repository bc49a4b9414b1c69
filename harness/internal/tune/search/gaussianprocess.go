package search

import (
	"math"
	"math/rand/v2"
	"slices"
)

// The prior of each hyperparameter is uniform over its list.
var (
	// relevances are mostly 0, because few knobs matter to one workload.
	relevances = []float64{0, 0, 0, 0, 0.01, 0.04, 0.15, 0.6}
	// The others are standard deviations: of the smooth part of the throughput, of the part that is peculiar to each combination of
	// relevant values, as when a plan flips, and of a measurement.
	amplitudes  = []float64{0.05, 0.1, 0.2, 0.4, 0.8}
	roughnesses = []float64{0, 0.015, 0.03, 0.06}
	noises      = []float64{0.01, 0.02, 0.03, 0.045, 0.07, 0.1, 0.15, 0.22, 0.35}
)

const (
	// sweeps is how often resample proposes each hyperparameter.
	sweeps = 3
	// nominalShare of the distance between two values ignores their order. Words have none, and a default may lie anywhere.
	nominalShare = 0.4
)

// A model is a Gaussian process of the gain, given the measurements and one sample of its hyperparameters. A copy stays valid.
type model struct {
	knobs    []Knob
	current  []int
	measured [][]int
	gains    []float64

	// hyperparameters has the relevance of each knob, the amplitude, the roughness and the noise.
	hyperparameters []float64

	// fit derives the rest.
	correlations  [][]float64 // by knob, and by the difference of two values
	toCurrent     []float64   // the kernel of each measured configuration and the current one
	factor        [][]float64 // Cholesky's lower triangle, of the covariance of the measurements
	weights       []float64   // the inverse of that covariance, times gains
	logLikelihood float64
}

func newModel(knobs []Knob) *model {
	start := append(slices.Repeat([]float64{0.04}, len(knobs)), 0.2, 0, 0.07) // from the middle of the priors
	return &model{knobs: knobs, current: currentOf(knobs), hyperparameters: start}
}

// observe adds a measurement. Predictions need resample after it.
func (m *model) observe(configuration []int, gain float64) {
	m.measured = append(m.measured, configuration)
	m.gains = append(m.gains, gain)
}

// resample draws the hyperparameters from their posterior, by steps of Metropolis with proposals from the prior. The likeliest ones would
// fit the noise of so few measurements.
func (m *model) resample(random *rand.Rand) {
	m.fit()
	priors := append(slices.Repeat([][]float64{relevances}, len(m.knobs)), amplitudes, roughnesses, noises)
	for range sweeps {
		for i, prior := range priors {
			value := prior[random.IntN(len(prior))]
			if value == m.hyperparameters[i] {
				continue
			}
			proposal := *m
			proposal.hyperparameters = slices.Clone(m.hyperparameters)
			proposal.hyperparameters[i] = value
			proposal.fit()
			if math.Log(random.Float64()) < proposal.logLikelihood-m.logLikelihood {
				*m = proposal
			}
		}
	}
}

// fit conditions the process on the measurements (Rasmussen and Williams, 2006, algorithm 2.1).
func (m *model) fit() {
	m.correlations, m.toCurrent, m.factor = nil, nil, nil
	for i, k := range m.knobs {
		byDifference := []float64{1}
		for difference := 1; difference < k.Values; difference++ {
			distance := nominalShare + (1-nominalShare)*float64(difference)/float64(k.Values-1)
			byDifference = append(byDifference, math.Exp(-m.hyperparameters[i]*distance))
		}
		m.correlations = append(m.correlations, byDifference)
	}
	noise := m.hyperparameters[len(m.knobs)+2]
	m.logLikelihood = 0
	for _, c := range m.measured {
		row := m.solveLower(m.covariances(c))
		diagonal := math.Sqrt(m.priorVariance(c) + noise*noise - dot(row, row))
		m.factor = append(m.factor, append(row, diagonal))
		m.toCurrent = append(m.toCurrent, m.kernel(c, m.current))
		m.logLikelihood -= math.Log(diagonal)
	}
	m.weights = m.solveLower(slices.Clone(m.gains))
	m.logLikelihood -= dot(m.weights, m.weights) / 2
	for i, row := range slices.Backward(m.factor) {
		m.weights[i] /= row[i]
		for j := range i {
			m.weights[j] -= row[j] * m.weights[i]
		}
	}
}

// kernel is the covariance of the throughputs of two configurations. With small relevances the effects of knobs add up, with large ones
// they interact.
func (m *model) kernel(a, b []int) float64 {
	amplitude, roughness := m.hyperparameters[len(m.knobs)], m.hyperparameters[len(m.knobs)+1]
	correlation := 1.0
	for i, byDifference := range m.correlations {
		correlation *= byDifference[max(a[i]-b[i], b[i]-a[i])]
	}
	if correlation == 1 { // they differ in no relevant knob
		return amplitude*amplitude + roughness*roughness
	}
	return amplitude * amplitude * correlation
}

// covariances returns those of a configuration's gain with the gains that are fitted. A gain is a difference from the current
// configuration, hence the four terms.
func (m *model) covariances(c []int) []float64 {
	own := m.kernel(m.current, m.current) - m.kernel(c, m.current)
	all := make([]float64, len(m.toCurrent), len(m.toCurrent)+1) // fit appends the diagonal
	for i, other := range m.toCurrent {
		all[i] = m.kernel(c, m.measured[i]) - other + own
	}
	return all
}

func (m *model) priorVariance(c []int) float64 {
	return 2 * (m.kernel(c, c) - m.kernel(c, m.current))
}

// solveLower divides v by the factor, in place.
func (m *model) solveLower(v []float64) []float64 {
	for i, row := range m.factor {
		v[i] = (v[i] - dot(row[:i], v)) / row[i]
	}
	return v
}

// mean returns the expected gain of a configuration.
func (m *model) mean(c []int) float64 { return dot(m.covariances(c), m.weights) }

// upperBound adds a number of standard deviations to the expected gain.
func (m *model) upperBound(c []int, deviations float64) float64 {
	covariances := m.covariances(c)
	mean := dot(covariances, m.weights)
	explained := m.solveLower(covariances)
	return mean + deviations*math.Sqrt(max(m.priorVariance(c)-dot(explained, explained), 0))
}

func dot(a, b []float64) (sum float64) {
	for i, v := range a {
		sum += v * b[i]
	}
	return sum
}
