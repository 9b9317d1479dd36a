// Measures Tern's queries, events and HTTP API beside etcd and NATS JetStream: ./dev bench http
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

var (
	ternProgram = flag.String("tern", "tern", "the Tern binary")
	baseline    = flag.String("baseline", "", "compare with this Tern binary instead of etcd and NATS")
	etcdProgram = flag.String("etcd", "etcd", "the etcd binary")
	natsProgram = flag.String("nats", "nats-server", "the NATS binary")
	directory   = flag.String("dir", "/var/tmp", "parent directory for the members' data")
	rounds      = flag.Int("rounds", 5, "number of rounds")
	seconds     = flag.Float64("seconds", 1, "duration of each measurement")
	callers     = flag.Int("callers", 1000, "number of concurrent callers in Go")
	idle        = flag.Int("idle", 10000, "number of idle HTTP connections")
	asJSON      = flag.Bool("json", false, "print all rounds and the ratios as one JSON object")
)

// A system is a running cluster. Each call measures one round.
type system func(context.Context, figures) error

func main() {
	flag.Parse()
	if flag.NArg() > 0 || *rounds < 1 || *callers < 1 || *idle < 0 || !(*seconds >= 0.01 && *seconds <= 60) {
		fmt.Fprintln(os.Stderr, "bench: pass only flags, with positive counts and --seconds from 0.01 to 60")
		os.Exit(2)
	}
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run() (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	var all servers
	defer func() { all.close(err != nil && ctx.Err() == nil) }()
	if err := all.open(*directory); err != nil {
		return err
	}
	var systems []system
	starts := []func(context.Context, *servers) (system, error){startTern, startBare, startEtcd, startNATS}
	if *baseline != "" {
		starts = append(starts[:1], startBaseline)
	}
	for _, start := range starts {
		started, err := start(ctx, &all)
		if err != nil {
			return err
		}
		systems = append(systems, started)
	}
	results := figures{}
	for round := 0; round < *rounds; round++ {
		fmt.Fprintf(os.Stderr, "round %d of %d\n", round+1, *rounds)
		for i := range systems {
			syscall.Sync() // No system pays for the writes that another has left unsynced.
			limited, cancel := context.WithTimeout(ctx, 2*time.Minute+20*duration())
			err := systems[(round+i)%len(systems)](limited, results)
			cancel()
			if err != nil {
				return err
			}
		}
	}
	return report(results)
}
