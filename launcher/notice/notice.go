// Package notice asks a cloud whether it will soon take this machine away. The protocol is that of
// Azure's Scheduled Events.
package notice

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

const (
	interval = time.Second
	// firstAnswerTime is long because the first request switches Azure's service on.
	firstAnswerTime = 2 * time.Minute
	answerTime      = 5 * time.Second
	// nameTime is how long the server may take to name this machine before the hostname is used.
	nameTime = 3 * time.Second
	// maxFailures is how many requests may fail in a row without a warning, once one has succeeded.
	maxFailures = 5
)

// ParseURL parses the address of the events.
func ParseURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || strings.Contains(text, " ") {
		return nil, errors.New("use a URL of the form http://HOST/PATH, without user or password")
	}
	return u, nil
}

type event struct {
	EventType, EventStatus string
	Resources              []string
}

// takes reports whether the event takes one of the named machines away. Freeze is only a pause.
func (e event) takes(names []string) bool {
	if strings.EqualFold(e.EventType, "Freeze") || hasFold([]string{"Canceled", "Completed"}, e.EventStatus) {
		return false
	}
	return slices.ContainsFunc(names, func(name string) bool { return hasFold(e.Resources, name) })
}

func hasFold(list []string, s string) bool {
	return slices.ContainsFunc(list, func(o string) bool { return strings.EqualFold(o, s) })
}

// Await asks every second until an event takes this machine away, and returns the event's type. It
// calls warn once for each period without valid answers.
func Await(ctx context.Context, address string, warn func(error)) (string, error) {
	u, err := ParseURL(address)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	tick := time.NewTicker(interval)
	defer tick.Stop()
	var names func() []string
	limit, failures := firstAnswerTime, maxFailures // a wrong address is reported at once
	for {
		events, err := askEvents(ctx, u, limit)
		if err == nil {
			limit, failures = answerTime, 0
			if names == nil {
				names = lookUpNames(ctx, *u)
			}
		} else if failures++; failures == maxFailures+1 && ctx.Err() == nil {
			warn(err)
		}
		for _, e := range events {
			if e.takes(names()) {
				return cmp.Or(e.EventType, "unknown type"), nil
			}
		}
		select {
		case <-ctx.Done():
			return "", ctx.Err()
		case <-tick.C:
		}
	}
}

func askEvents(ctx context.Context, u *url.URL, limit time.Duration) ([]event, error) {
	body, err := get(ctx, u, limit)
	if err != nil {
		return nil, err
	}
	var answer struct{ Events []event }
	if err := json.Unmarshal(body, &answer); err != nil {
		return nil, fmt.Errorf("the answer is not a list of events: %w", err)
	}
	return answer.Events, nil
}

// lookUpNames asks the server for this machine's name in the background, until it gets one. The
// function returns that name, or else the hostname with and without its domain.
func lookUpNames(ctx context.Context, server url.URL) func() []string {
	server.Path, server.RawQuery = "/metadata/instance/compute/name", "api-version=2021-02-01&format=text"
	var known atomic.Pointer[string]
	first, answered := context.WithTimeout(ctx, nameTime)
	go func() {
		defer answered()
		for {
			body, err := get(ctx, &server, firstAnswerTime)
			if name := strings.Trim(string(body), "\" \r\n"); err == nil && name != "" && !strings.ContainsAny(name, "{[< \n") {
				known.Store(&name)
				return
			}
			answered()
			select {
			case <-ctx.Done():
				return
			case <-time.After(nameTime):
			}
		}
	}()
	return func() []string {
		<-first.Done()
		if name := known.Load(); name != nil {
			return []string{*name}
		}
		host, _ := os.Hostname()
		short, _, _ := strings.Cut(host, ".")
		return []string{host, short}
	}
}
