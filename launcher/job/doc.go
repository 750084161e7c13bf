// Package job runs one job: ranks turn INPUT into OUTPUT, and this package moves OUTPUT into place.
//
//	Options
//	   │
//	   ▼
//	read INPUT's header      inspect.go
//	find an earlier attempt  receipt.go, resume.go, record.go
//	prepare OUTPUT           output.go
//	run the ranks            launch.go; a small picture needs none: alone.go
//	move OUTPUT into place   output.go
//	   │
//	   ▼
//	Report                   report.go
//
// A folder or a list of pictures takes the same steps (many.go). Each rank then does whole
// pictures.
//
// The package does not use signals, environment variables, the working folder or standard streams,
// so one process can run several jobs at once.
package job
