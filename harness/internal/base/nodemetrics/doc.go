// Package nodemetrics reads the metrics and profiles of a PhantomDB node from its --http address.
package nodemetrics
