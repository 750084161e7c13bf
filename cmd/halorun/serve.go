package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/internal/orders"
	"halorun/cmd/internal/server"
	"halorun/cmd/internal/server/pool"
	"halorun/cmd/internal/server/store"
	"halorun/internal/option"
	"halorun/internal/platform"
	"halorun/internal/readable"
	"halorun/internal/sleep"
	"halorun/internal/table"
	"halorun/job"
	"halorun/job/monitor"
	"halorun/launcher"
	"halorun/launcher/jobs"
	"halorun/launcher/signals"
	"halorun/ranks"
	"halorun/ranks/folder"
)

func serveCommand() *cli.Command {
	silence := reworded("heartbeat-timeout", "give up a host, rank or other server after `D` of silence, at least 300ms")
	restarts := reworded("max-restarts", "replace each rank at most `N` times an hour, and then start all ranks again")
	silence.Value, restarts.Value = 10*time.Second, 60

	return &cli.Command{
		Name:  "serve",
		Usage: "apply operations to images that other programs send over HTTP",
		Description: "Ranks start once and wait for images. " +
			"docs/production/serve.md describes the interface, which the server also describes at /v1/openapi.json. " +
			"SIGTERM ends the server after it has finished the images that ranks have begun. The next server continues with the others.",
		Flags: cmdline.Declare([]option.Flag{
			{Name: "listen", Value: "127.0.0.1:8080", Usage: "answer requests at `ADDR`; :8080: only this machine, 0.0.0.0:8080: all networks"},
			{Name: "data-dir", Usage: "keep accepted images and their results in `DIR`", Default: "~/.local/state/halorun/serve"},
			{Name: "index", Usage: "let all clients search and download the images of the index `FILE`, which may be updated at any time"},
			declaration("standby"),
		}, clientFlags(), []option.Flag{
			{Name: "base-path", Usage: "let a proxy show the server below `PATH`, such as /images"},
			{Name: "tls-cert", Usage: "use HTTPS with the certificate in `FILE` (PEM), which may be renewed at any time"},
			{Name: "tls-key", Usage: "private key of the certificate, in `FILE` (PEM)"},
		}, serveLimitFlags(), withOwn(flagsWith(option.Serve),
			reworded("threads", "compute `T` images at a time in each rank"), silence, restarts,
		)),
		Action: withoutArguments("serve", func(c *cli.Context) error {
			s, err := parseServer(c)
			if err != nil {
				return err
			}
			if name := c.String("index"); name != "" {
				if err := onlyLocal("--index", name); err != nil {
					return blame("index", err)
				}
				if s.config.Index, err = server.OpenIndex(name, s.log); err != nil {
					return startError{fmt.Errorf("--index: %v", err)}
				}
				defer s.config.Index.Close()
			}
			return s.run(c.Context)
		}),
	}
}

// clientFlags returns the flags that say who may use a server.
func clientFlags() []option.Flag {
	return []option.Flag{
		{Name: "token-file", Usage: "let in only the clients in `FILE`, which has a line NAME TOKEN for each"},
		{Name: "allow-anyone", Value: false, Usage: "let everybody in who can reach the server"},
		{Name: "public-name", Value: []string{}, Usage: "accept requests to the host `NAME`, besides localhost and addresses; can be repeated"},
	}
}

// serveLimitFlags returns the flags for the limits that users are most likely to change.
func serveLimitFlags() []option.Flag {
	l := server.DefaultLimits()
	size := func(name, value, usage string) option.Flag {
		return option.Flag{Name: name, Value: value, Usage: usage, Limits: option.Matching(sizeForm, sizePattern)}
	}
	return []option.Flag{
		size("max-bytes", "64GiB", "refuse an image of more than `SIZE`"),
		{Name: "max-pixels", Value: l.Pixels, Usage: "refuse an image or a result of more than `P` pixels", Limits: declaration("max-pixels").Limits},
		{
			Name: "max-ops", Value: l.Operations, Usage: "refuse more than `N` operations on an image",
			Limits: option.Within("the number of operations", 1, option.NoLimit),
		},
		{Name: "max-time", Value: l.Time, Usage: "give up an image that a rank has computed for `D`", Limits: atLeast(1)},
		{
			Name: "max-pictures", Value: l.ClientImages, Usage: "keep at most `N` images for a client",
			Limits: option.Within("the number of images", 1, option.NoLimit),
		},
		size("max-stored", "1TiB", "keep at most `SIZE` of images and results for a client"),
		{
			Name: "max-queue", Value: l.Queue, Usage: "let at most `N` images of all clients wait",
			Limits: option.Within("the number of images", 1, option.NoLimit),
		},
		size("min-free", "1GiB", "accept no images and keep no results that leave less than `SIZE` of the disk free"),
		{
			Name: "keep", Value: l.Keep, Usage: "delete results `D` after the last image of their job has ended",
			Limits: atLeast(time.Second),
		},
	}
}

