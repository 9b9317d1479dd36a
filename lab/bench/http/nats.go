package main

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

const (
	stream = "events"
	window = 4096 // as in Tern's native client
)

func startNATS(ctx context.Context, s *servers) (system, error) {
	addresses, routes := s.addresses(""), s.addresses("nats://")
	members := map[string]nats.JetStreamContext{}
	for id, address := range addresses {
		name := fmt.Sprint("nats", id)
		host, port, _ := net.SplitHostPort(address)
		if err := s.start(name, *natsProgram, "--name", name, "--addr", host, "--port", port,
			"--jetstream", "--store_dir", s.path(name), "--cluster_name", "bench",
			"--cluster", routes[id], "--routes", strings.Join(routes, ",")); err != nil {
			return nil, err
		}
		if err := await(ctx, name, func(context.Context) error {
			connection, err := nats.Connect(address)
			if err == nil {
				members[name], err = connection.JetStream(nats.PublishAsyncMaxPending(window))
			}
			return err
		}); err != nil {
			return nil, err
		}
	}
	var leader nats.JetStreamContext
	findLeader := func(ctx context.Context) error {
		config := nats.StreamConfig{Name: stream, Replicas: clusterSize, Storage: nats.FileStorage}
		info, err := members["nats0"].AddStream(&config, nats.Context(ctx))
		if err != nil {
			return err
		}
		if info.Cluster == nil || members[info.Cluster.Leader] == nil {
			return fmt.Errorf("the stream %q has no leader", stream)
		}
		leader = members[info.Cluster.Leader]
		return nil
	}
	return func(ctx context.Context, f figures) error {
		if err := await(ctx, "JetStream", findLeader); err != nil {
			return err
		}
		return f.measure([]measurement{
			{"JetStream live events/s", func(request) (float64, error) { return liveEvents(ctx, leader) }, nil},
			{"JetStream stored events/s", func(request) (float64, error) { return storedEvents(ctx, leader) }, nil},
		})
	}, await(ctx, "JetStream", findLeader)
}

// subscribe uses an ordered consumer, which acknowledges nothing, like a reader of Tern's events.
func subscribe(js nats.JetStreamContext, from nats.SubOpt) (*nats.Subscription, error) {
	return js.SubscribeSync(stream, nats.OrderedConsumer(), from)
}

// receive returns the rate of up to limit events, and ends the subscription.
func receive(ctx context.Context, subscription *nats.Subscription, limit uint64) (float64, error) {
	defer subscription.Unsubscribe()
	count, begin := uint64(0), time.Now()
	for ; count == 0 || count < limit && time.Since(begin) < duration(); count++ {
		if _, err := subscription.NextMsgWithContext(ctx); err != nil {
			return 0, err
		}
	}
	return float64(count) / time.Since(begin).Seconds(), nil
}

func liveEvents(ctx context.Context, js nats.JetStreamContext) (float64, error) {
	subscription, err := subscribe(js, nats.DeliverNew())
	if err != nil {
		return 0, err
	}
	running, stop := context.WithCancel(ctx)
	published := make(chan error)
	go func() {
		var err error
		for data := make([]byte, messageSize); err == nil && running.Err() == nil; {
			_, err = js.PublishAsync(stream, data, nats.StallWait(10*time.Second))
		}
		stop()
		published <- err
	}()
	rate, err := receive(running, subscription, ^uint64(0))
	stop()
	if err := <-published; err != nil {
		return 0, err
	}
	select {
	case <-js.PublishAsyncComplete():
		return rate, err
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func storedEvents(ctx context.Context, js nats.JetStreamContext) (float64, error) {
	info, err := js.StreamInfo(stream)
	if err != nil {
		return 0, err
	}
	subscription, err := subscribe(js, nats.DeliverAll())
	if err != nil {
		return 0, err
	}
	return receive(ctx, subscription, info.State.Msgs)
}
