package member

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"syscall"

	"halorun/internal/platform"
	"halorun/launcher"
	"halorun/launcher/client"
)

// guardOrder is the stdin of a guard. Its fields are those of launcher.Config.
type guardOrder struct {
	Remove []string
	Keep   string
}

// Guard starts a process that removes the job's temporary files if this one dies. Ranks do that,
// too, but they start only after the logins to all hosts. release ends the process.
func Guard(c *launcher.Config) (release func()) {
	cmd := exec.Command(cmp.Or(c.Executable, platform.Self), guardName)
	cmd.Args[0] = "halorun"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a signal for the job's group must spare it
	lifeline, err := cmd.StdinPipe()
	if err != nil || cmd.Start() != nil {
		return func() {} // then the ranks will not start either
	}
	_ = json.NewEncoder(lifeline).Encode(guardOrder{c.Remove, c.Keep}) // the job works without a guard
	return func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
}

func guardMain(context.Context) error {
	text, err := io.ReadAll(os.Stdin) // until the launcher dies
	var order guardOrder
	if err = cmp.Or(err, json.Unmarshal(text, &order)); err == nil {
		client.RemoveTemporary(order.Remove, order.Keep)
	}
	return err
}
