// Package tunesearch finds a good configuration with few, noisy measurements.
//
// Maximize first measures configurations once each, and lets a random forest choose the next, as SMAC does (Hutter, Hoos and Leyton-Brown,
// 2011). It then repeats the best ones by successive halving (Karnin, Koren and Somekh, 2013), because the best of many noisy values is
// mostly luck. It is deterministic for the same seed and measurements.
package tunesearch