// serveOptions holds the parsed command line of halorun serve.
type serveOptions struct {
	address       string
	dir           string
	standby       bool
	config        server.Config
	pool          pool.Config
	hosts         hostOptions
	fleetStarters []fleetStarter
	log           *slog.Logger
}

func parseServer(c *cli.Context) (*serveOptions, error) {
	s := &serveOptions{dir: c.String("data-dir"), standby: c.Bool("standby")}
	var err error
	if s.address, err = monitor.Address(c.String("listen")); err != nil {
		return nil, wrongFlag("listen", " %v", err)
	}
	if s.dir == "" {
		root, err := jobs.Root()
		if err != nil {
			return nil, usage("no data folder is known; name one with --data-dir")
		}
		s.dir = filepath.Join(filepath.Dir(root), "serve")
	}
	if s.dir, err = platform.Abs(s.dir); err != nil {
		return nil, err
	}
	if s.config.BasePath, err = server.ParseBasePath(c.String("base-path")); err != nil {
		return nil, wrongFlag("base-path", " %q: %w", c.String("base-path"), err)
	}
	if err := s.parseClients(c); err != nil {
		return nil, err
	}
	if s.config.TLS, err = parseTLS(c.String("tls-cert"), c.String("tls-key")); err != nil {
		return nil, err
	}
	if err := s.parseLimits(c); err != nil {
		return nil, err
	}
	if err := s.parseRanks(c); err != nil {
		return nil, err
	}
	if s.log, err = serverLog(c); err != nil {
		return nil, err
	}
	warnIfReadable(s.log, "token-file", c.String("token-file"))
	warnIfReadable(s.log, "tls-key", c.String("tls-key"))
	if len(s.config.Names) > 0 && len(s.config.Tokens) == 0 && !c.Bool("allow-anyone") {
		s.log.Warn(oneLine("everybody who reaches " + s.config.Names[0] + " gets in as one client, and can see and delete the images of all; " +
			"add --token-file, or --allow-anyone if that is intended"))
	}
	s.config.Log, s.pool.Log, s.config.Heartbeat = s.log, s.log, s.pool.Launch.Heartbeat
	return s, nil
}

// warnIfReadable warns if the mode of a file with a secret lets all users read it.
func warnIfReadable(log *slog.Logger, flag, path string) {
	if st, err := os.Stat(path); err == nil && st.Mode().IsRegular() && st.Mode()&0o004 != 0 {
		log.Warn(oneLine(fmt.Sprintf("--%s: all users can read %s; protect it with: chmod o-r %[2]s", flag, readable.Shell(path))))
	}
}

// serverLog returns the log that the flags describe.
func serverLog(c *cli.Context) (*slog.Logger, error) {
	format := c.String("log-format")
	if format != logText && format != logJSON {
		return nil, wrongFlag("log-format", " %q: use text or json", format)
	}
	printed := logTo(os.Stderr, format, logLevel(c.Bool("quiet"), c.Bool("verbose")))
	name := c.String("log-file")
	if name == "" {
		return slog.New(printed), nil
	}
	if err := blame("log-file", checkReplaceable("--log-file", name, table.FormatCSV)); err != nil {
		return nil, err
	}
	f, err := openLogFile(name)
	if err != nil {
		return nil, err
	}
	f.warn = func(err error) { slog.New(printed).Warn(oneLine(fmt.Sprintf("--log-file is incomplete: %v", err))) }
	return slog.New(slog.NewMultiHandler(printed, logFileTo(f, format))), nil
}

