// Package processes measures a cluster of phantom serve processes for phantom validate. It writes benchmark text, which validate judges.
//
// Transactions and queries go through SQL, from this process or from generators. Cluster operations and consensus commands run inside the
// nodes, because no client can send them. All of it uses TCP between the nodes, and a log for each.
package processes
