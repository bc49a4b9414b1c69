package sequence

import (
	"context"
	"fmt"
)

// AddDropped adds blocks for n sequences that do not exist, and returns how many blocks remain. It is for tests of a whole engine.
func (c *Cache) AddDropped(n int) int {
	for i := range n {
		b, _ := c.lock(context.Background(), fmt.Sprint("dropped ", i)) // this context never ends
		b.left = 1
		b.unlock()
	}
	return len(c.blocks)
}
