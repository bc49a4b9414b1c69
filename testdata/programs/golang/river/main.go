// Command river runs the migrations of the job queue River, works jobs, and takes the migrations back.
package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
	"github.com/riverqueue/river/rivertype"

	"programs/shop"
)

// A mail is a job. Its first Failures attempts fail.
type mail struct{ To, Failures int }

func (mail) Kind() string { return "mail" }

type worker struct{ river.WorkerDefaults[mail] }

func (worker) Work(_ context.Context, job *river.Job[mail]) error {
	if job.Attempt <= job.Args.Failures {
		return errors.New("mailbox is full")
	}
	return nil
}

func (worker) NextRetry(*river.Job[mail]) time.Time { return time.Now().Add(100 * time.Millisecond) }

const mails = 200

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	pool, err := pgxpool.New(ctx, shop.URL)
	shop.Must("connect", err)
	driver := riverpgxv5.New(pool)
	migrator, err := rivermigrate.New(driver, nil)
	shop.Must("new migrator", err)
	_, err = migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	shop.Must("migrate", err)

	workers := river.NewWorkers()
	river.AddWorker(workers, worker{})
	client, err := river.NewClient(driver, &river.Config{
		Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: 20}}, Workers: workers,
		Logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	shop.Must("new client", err)
	insert(ctx, client, pool)
	manage(ctx, client)
	work(ctx, client)

	_, err = migrator.Migrate(ctx, rivermigrate.DirectionDown, &rivermigrate.MigrateOpts{TargetVersion: -1})
	shop.Must("migrate down", err)
	shop.Done("github.com/riverqueue/river", "migrations up and down, unique, scheduled and failing jobs, cancel, retry, pause")
}

// insert inserts as many jobs as mails says, in each of River's ways.
func insert(ctx context.Context, client *river.Client[pgx.Tx], pool *pgxpool.Pool) {
	unique := &river.InsertOpts{UniqueOpts: river.UniqueOpts{ByArgs: true}, Tags: []string{"once"}}
	for _, duplicate := range []bool{false, true} {
		r, err := client.Insert(ctx, mail{To: -1, Failures: 2}, unique)
		shop.Must("insert a unique job", err)
		shop.Equal("skipped as a duplicate", r.UniqueSkippedAsDuplicate, duplicate)
	}
	shop.Must("insert a scheduled job", pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		_, err := client.InsertTx(ctx, tx, mail{To: -2}, &river.InsertOpts{ScheduledAt: time.Now().Add(time.Second)})
		return err
	}))
	var many []river.InsertManyParams
	for i := range mails - 2 {
		many = append(many, river.InsertManyParams{Args: mail{To: i}})
	}
	_, err := client.InsertMany(ctx, many[:100])
	shop.Must("insert many", err)
	_, err = client.InsertManyFast(ctx, many[100:])
	shop.Must("insert many by COPY", err)
}

// manage cancels, retries and deletes a job.
func manage(ctx context.Context, client *river.Client[pgx.Tx]) {
	r, err := client.Insert(ctx, mail{To: -3}, nil)
	shop.Must("insert", err)
	job, err := client.JobCancel(ctx, r.Job.ID)
	shop.Must("cancel", err)
	shop.Equal("state after cancel", job.State, rivertype.JobStateCancelled)
	job, err = client.JobRetry(ctx, job.ID)
	shop.Must("retry", err)
	shop.Equal("state after retry", job.State, rivertype.JobStateAvailable)
	_, err = client.JobDelete(ctx, job.ID)
	shop.Must("delete", err)
}

// work runs the client until all jobs are completed.
func work(ctx context.Context, client *river.Client[pgx.Tx]) {
	completed, unsubscribe := client.Subscribe(river.EventKindJobCompleted)
	defer unsubscribe()
	shop.Must("start", client.Start(ctx))
	for range mails {
		select {
		case <-completed:
		case <-ctx.Done():
			shop.Must("wait for jobs", ctx.Err())
		}
	}
	shop.Must("pause", client.QueuePause(ctx, river.QueueDefault, nil))
	shop.Must("resume", client.QueueResume(ctx, river.QueueDefault, nil))
	shop.Must("stop", client.Stop(ctx))
	list, err := client.JobList(ctx, river.NewJobListParams().States(rivertype.JobStateCompleted).First(2*mails))
	shop.Must("list", err)
	shop.Equal("completed jobs", len(list.Jobs), mails)
	shop.Equal("errors of the first job", len(list.Jobs[0].Errors), 2)
}
