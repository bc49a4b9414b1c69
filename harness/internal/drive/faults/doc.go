// Package faults injects faults during a load, measures their effects on clients, and checks the isolation level meanwhile.
//
// Faults come from a Cluster on this machine, from the user's hooks, or from statements. They occur one at a time.
package faults
