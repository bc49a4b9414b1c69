// Package sqlload has the command lines of phantom load and phantom versus, and the loads of phantom tune. Clients run scripts and
// workloads against servers that speak PostgreSQL's protocol, and measure the latency of transactions.
//
// Flags become a loadrun.Config, a loadrun.Run fills a loadresult.Result, and each loadoutput.Output shows that.
package sqlload
