package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/job/monitor"
	"halorun/ranks/sink"
)

// startMetricsFile starts to write --metrics-file. It returns nil if no file is wanted.
func (o *runOptions) startMetricsFile() (*monitor.Textfile, error) {
	if o.metricsFile == "" {
		return nil, nil
	}
	file, err := monitor.StartTextfile(o.metricsFile, o.Board)
	return file, o.metricsFileError(err)
}

// metricsFileError names the file in err, which may be nil.
func (o *runOptions) metricsFileError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("--metrics-file: %w", &sink.Error{Name: o.metricsFile, Err: err})
}

// parseMetrics parses --metrics.
func (o *runOptions) parseMetrics(c *cli.Context) (err error) {
	if text := c.String("metrics"); text != "" || c.IsSet("metrics") {
		if o.metrics, err = monitor.Address(text); err != nil {
			return wrongFlag("metrics", " %v", err)
		}
	}
	return nil
}

// serve starts the servers for --metrics and 'halorun top'. stop ends them.
func (o *runOptions) serve() (stop func(), err error) {
	var metrics *monitor.Metrics
	if o.metrics != "" {
		if metrics, err = monitor.ServeMetrics(o.metrics, o.Board, o.Launch.Heartbeat); err != nil {
			if op, ok := errors.AsType[*net.OpError](err); ok {
				err = op.Err
			}
			if call, ok := errors.AsType[*os.SyscallError](err); ok {
				err = call.Err
			}
			return nil, startError{fmt.Errorf("--metrics: listen on %s: %w", o.metrics, err)}
		}
		say := o.Log.Debug
		if strings.HasSuffix(o.metrics, ":0") {
			say = o.Log.Info // the system chose the port, so print it
		}
		say("serving metrics at http://" + metrics.Address() + "/metrics")
	}
	server := monitor.Serve(o.Board, func(err error) { o.Log.Debug("'halorun top' cannot watch this job", "error", oneLine(err.Error())) })
	return func() {
		metrics.Close()
		server.Close()
	}, nil
}
