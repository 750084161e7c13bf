package folder

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"halorun/internal/raster"
	"halorun/kernels"
	"halorun/ranks"
)

// Link carries messages between the Dispatcher and a member, in order and without loss while the
// member lives. Send may block until the other end has received earlier messages. The error of Recv
// says how the member was lost; it wraps context.Canceled if the work just ends. Send joins its parts
// and does not keep them. The message of Recv is valid until the next call.
type Link interface {
	Send(ctx context.Context, parts ...[]byte) error
	Recv(ctx context.Context) ([]byte, error)
}

// Kinds of reports, which members send to the Dispatcher.
const (
	tellReady      = "ready"   // the member has prepared for work
	tellEpoch      = "epoch"   // the member belongs to an epoch
	askNext        = "next"    // asks for the next images
	askCheck       = "check"   // asks whether the files of an input that has many are unchanged
	tellPut        = "put"     // says that an output is written to the Dispatcher's store
	tellEnd        = "end"     // says how images ended
	tellLarge      = "large"   // returns a large image
	tellVerdict    = "verdict" // says how this member's part of a large image ended
	tellReturn     = "return"  // returns an image that this member has not begun, because it leaves
	tellHandedOver = "handed"  // this member has handed over its tiles of a large image
	tellPong       = "pong"    // answers orderPing
	tellPart       = "part"    // says how much of an image this member has done
)

type report struct {
	Kind    string    `json:"kind"`
	Thread  int       `json:"lane,omitempty"`
	N       int       `json:"n,omitempty"`      // with tellPong: the number of the ping; otherwise the image
	Part    float64   `json:"part,omitempty"`   // with tellPart: from 0 to 1
	Pixels  int64     `json:"area,omitempty"`   // with tellPart: of the input
	Threads int       `json:"lanes,omitempty"`  // with tellReady: how many ask for images
	Record  *Record   `json:"record,omitempty"` // with tellPut
	Ends    []*Record `json:"ends,omitempty"`   // with tellEnd
	Sizes   []int     `json:"sizes,omitempty"`  // with tellEnd: of the outputs that follow the report
	Large   *largeJob `json:"large,omitempty"`
	Epoch   *place    `json:"epoch,omitempty"`
	Verdict *verdict  `json:"verdict,omitempty"`

	Head      bool   `json:"head,omitempty"`       // with tellReady: the member is Epoch.Head
	BatchSize int    `json:"batch_size,omitempty"` // with askNext: the most images that the thread wants
	Effort    effort `json:"effort,omitzero"`      // with askNext
}

// Kinds of orders, which the Dispatcher sends to members.
const (
	orderWelcome = "welcome" // the first one
	orderAnswer  = "answer"  // answers a thread's question
	orderCancel  = "cancel"  // ends one image
	orderLarge   = "large"   // begins a large image, or continues it in another epoch
	orderForget  = "forget"  // says that it will not be continued
	orderLeave   = "leave"   // says that a member who leaves is drained
	orderFail    = "fail"    // ends the job with an error
	orderEnd     = "end"     // there are no more images
	orderPing    = "ping"    // asks whether the member is alive
)

type order struct {
	Kind   string `json:"kind"`
	Thread int    `json:"lane,omitempty"`
	N      int    `json:"n,omitempty"` // with orderCancel: the image; with orderPing: the ping

	Key  []byte `json:"key,omitempty"` // with orderWelcome: for storage.Identify
	Mark *mark  `json:"mark,omitempty"`

	Entries []*Entry `json:"entries,omitempty"` // answers askNext

	Large  *largeJob `json:"large,omitempty"`
	Keep   bool      `json:"keep,omitempty"`   // with orderForget: the large image is done
	Reason string    `json:"reason,omitempty"` // with orderFail, or why the answer to askCheck is no
}

