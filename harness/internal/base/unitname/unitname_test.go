package unitname_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/measure"
)

func TestUnitNameDirectionOfUndeclaredUnits(t *testing.T) {
	for _, c := range []struct {
		better int
		timed  bool
		units  string
	}{
		{1, true, "tps,TPS,qps,QPS,rps,IOPS,kIOPS,read_iops,write-qps,qps-p50,tpmC,NOPM,QphH,fps,Gbps,Mpps,GFLOPS,Hz,Mops,tps/core,MB/s,MiB/S," +
			"ops/sec,Ops/Sec,ops/ms,ops/us,ops/ns,req/min,rows/hour,iter/sec,ops/s/core,items_per_second,requests per second,ops/sec ±1%,ops_s,rows_sec,read_mb_s"},
		{-1, true, "ns,ns/op,ns/iter,us/op,µs/op,ms/op,s/op,sec/op,Seconds,milliseconds,p99-us,sync_ms,query_s,ms (p99),ms/row,gc-pause-ms/s,errors/s,failed-tps,timeouts/min"},
		{-1, false, "B/op,allocs/op,bytes,heap-MiB,kB,cycles/B,reads per query"},
		{0, false, "hit-ratio,score,%,,steps-taken,hops,maps,groups,laps,ops,depth-min"},
	} {
		for unit := range strings.SplitSeq(c.units, ",") {
			require.Equal(t, c.better, measure.Better(unit), unit)
			require.Equal(t, c.timed, measure.Timed(unit), unit)
		}
	}
}