// parseClients parses the flags that say who may use the server.
func (s *serveOptions) parseClients(c *cli.Context) error {
	s.config.Names = c.StringSlice("public-name")
	if name := c.String("token-file"); name != "" {
		b, err := os.ReadFile(name)
		if err != nil {
			return wrongFlag("token-file", ": %w", err)
		}
		if s.config.Tokens, err = server.ParseTokens(b); err != nil {
			return wrongFlag("token-file", " %s: %w", name, err)
		}
		if c.Bool("allow-anyone") {
			return contradiction(c, "token-file", "allow-anyone")
		}
	}
	if err := server.CheckAddress(s.address, s.config.Tokens); err != nil && !c.Bool("allow-anyone") {
		return wrongFlag("listen", ": %w (--token-file, --allow-anyone)", err)
	}
	return nil
}

// parseTLS returns nil without a certificate.
func parseTLS(cert, key string) (*tls.Config, error) {
	if cert == "" && key == "" {
		return nil, nil
	}
	if key == "" {
		return nil, wrongFlag("tls-cert", " needs --tls-key, too")
	}
	if cert == "" {
		return nil, wrongFlag("tls-key", " needs --tls-cert, too")
	}
	if _, err := tls.LoadX509KeyPair(cert, key); err != nil {
		return nil, wrongFlag("tls-cert", " %s: %w", cert, err)
	}
	return server.TLS(cert, key), nil
}

func (s *serveOptions) parseLimits(c *cli.Context) error {
	l := server.DefaultLimits()
	for name, value := range map[string]*int64{"max-bytes": &l.Bytes, "max-stored": &l.ClientBytes, "min-free": &l.Free} {
		var err error
		if *value, err = parseSize(name, c.String(name)); err != nil {
			return err
		}
	}
	l.Pixels, l.Operations, l.Time, l.Keep = c.Int64("max-pixels"), c.Int("max-ops"), c.Duration("max-time"), c.Duration("keep")
	l.ClientImages, l.Queue = c.Int("max-pictures"), c.Int("max-queue")
	s.config.Limits = l
	return nil
}

// parseRanks parses the flags that say where and how ranks run.
func (s *serveOptions) parseRanks(c *cli.Context) error {
	o := new(runOptions)
	if err := o.checkLaunch(c); err != nil {
		return err
	}
	if err := o.parseFleet(c); err != nil {
		return err
	}
	s.pool = pool.Config{Launch: launcher.Config{Setup: o.Launch}, Network: o.Network}
	s.hosts, s.fleetStarters = o.hostOptions, o.fleetStarters
	s.pool.Launch.RestartWindow = time.Hour
	var err error
	s.pool.Resources, err = parseResources(c)
	if c.String("memory") == "" { // also if a script passes an empty value
		return nil
	}
	if err == nil && s.pool.Memory < ranks.ProgramBytes+folder.MinMemory {
		return wrongFlag("memory", ": a rank needs at least %d MiB", (ranks.ProgramBytes+folder.MinMemory)>>20)
	}
	return err
}

