package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// tenants are one client for each space, at the first or second node. Each holds a watch, and renews a lease as etcd's client does.
type tenants struct {
	cluster                  *cluster
	ctx                      context.Context
	endedWatches, lostLeases int64
}

var spaceClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}

// callSpace repeats a call of the JSON gateway at the first or second node until it succeeds. The caller closes the body.
func (c *cluster) callSpace(ctx context.Context, space int, path, body string) (io.ReadCloser, error) {
	for ; ctx.Err() == nil; sleep(50 * time.Millisecond) {
		request, _ := http.NewRequestWithContext(ctx, http.MethodPost, c.clientURL(space%2)+path, strings.NewReader(body))
		request.Host = fmt.Sprintf("s%d.kv.test", space)
		if response, err := spaceClient.Do(request); err == nil {
			if response.StatusCode == http.StatusOK {
				return response.Body, nil
			}
			_ = response.Body.Close()
		}
	}
	return nil, ctx.Err()
}

// askSpace does so for at most five minutes, and decodes the response.
func (c *cluster) askSpace(ctx context.Context, space int, path, body string, response any) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	stream, err := c.callSpace(ctx, space, path, body)
	if err != nil {
		return fmt.Errorf("the space s%d has not answered %s for five minutes", space, path)
	}
	defer stream.Close()
	text, _ := io.ReadAll(stream)
	return json.Unmarshal(text, response)
}

func (t *tenants) start(ctx context.Context, space int) error {
	go t.watch(space)
	if *leaseTTL == 0 {
		return t.cluster.putInSpace(ctx, space)
	}
	var lease struct{ ID string }
	err := t.cluster.askSpace(ctx, space, "/v3/lease/grant", fmt.Sprintf(`{"TTL": %d}`, *leaseTTL), &lease)
	if err == nil {
		go t.renew(space, lease.ID)
	}
	return err
}

func (t *tenants) watch(space int) {
	for ; t.ctx.Err() == nil; sleep(time.Second) {
		if events, err := t.cluster.callSpace(t.ctx, space, "/v3/watch", `{"create_request": {"key": "aw=="}}`); err == nil {
			_, _ = io.Copy(io.Discard, events)
			_ = events.Close()
			atomic.AddInt64(&t.endedWatches, 1)
		}
	}
}

func (t *tenants) renew(space int, lease string) {
	for ; t.ctx.Err() == nil; sleep(time.Duration(*leaseTTL) * time.Second / 3) {
		var response struct{ Result *struct{ TTL string } }
		err := t.cluster.askSpace(t.ctx, space, "/v3/lease/keepalive", fmt.Sprintf(`{"ID": %q}`, lease), &response)
		if err == nil && response.Result != nil && response.Result.TTL == "" {
			atomic.AddInt64(&t.lostLeases, 1)
			return
		}
	}
}
