// Package loadrun runs a load: it takes a Config, connects the clients, measures, and fills a loadresult.Result.
//
// It parses no flags and writes no results. Outputs follow a run as its observers.
package loadrun
