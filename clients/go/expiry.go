package ternhttp

// This file ends the requests that outlast Config.Timeout. They all have the same timeout, so one
// timer serves them in their order, which is much cheaper than a timer for each.

import "time"

// watch needs the mutex. The request leaves the list when it finishes.
func (c *Client) watch(r *request) {
	r.deadline, r.watchers, r.watched = time.Now().Add(c.config.Timeout), &c.watched, c.watched.PushBack(r)
	if !c.hasTimer {
		c.hasTimer = true
		time.AfterFunc(c.config.Timeout, c.expire)
	}
}

func (c *Client) expire() {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for c.watched.Len() > 0 {
		oldest := c.watched.Front().Value.(*request)
		if left := time.Until(oldest.deadline); left > 0 {
			time.AfterFunc(left, c.expire)
			return
		}
		c.abandon(oldest, nil)
	}
	c.hasTimer = false
}
