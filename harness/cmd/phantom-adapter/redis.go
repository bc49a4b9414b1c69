package main

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
)

// A redisStore keeps a record in a hash, and the keys of a table in a sorted set for scans, as YCSB's own client does. Scripts make
// operations on both atomic. They use keys that they are not given, so Redis Cluster is not supported.
type redisStore struct{ client *redis.Client }

// connectRedis parses a redis:// address and returns a database for it. The client connects at its first use.
func connectRedis(_ context.Context, address string) (database, error) {
	options, err := redis.ParseURL(address)
	if err != nil { // it would quote the password
		return nil, errors.New("expected an address such as redis://user:password@db1:6379/0")
	}
	return openRedis(options), nil
}

// openRedis returns a database on a Redis client without retries and without a read timeout. It does not connect yet. It
// turns off the client library's log.
func openRedis(options *redis.Options) database {
	logging.Disable() // clients get the errors
	// phantom retries, and has its own timeout.
	options.MaxRetries, options.DialerRetries, options.ReadTimeout, options.ContextTimeoutEnabled = -1, 1, -1, true
	options.PoolSize = 10_000 // a connection for each client that phantom can have
	options.Protocol = 2      // so that the replies of scripts are flat lists
	return &keyValueDB{store: redisStore{redis.NewClient(options)}}
}

// startRedis starts the installed Redis in the sandbox, with a sync for each write, and connects to it.
func startRedis(ctx context.Context, box *sandbox) (database, error) {
	program, err := findProgram("redis-server", "redis-server")
	if err != nil {
		return nil, err
	}
	socket := filepath.Join(box.sockets, "redis")
	args := []string{"--port", "0", "--unixsocket", socket, "--dir", box.data, "--save", "", "--appendonly", "yes", "--appendfsync", "always"}
	return box.start(ctx, program, args, func(context.Context) (database, error) {
		return openRedis(&redis.Options{Network: "unix", Addr: socket}), nil
	})
}

func (s redisStore) close() { _ = s.client.Close() }

// describe returns the version and the durability of writes. It reports one copy, because a write does not wait for
// replicas.
func (s redisStore) describe(ctx context.Context) (serverInfo, error) {
	server := s.client.InfoMap(ctx, "server")
	if server.Err() != nil {
		return serverInfo{}, server.Err()
	}
	info := serverInfo{version: "Redis " + server.Item("Server", "redis_version"), copies: 1, cache: "all data"}
	config, err := s.client.ConfigGet(ctx, "*append*").Result()
	switch {
	case err != nil: // hosted servers refuse CONFIG
	case config["appendonly"] == "yes" && config["appendfsync"] == "always" && config["no-appendfsync-on-rewrite"] != "yes":
		info.fsync = "on"
	default:
		info.fsync = "off"
	}
	return info, nil
}

// redisKeys returns the keys of a record's hash and of its table's sorted set.
func redisKeys(table, key string) []string {
	return []string{keyPrefix + table + "/" + key, keyPrefix + table}
}

// appendFields appends the names and values of a record alternately.
func appendFields(args []any, r record) []any {
	for name, value := range r {
		args = append(args, name, value)
	}
	return args
}

var (
	insertScript = redis.NewScript(`
		if redis.call('zadd', KEYS[2], 'nx', 0, ARGV[1]) == 0 then return 0 end
		redis.call('hset', KEYS[1], unpack(ARGV, 2))
		return 1`)
	updateScript = redis.NewScript(`
		if redis.call('exists', KEYS[1]) == 1 then redis.call('hset', KEYS[1], unpack(ARGV)) end
		return 0`)
	scanScript = redis.NewScript(`
		local records = {}
		for i, key in ipairs(redis.call('zrangebylex', KEYS[2], '[' .. ARGV[1], '+', 'limit', 0, ARGV[2])) do
			records[i] = redis.call('hgetall', KEYS[1] .. key)
		end
		return records`)
	// dropScript removes some records, and returns their number. All at once would block the server.
	dropScript = redis.NewScript(`
		local popped = redis.call('zpopmin', KEYS[2], 1000)
		for i = 1, #popped, 2 do redis.call('del', KEYS[1] .. popped[i]) end
		return #popped / 2`)
)

// read returns the record at key, nil if there is none.
func (s redisStore) read(ctx context.Context, table, key string) (record, error) {
	r, err := s.client.HGetAll(ctx, redisKeys(table, key)[0]).Result()
	if len(r) == 0 {
		return nil, err
	}
	return r, err
}

// scan returns up to limit records of a table, in key order from the key from on. It runs scanScript on the server.
func (s redisStore) scan(ctx context.Context, table, from string, limit int) ([]record, error) {
	hashes, err := scanScript.Run(ctx, s.client, redisKeys(table, ""), from, limit).Slice()
	records := make([]record, len(hashes))
	for i, hash := range hashes {
		records[i] = record{}
		for fields := hash.([]any); len(fields) > 1; fields = fields[2:] {
			records[i][fields[0].(string)] = fields[1].(string)
		}
	}
	return records, err
}

func (s redisStore) count(ctx context.Context, table string) (int64, error) {
	return s.client.ZCard(ctx, redisKeys(table, "")[1]).Result()
}

// insert writes a record unless its key exists, and reports whether it did.
func (s redisStore) insert(ctx context.Context, table, key string, r record) (bool, error) {
	return insertScript.Run(ctx, s.client, redisKeys(table, key), appendFields([]any{key}, r)...).Bool()
}

// update sets some fields of a record. It does nothing if the key does not exist.
func (s redisStore) update(ctx context.Context, table, key string, changes record) error {
	return updateScript.Run(ctx, s.client, redisKeys(table, key)[:1], appendFields(nil, changes)...).Err()
}

// remove deletes a record's hash and its key in the table's sorted set, in one transaction.
func (s redisStore) remove(ctx context.Context, table, key string) error {
	keys := redisKeys(table, key)
	_, err := s.client.TxPipelined(ctx, func(p redis.Pipeliner) error {
		p.Del(ctx, keys[0])
		p.ZRem(ctx, keys[1], key)
		return nil
	})
	return err
}

// load writes the records in one Redis transaction, whether or not they exist.
func (s redisStore) load(ctx context.Context, table string, records map[string]record) error {
	_, err := s.client.TxPipelined(ctx, func(p redis.Pipeliner) error {
		for key, r := range records {
			keys := redisKeys(table, key)
			p.HSet(ctx, keys[0], appendFields(nil, r)...)
			p.ZAdd(ctx, keys[1], redis.Z{Member: key})
		}
		return nil
	})
	return err
}

// drop deletes all records of a table, 1,000 at a time.
func (s redisStore) drop(ctx context.Context, table string) error {
	for {
		if n, err := dropScript.Run(ctx, s.client, redisKeys(table, "")).Int(); err != nil || n == 0 {
			return err
		}
	}
}
