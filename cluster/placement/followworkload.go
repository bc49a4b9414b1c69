package placement

// FollowWorkload is the reason of a transfer to the node of a shard's main client.
const FollowWorkload = "asked from there"

// followWorkload plans transfers of leadership to the node that sends most of a shard's requests, which
// saves a network hop each, as far as the balance permits.
func (p *planner) followWorkload() {
	for i := range p.shards {
		sh := &p.shards[i]
		if p.isFull() || sh.locked || sh.leader < 0 || sh.client < 0 || sh.client == sh.leader || !p.mayTransfer(sh.leader, sh.client, 1) {
			continue
		}
		c := candidate{Lead, i, sh.leader, sh.client, p.transferCost(sh, sh.leader, sh.client)}
		if c.change <= maxLossRatio*p.squaredLeadershipLoad(sh) && p.keepsSpread(c) {
			p.addMove(Lead, i, sh.leader, sh.client, FollowWorkload)
		}
	}
}
