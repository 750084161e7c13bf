//go:build services

package history

import (
	"bytes"
	"net"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"halorun/internal/platform"
)

// mongod starts a MongoDB server on the loopback interface, and returns its address.
func mongod(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := l.Addr().String()
	host, port, _ := net.SplitHostPort(address)
	l.Close()
	server := exec.Command("mongod", "--dbpath", t.TempDir(), "--bind_ip", host, "--port", port, "--nounixsocket", "--setParameter", "enableTestCommands=1")
	var log bytes.Buffer
	server.Stdout, server.Stderr = &log, &log
	if err := (platform.Child{Cmd: server, ParentDeath: syscall.SIGKILL}).Start(); err != nil {
		t.Fatalf("%v; 'make check' provides MongoDB", err)
	}
	ready := false
	t.Cleanup(func() {
		_ = server.Process.Kill()
		_ = server.Wait()
		if !ready {
			t.Log(&log)
		}
	})
	eventually(t, "mongod", func() bool {
		c, err := net.Dial("tcp", address)
		ready = err == nil && c.Close() == nil
		return ready
	})
	return address
}

func TestServiceMongo(t *testing.T) {
	server := mongod(t)
	target := func(address, name string) Target {
		return Target{kind: "mongodb", uri: "mongodb://" + address + "/" + name}
	}
	laws(t, func(t testing.TB) Store { return opened(t, target(server, "laws")) })
	firstUse(t, target(server, "first"))
	t.Run("recorder", func(t *testing.T) { testDelivered(t, target(server, "recorder")) })
	t.Run("distant", func(t *testing.T) {
		open := make(chan struct{})
		testRemote(t, target(server, "distant"), target(slowProxy(t, "tcp", server, 80*time.Millisecond, open), "distant"), open)
	})
	t.Run("newer", func(t *testing.T) {
		versions := opened(t, target(server, "newer")).(*mongoStore).attempts.Database().Collection("halorun_schema")
		if _, err := versions.UpdateByID(t.Context(), "schema", bson.M{"$set": bson.M{"version": 7}}); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(t.Context(), target(server, "newer"), nil); !isNewer(err) {
			t.Error(err)
		}
	})
	t.Run("refusals", func(t *testing.T) { testRefusals(t, target(server, "refusals")) })
}

// Every method returns the errors of the server.
func testRefusals(t *testing.T, target Target) {
	ctx, s := t.Context(), opened(t, target).(*mongoStore)
	add := func() error { return s.Add(ctx, Update{attempt("a", "a", 0, Killed), []Entry{{Seq: 1, Time: begin}}}) }
	search := func() error { _, err := s.Attempts(ctx, Query{Text: "x"}); return err }
	remove := func() error { return s.Remove(ctx, []string{"a"}) }
	for i, c := range []struct {
		command string
		do      func() error
	}{
		{"insert", add}, {"update", add}, {"find", add}, {"find", search}, {"distinct", search}, {"distinct", remove}, {"delete", remove},
		{"find", func() error { _, err := s.Entries(ctx, "a", 0, 1); return err }},
		{"update", func() error { return s.MarkKilled(ctx, begin, nil) }},
		{"find", func() error { _, err := s.Size(ctx); return err }},
		{"find", func() error { _, err := Open(ctx, target, nil); return err }},
	} {
		if err := s.client.Database("admin").RunCommand(ctx, bson.D{
			{Key: "configureFailPoint", Value: "failCommand"}, {Key: "mode", Value: bson.M{"times": 1}},
			{Key: "data", Value: bson.M{"failCommands": bson.A{c.command}, "errorCode": 13}},
		}).Err(); err != nil {
			t.Fatal(err)
		}
		if err := c.do(); !isForbidden(err) {
			t.Errorf("case %d, %s: %v", i, c.command, err)
		}
	}
}