// place is a member's place in an epoch.
type place struct {
	Epoch   uint32 `json:"epoch"`
	Size    int    `json:"size"`  // how many members the epoch has
	Ranks   int    `json:"ranks"` // how many of them compute
	Rank    int    `json:"rank"`
	Host    string `json:"host"`
	Leaving bool   `json:"leaving"`
	Planned bool   `json:"planned"`
}

// largeJob is a large image and the job in which all members compute it.
type largeJob struct {
	Entry *Entry    `json:"entry"`
	Job   ranks.Job `json:"job"`
	Epoch uint32    `json:"epoch"` // whose members compute it
	Bytes int64     `json:"bytes"` // of the output, if that is known
	Most  int64     `json:"most"`  // more bytes than the output can have; 0 if that is unknown
	Type  string    `json:"type"`  // the media type of the output
	Share bool      `json:"share"` // small images are computed meanwhile

	Compressor int `json:"compressor,omitempty"` // raster.CompressorRevision if the draft depends on it

	Record *Record `json:"record"` // of the image if it is done, except Bytes and Durable
}

// verdict is the result of a member's part of a large image in an epoch. If it is neither done nor has
// failed, a later epoch continues it.
type verdict struct {
	N      int     `json:"n"`
	Epoch  uint32  `json:"epoch"`
	Done   bool    `json:"done,omitempty"`
	Failed *Record `json:"failed,omitempty"`
	Fatal  bool    `json:"fatal,omitempty"` // the failure ends the job

	Left     int64            `json:"left,omitempty"`   // the work that was left when the epoch began; 0 if the member has had no plan
	Damage   raster.Damage    `json:"damage,omitempty"` // the worst in what the member has read
	Findings kernels.Findings `json:"findings,omitempty"`
	Seams    kernels.Seams    `json:"seams,omitempty"`
	Table    *Rows            `json:"table,omitempty"`   // from the head, if it is done
	Notices  []string         `json:"notices,omitempty"` // about the description of a stack, which the head has written
}

// pieceBytes is the size of the messages that carry a file.
const pieceBytes = 128 << 10

// A message is a JSON object, a piece of a table (rows.go), or one of package head about the files of an image: a
// zero byte, the image's number in 8 bytes, and that message.
const filesHeaderBytes = 9

// sendFileMessage sends a message of package head about the files of an image.
func sendFileMessage(ctx context.Context, to Link, image int, bufs [][]byte) error {
	header := binary.BigEndian.AppendUint64(make([]byte, 1, filesHeaderBytes), uint64(image))
	return to.Send(ctx, append([][]byte{header}, bufs...)...)
}

// parse decodes a message into v, unless it is about the files of an image. Only then is inner not nil.
func parse(b []byte, v any) (image int, inner []byte, err error) {
	if len(b) > 0 && b[0] == 0 {
		if len(b) < filesHeaderBytes {
			return 0, nil, errors.New("invalid message: a piece of a file without an image")
		}
		return int(binary.BigEndian.Uint64(b[1:])), b[filesHeaderBytes:], nil
	}
	b, _, _ = bytes.Cut(b, beforeOutputs)
	if err := json.Unmarshal(b, v); err != nil {
		return 0, nil, fmt.Errorf("invalid message: %w", err)
	}
	return 0, nil, nil
}

func send(ctx context.Context, to Link, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return to.Send(ctx, b)
}

// beforeOutputs ends a report of the kind tellEnd. Compact JSON has no such byte.
var beforeOutputs = []byte{'\n'}

// sendEnds sends records, and the outputs that they have.
func sendEnds(ctx context.Context, to Link, thread int, ends []*Record) (err error) {
	r, parts := report{Kind: tellEnd, Thread: thread, Ends: ends}, [][]byte{nil, beforeOutputs}
	for _, end := range ends {
		r.Sizes = append(r.Sizes, len(end.output))
		parts = append(parts, end.output)
	}
	if parts[0], err = json.Marshal(r); err != nil {
		return err
	}
	return to.Send(ctx, parts...)
}
