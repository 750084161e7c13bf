package member

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	"halorun/internal/platform"
	"halorun/internal/secret"
	"halorun/internal/worker"
)

// SpareOrder is the stdin of the process that loads a job's code on a spare host.
type SpareOrder struct {
	Host string   `json:"host"`
	Rank int      `json:"rank"` // one that no rank has, since code may give rank 0 a special part
	Code *Code    `json:"code"`
	Env  []string `json:"env"` // NAME=VALUE, added to the environment
	Dir  string   `json:"dir"` // the working folder; "" keeps the agent's
}

// SpareReport is the stdout of that process.
type SpareReport struct {
	Environment worker.Environment `json:"environment"` // zero without python
	Error       string             `json:"error"`       // why the code cannot run there, or ""
}

// spareMain loads the code as a rank on this host would, and ends it again.
func spareMain(ctx context.Context) error {
	var order SpareOrder
	if err := json.NewDecoder(os.Stdin).Decode(&order); err != nil || order.Code == nil {
		return errors.New("this process is started by 'halorun convert --spare'; run that instead")
	}
	answer := json.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr // for what the code prints
	return answer.Encode(order.check(ctx))
}

func (o *SpareOrder) check(ctx context.Context) (report SpareReport) {
	for _, variable := range o.Env {
		name, value, _ := strings.Cut(variable, "=")
		_ = os.Setenv(name, value) // the launcher has checked it
	}
	if o.Dir != "" {
		if err := os.Chdir(o.Dir); err != nil {
			return SpareReport{Error: fmt.Sprintf("working folder: %v", err)}
		}
	}
	pool := o.Code.newPool(worker.Place{Host: o.Host, Rank: o.Rank, Threads: min(max(1, o.Code.Threads), platform.CPUs())})
	defer pool.Close()
	pool.Imported = func(_ context.Context, e worker.Environment) { report.Environment = e }
	if failed, ok := errors.AsType[*worker.StartError](pool.Check(ctx, o.Code.Calls)); ok {
		report.Error, _, _ = strings.Cut(secret.Hide(failed.Text), "\n")
	}
	return report
}
