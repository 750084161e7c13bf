package process

import (
	"io"
	"syscall"

	"halorun/internal/netstack"
	"halorun/internal/platform"
)

// System is the operating system as a launcher, an agent or a rank sees it. Kernel is the real one,
// and the simulation has another.
type System interface {
	netstack.Stack
	// NetworkID is the same for all processes that share the Stack.
	NetworkID() string
	// Runnable returns how many threads can run now, for each processor.
	Runnable() int
	// Demand and Speed are platform.OwnDemand and platform.Speed.
	Demand() platform.Demand
	Speed(threads int) float64
	// SocketPair returns the two ends of a stream.
	SocketPair() (Stream, Stream, error)
	NewSpawner() Spawner
}

// Spawner starts processes. Their second and third streams are stdout and stderr.
type Spawner interface {
	// Start looks for a program in PATH, and starts it with the first stream as stdin.
	Start(c platform.Child) (*Local, error)
	// StartRank starts a process with the first stream as descriptor 3, before c.ExtraFiles. It
	// binds the process to the CPUs, if there are any.
	StartRank(c platform.Child, cpus []int) (*Local, error)
	// Close follows the end of all processes. Later starts return ErrClosed.
	Close()
}

// Stream is one end of a stream in both directions.
type Stream interface {
	io.ReadWriteCloser
	CloseWrite() error
}

// Child is a process that was started here. Its methods may be called after its end, too.
type Child interface {
	PID() int
	Signal(syscall.Signal)
	// SignalGroup includes the descendants in its process group.
	SignalGroup(syscall.Signal)
	// Wait returns how it has ended. By then its group is killed, and its streams give the
	// remaining data and then EOF.
	Wait() Exit
}
