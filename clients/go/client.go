// Package ternhttp is a client for the HTTP API of a Tern cluster.
//
//	client, err := ternhttp.New(ternhttp.Config{Members: []string{"alpha:8080", "beta:8080"}})
//	if err != nil {
//		return err
//	}
//	defer client.Close()
//	reply, err := client.Call(ctx, []byte("deposit 10"))
package ternhttp

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
)

// Config describes a client. Only Members is required.
type Config struct {
	// Members are the addresses of the HTTP API, as HOST:PORT or URLs. An element may be a list
	// with commas, such as the value of a flag.
	Members []string
	// TLS holds the authority and any client certificate.
	TLS *tls.Config
	// User and Secret are for Basic authentication.
	User, Secret string
	// Timeout limits a request whose context has no deadline. The default is 30 seconds.
	Timeout time.Duration
	// AttemptTimeout limits the wait for one member. The default is 5 seconds.
	AttemptTimeout time.Duration
	// KeyLifetime is how long the service keeps an idempotency key. Retries stop after half of it.
	// The default is 10 minutes.
	KeyLifetime time.Duration
	// Transport replaces the client's connections, and its use of TLS and of the proxy variables.
	Transport http.RoundTripper
}

// Client is a client of one cluster. It is safe for concurrent use.
type Client struct {
	config    Config
	members   []string
	transport http.RoundTripper
	dialer    *dialer
	lifetime  context.Context
	stop      context.CancelFunc
	stamps    stamps

	mutex                   sync.Mutex
	calls, queries, singles queue
	singleCalls             queue
	preferred               int
	lastFailure             string
}

// New returns a client, which connects when it is first used.
func New(config Config) (*Client, error) {

	if config.Timeout < 0 || config.AttemptTimeout < 0 || config.KeyLifetime < 0 {
		return nil, errors.New("tern: the timeouts and KeyLifetime must not be negative")
	}
	setDefault(&config.Timeout, 30*time.Second)
	setDefault(&config.AttemptTimeout, 5*time.Second)
	setDefault(&config.KeyLifetime, 10*time.Minute)
	if config.AttemptTimeout > config.KeyLifetime/2 {
		config.AttemptTimeout = config.KeyLifetime / 2
	}
	dialer := &dialer{timeout: config.AttemptTimeout}
	c := &Client{
		config: config,
		dialer: dialer,
		transport: &http.Transport{
			Proxy:               http.ProxyFromEnvironment,
			DialContext:         dialer.dial,
			TLSClientConfig:     config.TLS.Clone(),
			TLSHandshakeTimeout: config.AttemptTimeout,
			MaxIdleConnsPerHost: 2 * (batchLanes + singleLanes),
			IdleConnTimeout:     time.Minute,
			DisableCompression:  true,
		},
		calls:   queue{maxLanes: batchLanes, maxItems: maxBatchItems, isKeyed: true, isBatched: true},
		queries: queue{maxLanes: batchLanes, maxItems: maxBatchItems, isBatched: true},
		singles: queue{maxLanes: singleLanes, maxItems: 1},

		singleCalls: queue{maxLanes: singleLanes, maxItems: 1, isKeyed: true},
	}
	if config.Transport != nil {
		c.transport = config.Transport
	}
	for _, entry := range strings.Split(strings.Join(config.Members, ","), ",") {
		if entry = strings.TrimSpace(entry); entry == "" {
			continue
		}
		member, err := memberURL(memberIDPattern.ReplaceAllString(entry, ""), config.TLS != nil)
		if err != nil {
			return nil, err
		}
		c.members = append(c.members, member)
	}
	if len(c.members) == 0 {
		return nil, errors.New("tern: the list of members is empty")
	}
	c.lifetime, c.stop = context.WithCancel(context.Background())
	return c, nil
}

func setDefault(setting *time.Duration, value time.Duration) {
	if *setting == 0 {
		*setting = value
	}
}

func memberURL(address string, hasTLS bool) (string, error) {
	scheme := "http"
	if hasTLS {
		scheme = "https"
	}
	if !strings.Contains(address, "://") {
		address = scheme + "://" + address
	}
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || strings.ContainsAny(address, "@?#,") ||
		u.Scheme != scheme && u.Scheme != "https" {
		return "", errors.New("tern: each member must be HOST:PORT or a URL without credentials, " +
			"which must begin with https:// if TLS is set")
	}
	return strings.TrimRight(address, "/"), nil
}

// Close fails unfinished and later requests with the code "closed". It always returns nil.
func (c *Client) Close() error {
	c.stop()
	c.closeIdleConnections()
	return nil
}

// closeIdleConnections leaves the caller's transport alone, which others may share.
func (c *Client) closeIdleConnections() {
	if c.config.Transport == nil {
		c.transport.(*http.Transport).CloseIdleConnections()
	}
}

// Call applies a command once and returns its reply. Concurrent calls travel in batches.
func (c *Client) Call(ctx context.Context, command []byte) ([]byte, error) {
	reply, _, err := c.run(ctx, &c.calls, &callRoute, command)
	return reply, err
}

// CallWithKey is Call with an idempotency key, and is not batched. Of all calls with the same key,
// from any process, only one is applied, and the others get its result.
func (c *Client) CallWithKey(ctx context.Context, key string, command []byte) ([]byte, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	keyed := callRoute
	keyed.headers = map[string]string{"Idempotency-Key": key}
	reply, _, err := c.run(ctx, &c.singles, &keyed, command)
	return reply, err
}

func checkKey(key string) error {
	if keyPattern.MatchString(key) {
		return nil
	}
	return invalid("%q is not a key of 1 to 255 printable ASCII characters without spaces at its ends", key)
}

// Query makes a linearizable read. Concurrent queries travel in batches.
func (c *Client) Query(ctx context.Context, query []byte) ([]byte, error) {
	reply, _, err := c.run(ctx, &c.queries, &queryRoute, query)
	return reply, err
}

// Read makes a query, and also returns the cursor from which Events follows its reply. The cursor
// is empty if the service has no events.
func (c *Client) Read(ctx context.Context, query []byte) ([]byte, Cursor, error) {
	reply, r, err := c.run(ctx, &c.singles, &queryRoute, query)
	return reply, r.cursor, err
}

var (
	callRoute  = route{method: http.MethodPost, path: "/v1/call", maxBody: maxBody, writes: true}
	queryRoute = route{method: http.MethodPost, path: "/v1/query", maxBody: maxQuery}
)
