package job

import "time"

// await says for what the job waits, if the returned function is not called soon.
func await(o *Request, line string) (done func()) {
	const quiet = 10 * time.Second
	said := make(chan struct{})
	timer := time.AfterFunc(quiet, func() {
		defer close(said)
		o.Board.Waiting(line)
		o.Log.Info(line)
	})
	return func() {
		if !timer.Stop() {
			<-said
			o.Board.Waiting("")
		}
	}
}
