package simulation

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math/rand/v2"

	"github.com/phantomdb/phantomdb/query/value"
)

const documentCount = 24

// documents saves large values again and again, so that shards grow and shrink, and have many replaced attachments. No two clients save the
// same document at once. Each has the body of its version, and no earlier version than was acknowledged.
type documents struct {
	infallible
	lastVersion  int64
	acknowledged [documentCount]int64
	isOpen       [documentCount]bool
}

// documentBody returns a text that does not compress. One in four is small enough to stay in its row.
func documentBody(version int64) string {
	r := rand.New(rand.NewPCG(uint64(version), 0))
	var random []byte
	for range []int{10, 400, 1000, 2000}[r.IntN(4)] {
		random = binary.BigEndian.AppendUint64(random, r.Uint64())
	}
	return base64.StdEncoding.EncodeToString(random)
}

func (d *documents) setup(ctx context.Context, c *client) error {
	err := c.exec(ctx, "create table documents (id int primary key, version bigint not null, body text not null)"+[]string{"", "", " shard by hash (id)"}[c.w.Seed%3])
	for id := 0; err == nil && id < documentCount; id++ {
		err = d.save(ctx, c, id)
	}
	return err
}

func (d *documents) touch(ctx context.Context, c *client) error {
	return c.exec(ctx, "update documents set version = version")
}

func (d *documents) step(ctx context.Context, c *client) error {
	id := c.IntN(documentCount)
	if d.isOpen[id] || c.IntN(4) == 0 {
		return c.expectNone(ctx, "lost write", fmt.Sprint("select count(*) from documents having count(*) <> ", documentCount))
	}
	d.isOpen[id] = true
	defer func() { d.isOpen[id] = false }()
	return d.save(ctx, c, id)
}

// save writes a new version. It has no effect after a later one, because a commit with an unknown outcome may take effect late.
func (d *documents) save(ctx context.Context, c *client, id int) error {
	d.lastVersion++
	version := d.lastVersion
	sql := fmt.Sprintf("insert into documents values (%d, %d, $1) on conflict (id) do update set version = %[2]d, body = $1 where documents.version < %[2]d", id, version)
	err := c.do(ctx, sql, func(ctx context.Context) error {
		_, err := c.session.Run(ctx, sql, value.NewText(documentBody(version)))
		return err
	})
	if err == nil {
		d.acknowledged[id] = version
	}
	return err
}

func (d *documents) check(ctx context.Context, c *client) error {
	rows, err := c.query(ctx, "select id, version, body from documents")
	if err == nil && len(rows) != documentCount {
		c.w.fail("lost write", "%v has %d of %d documents", c.process.m, len(rows), documentCount)
	}
	for _, row := range rows {
		switch id, version := row[0].Int(), row[1].Int(); {
		case version < d.acknowledged[id]:
			c.w.fail("lost write", "%v has version %d of document %d, expected %d", c.process.m, version, id, d.acknowledged[id])
		case row[2].Text() != documentBody(version):
			c.w.fail("large value", "%v: document %d does not have the body of its version %d", c.process.m, id, version)
		}
	}
	return err
}
