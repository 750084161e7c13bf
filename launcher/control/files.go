package control

import (
	"context"
	"math"

	"halorun/internal/notice"
	"halorun/launcher/sent"
)

// Files tells an agent which files its ranks will need. It answers with Stock.
type Files struct {
	Set  sent.Set `json:"set"`
	Head bool     `json:"head"` // its host has the originals
}

// Fetch tells an agent to get the files that its host lacks. It answers with Stock.
type Fetch struct {
	// Address is the host and port of an agent that shares the files. "" means the launcher, over
	// the Link of FilesMember.
	Address string `json:"address"`
	Token   string `json:"token"` // the secret that the sharing agent demands
}

// Unpack tells an agent that has all files to unpack their Python environment. It answers with
// Stock.
type Unpack struct{}

// FilesMember stands for the agent itself in Data and Credit.
const FilesMember = math.MaxUint32

// Stock says which files a host has. While an agent works on its answer, it regularly sends one that is Busy.
type Stock struct {
	Busy     bool  `json:"busy"`
	Progress int64 `json:"progress"` // about the bytes of this work so far; grows unless the work hangs

	Complete bool        `json:"complete"`
	Lacks    int64       `json:"lacks"`    // bytes
	Received int64       `json:"received"` // bytes, since the last Fetch
	Notice   string      `json:"notice"`
	Error    notice.Text `json:"error"`
	Final    bool        `json:"final"` // another source would not help against Error
}

// Stream is a Link as a stream of bytes.
type Stream struct {
	Link    *Link
	Context context.Context
	unread  []byte
}

func (s *Stream) Read(b []byte) (n int, err error) {
	if len(s.unread) == 0 {
		s.unread, err = s.Link.Recv(s.Context)
	}
	n = copy(b, s.unread)
	s.unread = s.unread[n:]
	return n, err
}

// Write sends small messages, which count as signs of life also on a slow connection.
func (s *Stream) Write(b []byte) (n int, err error) {
	const most = 64 << 10
	for n < len(b) {
		next := b[n:min(n+most, len(b))]
		if err := s.Link.Send(s.Context, next); err != nil {
			return n, err
		}
		n += len(next)
	}
	return n, nil
}

// Close does nothing, since a Link ends with its agent.
func (*Stream) Close() error { return nil }
