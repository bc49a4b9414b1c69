package cluster_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
)

// keysPerClient is the number of a client's registers, over all shards.
const keysPerClient = 2 * faultTestShards

// registerKey returns a key between those where shards start and are split.
func registerKey(client, i int) string { return fmt.Sprintf("%06d.%d.%d", i/2, i%2*5, client) }

// write writes increasing numbers to a client's registers, through random nodes.
func (c *faultTest) write(ctx context.Context, client int) {
	rng := rand.New(rand.NewPCG(c.seed, uint64(client)+10))
	for value := uint64(1); ctx.Err() == nil; value++ {
		key := registerKey(client, rng.IntN(keysPerClient))
		next := binary.BigEndian.AppendUint64(nil, value)
		c.mu.Lock()
		var last []byte
		if v := c.registers[key].acked; v > 0 {
			last = binary.BigEndian.AppendUint64(nil, v)
		}
		c.registers[key].begun = value
		c.mu.Unlock()
		// With compare-and-swap, a delayed attempt with an unknown outcome cannot overwrite a later
		// value.
		answer, err := c.callUntilAnswered(ctx, rng, "do", key, kv.EncodeCompareAndSwap(nil, []byte(key), last, next))
		if err != nil {
			return
		}
		o, err := kv.ParseOutcome(answer)
		if err != nil || !o.Done && !bytes.Equal(o.Value, next) {
			c.t.Errorf("%s: swap %x for %x: the value is %x, %v", key, last, next, o.Value, err)
			return
		}
		c.mu.Lock()
		c.registers[key].acked = value
		c.mu.Unlock()
	}
}

// callUntilAnswered calls random nodes until one answers. The request may be applied twice.
func (c *faultTest) callUntilAnswered(ctx context.Context, rng *rand.Rand, service, key string, body []byte) ([]byte, error) {
	for {
		nodes := c.runningNodes()
		try, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
		answer, err := nodes[rng.IntN(len(nodes))].Call(try, service, key, body)
		cancel()
		if err == nil || ctx.Err() != nil {
			return answer, err
		}
		if !errors.Is(err, consensus.ErrUnknown) && !errors.Is(err, consensus.ErrRejected) {
			c.t.Errorf("%s of %s: %v", service, key, err)
			return nil, err
		}
		sleep(ctx, time.Millisecond)
	}
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// read reads random registers through random nodes.
func (c *faultTest) read(ctx context.Context, reader int) {
	rng := rand.New(rand.NewPCG(c.seed, uint64(reader)+20))
	for ctx.Err() == nil {
		key := registerKey(rng.IntN(faultTestClients), rng.IntN(keysPerClient))
		if c.readOne(ctx, rng, key) != nil {
			return
		}
		sleep(ctx, time.Millisecond)
	}
}

func (c *faultTest) readOne(ctx context.Context, rng *rand.Rand, key string) error {
	c.mu.Lock()
	low := c.registers[key].acked
	c.mu.Unlock()
	answer, err := c.callUntilAnswered(ctx, rng, "get", key, []byte(key))
	if err != nil {
		return err
	}
	value := uint64(0)
	if answer[0] == 1 {
		value = binary.BigEndian.Uint64(answer[1:])
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reads++
	if high := c.registers[key].begun; value < low || value > high {
		c.t.Errorf("%s was read as %d: expected %d, which was acknowledged, to %d, which was begun", key, value, low, high)
	}
	return nil
}

// splitAndMerge splits and merges random shards.
func (c *faultTest) splitAndMerge(ctx context.Context) {
	rng := rand.New(rand.NewPCG(c.seed, 4))
	for ctx.Err() == nil {
		nodes := c.runningNodes()
		n := nodes[rng.IntN(len(nodes))]
		try, cancel := context.WithTimeout(ctx, 2*time.Second)
		var err error
		if s, _ := n.View(); rng.IntN(2) == 0 && len(s.Shards()) > 2 {
			list := s.Shards()
			err = n.Merge(try, list[1+rng.IntN(len(list)-1)].ID)
		} else {
			_, err = n.Split(try, fmt.Sprintf("%06d.5", rng.IntN(faultTestShards)))
		}
		cancel()
		if err == nil {
			c.mu.Lock()
			c.splitsAndMerges++
			c.mu.Unlock()
		}
		sleep(ctx, time.Duration(rng.Int64N(int64(50*time.Millisecond))))
	}
}
