package main

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math"
	"os"
	"path/filepath"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// An etcdStore keeps a record in one key. Reads are linearizable, which is etcd's default.
type etcdStore struct{ client *clientv3.Client }

// connectEtcd connects to a running cluster at an address such as etcd://user:password@db1:2379,db2:2379.
func connectEtcd(_ context.Context, address string) (database, error) {
	var config clientv3.Config
	hosts := strings.TrimPrefix(address, "etcd://")
	if i := strings.LastIndexByte(hosts, '@'); i >= 0 {
		config.Username, config.Password, _ = strings.Cut(hosts[:i], ":")
		hosts = hosts[i+1:]
	}
	config.Endpoints = strings.Split(hosts, ",")
	return openEtcd(config)
}

// openEtcd returns a database on an etcd client, which logs nothing and accepts responses of up to 2 GiB.
func openEtcd(config clientv3.Config) (database, error) {
	config.Logger, config.MaxCallRecvMsgSize = zap.NewNop(), math.MaxInt32 // clients get the errors
	config.DialTimeout = connectTimeout
	client, err := clientv3.New(config)
	if err != nil {
		return nil, err
	}
	return &keyValueDB{store: etcdStore{client}}, nil
}

// startEtcd starts the installed etcd in the sandbox and connects to it.
func startEtcd(ctx context.Context, box *sandbox) (database, error) {
	program, err := findProgram("etcd", "etcd-server")
	if err != nil {
		return nil, err
	}
	// The name of a socket must look like a host and a port. etcd creates it in its working directory.
	const clients, peers = "clients:0", "peers:0"
	args := []string{
		"--data-dir=" + box.data, "--listen-client-urls=unix://" + clients, "--advertise-client-urls=unix://" + clients,
		"--listen-peer-urls=unix://" + peers, "--initial-advertise-peer-urls=unix://" + peers, "--initial-cluster=default=unix://" + peers,
		"--enable-grpc-gateway=false",
		// By default etcd keeps all versions, and refuses writes at 2 GiB.
		"--auto-compaction-retention=1m", "--quota-backend-bytes=8589934592",
	}
	socket := filepath.Join(box.sockets, clients)
	return box.start(ctx, program, args, func(context.Context) (database, error) {
		if _, err := os.Stat(socket); err != nil { // the client would wait for it
			return nil, err
		}
		return openEtcd(clientv3.Config{Endpoints: []string{"unix://" + socket}})
	})
}

func (s etcdStore) close() { _ = s.client.Close() }

// describe returns the version and the number of voters. It assumes durable commits: etcd syncs them, and does not
// report its test switch --unsafe-no-fsync.
func (s etcdStore) describe(ctx context.Context) (serverInfo, error) {
	members, err := s.client.MemberList(ctx)
	if err != nil {
		return serverInfo{}, err
	}
	status, err := s.client.Status(ctx, s.client.Endpoints()[0])
	if err != nil {
		return serverInfo{}, err
	}
	info := serverInfo{version: "etcd " + status.Version, fsync: "on", cache: "page cache"}
	for _, m := range members.Members {
		if !m.IsLearner {
			info.copies++
		}
	}
	return info, nil
}

func etcdKey(table, key string) string { return keyPrefix + table + "/" + key }

// read returns the record at a key, nil if there is none.
func (s etcdStore) read(ctx context.Context, table, key string) (record, error) {
	r, err := s.client.Get(ctx, etcdKey(table, key))
	if err != nil || len(r.Kvs) == 0 {
		return nil, err
	}
	return decodeRecord(r.Kvs[0].Value)
}

// scan returns up to limit records of a table, in key order from the key from on.
func (s etcdStore) scan(ctx context.Context, table, from string, limit int) ([]record, error) {
	end := clientv3.GetPrefixRangeEnd(etcdKey(table, ""))
	r, err := s.client.Get(ctx, etcdKey(table, from), clientv3.WithRange(end), clientv3.WithLimit(int64(limit)))
	if err != nil {
		return nil, err
	}
	records := make([]record, len(r.Kvs))
	for i, kv := range r.Kvs {
		if records[i], err = decodeRecord(kv.Value); err != nil {
			return nil, err
		}
	}
	return records, nil
}

func (s etcdStore) count(ctx context.Context, table string) (int64, error) {
	r, err := s.client.Get(ctx, etcdKey(table, ""), clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return 0, err
	}
	return r.Count, nil
}

// insert writes a record unless its key exists, and reports whether it did.
func (s etcdStore) insert(ctx context.Context, table, key string, r record) (bool, error) {
	key = etcdKey(table, key)
	reply, err := s.client.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(key), "=", 0)).Then(clientv3.OpPut(key, encodeRecord(r))).Commit()
	return err == nil && reply.Succeeded, err
}

// update sets some columns of a record, if it exists. It reads the record and repeats a compare-and-swap until that succeeds,
// because etcd cannot change a part of a value. A plain put would lose concurrent updates of other columns.
func (s etcdStore) update(ctx context.Context, table, key string, changes record) error {
	key = etcdKey(table, key)
	first, err := s.client.Get(ctx, key)
	if err != nil {
		return err
	}
	for found := first.Kvs; len(found) > 0; {
		r, err := decodeRecord(found[0].Value)
		if err != nil {
			return err
		}
		maps.Copy(r, changes)
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", found[0].ModRevision)
		reply, err := s.client.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, encodeRecord(r))).Else(clientv3.OpGet(key)).Commit()
		if err != nil || reply.Succeeded {
			return err
		}
		found = reply.Responses[0].GetResponseRange().Kvs
	}
	return nil
}

func (s etcdStore) remove(ctx context.Context, table, key string) error {
	_, err := s.client.Delete(ctx, etcdKey(table, key))
	return err
}

// load writes the records in one etcd transaction, overwriting existing ones.
func (s etcdStore) load(ctx context.Context, table string, records map[string]record) error {
	var puts []clientv3.Op
	for key, r := range records {
		puts = append(puts, clientv3.OpPut(etcdKey(table, key), encodeRecord(r)))
	}
	_, err := s.client.Txn(ctx).Then(puts...).Commit()
	return err
}

// drop deletes all records of a table.
func (s etcdStore) drop(ctx context.Context, table string) error {
	_, err := s.client.Delete(ctx, etcdKey(table, ""), clientv3.WithPrefix())
	return err
}

// encodeRecord encodes the names and values alternately, each with a length prefix.
func encodeRecord(r record) string {
	var b []byte
	for name, value := range r {
		b = append(binary.AppendUvarint(b, uint64(len(name))), name...)
		b = append(binary.AppendUvarint(b, uint64(len(value))), value...)
	}
	return string(b)
}

// decodeRecord decodes an etcd value: column names and values in turn, each after its length.
func decodeRecord(b []byte) (record, error) {
	r := record{}
	for len(b) > 0 {
		var pair [2]string
		for i := range pair {
			length, n := binary.Uvarint(b)
			if n <= 0 || length > uint64(len(b)-n) {
				return nil, errors.New("a value under " + keyPrefix + " was not written by the adapter")
			}
			pair[i], b = string(b[n:n+int(length)]), b[n+int(length):]
		}
		r[pair[0]] = pair[1]
	}
	return r, nil
}
