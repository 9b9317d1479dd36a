package ternhttp

// This file chooses among the addresses of a name, some of which may not serve.

import (
	"context"
	"net"
	"sort"
	"sync"
	"time"
)

const (
	addressTimeout     = time.Second // for an address that is not a name's last
	maxFailedAddresses = 64
)

type dialer struct {
	timeout time.Duration
	mutex   sync.Mutex
	failed  []string // IP:PORT, with the latest failure last
}

// dial begins with the addresses that have not failed, and ends with the one that failed last.
func (d *dialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	found, err := net.DefaultResolver.LookupHost(ctx, host)
	for i := range found {
		found[i] = net.JoinHostPort(found[i], port)
	}
	d.mutex.Lock()
	sort.SliceStable(found, func(a, b int) bool { return d.rank(found[a]) < d.rank(found[b]) })
	d.mutex.Unlock()
	for i, each := range found {
		var share net.Dialer
		if i < len(found)-1 {
			if share.Timeout = d.timeout / time.Duration(len(found)); share.Timeout > addressTimeout {
				share.Timeout = addressTimeout
			}
		}
		var connection net.Conn
		if connection, err = share.DialContext(ctx, network, each); err == nil {
			return connection, nil
		}
		d.noteFailure(each)
	}
	return nil, err
}

func (d *dialer) noteFailure(address string) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if i := d.rank(address); i >= 0 {
		d.failed = append(d.failed[:i], d.failed[i+1:]...)
	}
	if d.failed = append(d.failed, address); len(d.failed) > maxFailedAddresses {
		d.failed = d.failed[1:]
	}
}

// rank is -1 for an address that has not failed. The mutex must be held.
func (d *dialer) rank(address string) int {
	for i, each := range d.failed {
		if each == address {
			return i
		}
	}
	return -1
}
