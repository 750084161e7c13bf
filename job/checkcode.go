package job

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"

	"halorun/internal/notice"
	"halorun/internal/worker"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/launcher/observe/messages"
)

// codeWatch warns about user code and readers: of hosts whose Python differs, and of calls that are stuck.
type codeWatch struct {
	hasReader    bool
	environments *environments
	warn         func(lines ...notice.Text)
	stopOpening  func() // ends watchOpening; it may be called more than once
}

func newCodeWatch(o *Request, known *environments) *codeWatch {
	return &codeWatch{hasReader: o.Read.Reader != nil, environments: known, stopOpening: func() {}, warn: func(lines ...notice.Text) {
		for _, line := range lines {
			o.Log.Warn(messages.OneLine(o.Words(line)))
		}
	}}
}

// checkCode makes the launcher compare the Python environments of all ranks, and try the code on spare hosts.
// code is nil for a job that has only a reader.
func (cw *codeWatch) checkCode(c *launcher.Config, code *member.Code) {
	others := c.Answer
	var told sync.Map
	c.Answer = func(ctx context.Context, question []byte) []byte {
		if news, ok := member.ParseImported(question); ok {
			cw.compareEnvironment(&interpreter{
				id: fmt.Sprint(news.Member, ".", news.Start), host: news.Host, role: fmt.Sprint("rank ", news.Rank), Environment: news.Environment,
			})
		} else if answer, text, ok := worker.AnswerNote(ctx, question); ok {
			if _, again := told.LoadOrStore(text, true); !again && text != "" {
				cw.warn(notice.Quote(text))
			}
			return answer
		} else if others != nil {
			return others(ctx, question)
		}
		return nil
	}
	if code == nil {
		return
	}
	c.SpareCheck = &launcher.SpareCheck{Args: []string{member.SpareName}, Judge: cw.judgeSpare, Input: func(host string) []byte {
		order, _ := json.Marshal(member.SpareOrder{Host: host, Rank: len(c.Placement), Code: code, Env: c.Env, Dir: c.Dir}) // it can be marshalled
		return order
	}}
}

func (cw *codeWatch) compareEnvironment(p *interpreter) {
	if warning := cw.environments.add(p); warning != "" {
		cw.warn(warning)
	}
}

// judgeSpare evaluates what the check of the user's code has printed on a spare host. After an
// error, the host gets no ranks.
func (cw *codeWatch) judgeSpare(ctx context.Context, host string, output []byte) error {
	var spare member.SpareReport
	_ = json.Unmarshal(output, &spare) // without a report, the host counts as fit
	if spare.Error != "" {
		return fmt.Errorf("spare host %s cannot run your code: %s", host, spare.Error)
	}
	known := cw.environments
	if spare.Environment.Python == "" || !known.awaitRank(ctx, func(*interpreter) bool { return true }) {
		return nil
	}
	cw.compareEnvironment(&interpreter{id: "spare " + host, host: host, role: "spare", spare: true, Environment: spare.Environment})
	// A spare gets no block, so only the ranks show which imports a call needs.
	lacking := ""
	needsUnfound := func(p *interpreter) bool {
		lacking = p.importedOf(spare.Environment.Unfound)
		return lacking != ""
	}
	if len(spare.Environment.Unfound) > 0 && known.awaitRank(ctx, needsUnfound) {
		return fmt.Errorf("spare host %s lacks the module %s, which your code imports when it is called; install it there", host, lacking)
	}
	return nil
}
