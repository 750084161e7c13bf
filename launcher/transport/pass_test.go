package transport

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"halorun/internal/testutil/testsample"
)

// A fetch ends if its source stalls, and not while it advances. The source sends a piece after each report.
func TestFetchEndsOnlyIfItStalls(t *testing.T) {
	testsample.Need(t, "bash")
	testsample.Linux(t)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()

	for seconds := 0.2; ; seconds *= 2 {
		script := strings.Replace(fetchScript, fmt.Sprint("-t ", fetchTime.Seconds()), fmt.Sprint("-t ", seconds), 1)
		cmd := exec.Command("sh", "-c", script+` 5>&1 >"$new"`)
		cmd.Env = append(os.Environ(), "new="+t.TempDir()+"/new", "from="+strings.Replace(ln.Addr().String(), ":", "/", 1))
		reports, _ := cmd.StdoutPipe() // Start fails, too
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		conn, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}

		for piece := 0; piece < 3 && err == nil; piece++ {
			conn.Write(make([]byte, fetchBytes))
			_, err = io.ReadFull(reports, make([]byte, len("\nhalorun fetching\n")))
		}
		_ = cmd.Wait() // the connection is still open
		conn.Close()
		if err == nil {
			return
		}
		if seconds > fetchTime.Seconds() {
			t.Fatal("the fetch has ended while it advanced: ", err)
		}
	}
}
