// Package search finds a good configuration with few, noisy measurements, by Bayesian optimization.
//
// A Gaussian process predicts the gain of each configuration. Its prior says that few knobs matter, and its hyperparameters are sampled
// and not fitted, as in SAASBO (Eriksson and Jankowiak, 2021). Each trial measures the configuration with the highest upper confidence
// bound. The winner has the highest expected gain, so all measurements count for it, and it need not have been measured itself.
//
// The search is deterministic for the same seed and measurements, and a longer one begins with the trials of a shorter one.
package search