// run answers requests until a signal ends the server.
func (s *serveOptions) run(ctx context.Context) error {
	signals.IgnoreClosedPipes()
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	s.hosts.printNotice(s.log)
	s.pool.Launch.Started = s.hosts.noticeIdleCores(s.log, s.pool.Threads)
	var listener net.Listener
	var err error
	if !s.standby {
		if listener, err = s.listen(ctx); err != nil {
			return err
		}
		defer listener.Close()
	}
	if err := s.open(ctx); err != nil {
		if ctx.Err() != nil {
			return nil // it was never needed
		}
		return err
	}
	defer s.config.Store.Close()
	if s.config.Store.LacksLocks() {
		s.log.Warn(oneLine(s.dir + " has no file locks: a second server without --standby is not refused, but replaces this one"))
	}
	if s.standby {
		if listener, err = s.listen(ctx); err != nil {
			return err
		}
		defer listener.Close()
	}
	s.pool.Dir, s.pool.Temp = s.dir, s.config.Store.Work("ranks-")
	about := orders.About{Job: thisProcess(job.NewID()), DataDir: s.dir}
	owner := &fleetOwner{
		about: func() orders.About { return about },
		fleet: s.pool.Launch.Fleet,
		log:   s.log,
	}
	var started atomic.Pointer[server.Server]
	owner.pixels = func() (done, waiting float64) {
		if running := started.Load(); running != nil {
			return running.Pixels()
		}
		return 0, 0
	}
	stopFleet, err := owner.start(ctx, s.fleetStarters)
	defer stopFleet()
	if err != nil {
		return err
	}
	s.pool.Launch.HeadInterrupted = func(why string) {
		s.log.Warn(oneLine("shutting down because this machine " + why))
		stop()
	}
	ranks, err := pool.Start(ctx, s.pool)
	if err != nil {
		if ctx.Err() != nil {
			return nil // a signal or a notice came first
		}
		return startError{err}
	}
	s.config.Ranks = ranks
	srv, err := server.New(s.config)
	if err != nil {
		return err
	}
	s.log.Info(s.welcome(listener.Addr().String()) + "; its job ID is " + about.ID)
	started.Store(srv)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		<-ctx.Done()
		stop() // a second signal ends this process at once
		srv.Close(context.Background())
		ranks.Close(context.Background())
	}()
	err = srv.Serve(listener)
	if ctx.Err() == nil { // it was replaced
		now, cancel := context.WithCancel(context.Background())
		cancel()
		ranks.Close(now)
		return err
	}
	<-ended
	return err
}

// open takes over the data folder.
func (s *serveOptions) open(ctx context.Context) (err error) {
	if !s.standby {
		s.config.Store, err = store.Open(s.dir)
		if errors.Is(err, store.ErrServed) {
			err = fmt.Errorf("%s: %w; to take over when it ends, use --standby", s.dir, err)
		}
	} else {
		s.log.Debug("waiting for the data folder", "folder", s.dir)
		s.config.Store, err = store.Wait(ctx, s.dir, s.config.Heartbeat)
	}
	if err != nil && ctx.Err() == nil {
		err = startError{fmt.Errorf("--data-dir: %w", err)}
	}
	return err
}

// listen opens the server's address. A standby waits until the former server has closed it.
func (s *serveOptions) listen(ctx context.Context) (net.Listener, error) {
	for {
		l, err := net.Listen("tcp", s.address)
		if err == nil {
			return l, nil
		}
		if !s.standby && errors.Is(err, syscall.EADDRINUSE) {
			return nil, startError{fmt.Errorf("--listen %s: another program uses this port; choose another port", s.address)}
		}
		if !errors.Is(err, syscall.EADDRINUSE) {
			return nil, startError{fmt.Errorf("--listen: %w", err)}
		}
		if !sleep.For(ctx, s.config.Heartbeat/20) {
			return nil, context.Cause(ctx)
		}
	}
}

// welcome says where the server is and who has access. Scripts read the address from this line.
func (s *serveOptions) welcome(address string) string {
	url, access := s.reach(address)
	return fmt.Sprintf("serving %s with data in %s; open %s in a browser%s", url, s.dir, url, access)
}

// reach returns the URL of a listener, and the end of a sentence that says who has access.
func (s *serveOptions) reach(address string) (url, access string) {
	scheme := "http"
	if s.config.TLS != nil {
		scheme = "https"
	}
	if host, port, err := net.SplitHostPort(address); err == nil && net.ParseIP(host).IsUnspecified() {
		address = net.JoinHostPort("localhost", port)
		if len(s.config.Names) > 0 {
			address = net.JoinHostPort(s.config.Names[0], port)
		}
	}
	access = "; everybody who reaches this address has access"
	if len(s.config.Tokens) > 0 {
		access = " and log in with a token"
	} else if len(s.config.Names) == 0 && server.CheckAddress(s.address, nil) == nil {
		access = "; every user of this machine has access (--token-file lets in only some)"
	}
	return scheme + "://" + address + s.config.BasePath, access
}
