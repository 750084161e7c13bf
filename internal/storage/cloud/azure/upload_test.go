package azure

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/testutil/testfacts"
)

// These name an account on loopback. Their tests open no connection to it.
const (
	onLoopback  = "_SERVICE_ENDPOINT=https://127.0.0.1:1/acct "
	loopbackKey = onLoopback + "_KEY=" + secret
)

var (
	mine   = remote.Upload{Name: "az://box/a", ID: strings.Repeat("a", 20)}
	theirs = remote.Upload{Name: "az://box/a", ID: strings.Repeat("b", 20)}
	part1  = storage.Part{Number: 1, Size: 5}
	part2  = storage.Part{Number: 2, Size: 7}
)

// blocksByID has the real sizes of blocks.
type blocksByID map[string]int64

// sent returns the blocks of an upload that has sent these parts and marks.
func sent(u remote.Upload, parts ...storage.Part) blocksByID {
	all := blocksByID{}
	for _, p := range parts {
		all[block{u.ID, p}.id()] = p.Size
		if p.Number == 0 {
			all[block{u.ID, p}.id()] = 1
		}
	}
	return all
}

func (b blocksByID) and(other blocksByID) blocksByID {
	all := blocksByID{}
	maps.Copy(all, b)
	maps.Copy(all, other)
	return all
}

// oneBlob is an account that knows one block blob.
type oneBlob struct {
	mu                sync.Mutex
	staged, committed blocksByID // the blob exists if committed is not nil
	requests          int
	// during is called before the request with the number at, which fails if it returns an error.
	during func() error
	at     int
}

func (b *oneBlob) service(t *testing.T) *service { return open(t, mock(b.serve), "", loopbackKey) }

func complain(w http.ResponseWriter, status int, code string) {
	w.Header().Set("X-Ms-Error-Code", code)
	w.WriteHeader(status)
}

func (b *oneBlob) serve(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	b.requests++
	disturbed := b.requests == b.at
	b.mu.Unlock()
	if disturbed && b.during() != nil {
		complain(w, http.StatusBadRequest, "Unheard")
		return
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	switch request := r.Method + " " + r.URL.Query().Get("comp"); {
	case request == "PUT block":
		size, _ := io.Copy(io.Discard, r.Body)
		b.staged = b.staged.and(blocksByID{r.URL.Query().Get("blockid"): size})
		w.WriteHeader(http.StatusCreated)
	case request == "PUT blocklist":
		b.commit(w, r)
	case b.committed == nil && (len(b.staged) == 0 || r.Method == http.MethodHead):
		complain(w, http.StatusNotFound, "BlobNotFound")
	case request == "GET blocklist":
		fmt.Fprintf(w, "<BlockList><CommittedBlocks>%s</CommittedBlocks>", b.committed.list())
		fmt.Fprintf(w, "<UncommittedBlocks>%s</UncommittedBlocks></BlockList>", b.staged.list())
	case r.Method == http.MethodDelete && b.committed != nil && r.Header.Get("If-Unmodified-Since") != "":
		complain(w, http.StatusPreconditionFailed, "ConditionNotMet")
	case r.Method == http.MethodDelete:
		b.staged, b.committed = nil, nil
		w.WriteHeader(http.StatusAccepted)
	}
}

func (b *oneBlob) commit(w http.ResponseWriter, r *http.Request) {
	var list struct{ Latest []string }
	_ = xml.NewDecoder(r.Body).Decode(&list) // the SDK has encoded it
	known, chosen := b.committed.and(b.staged), blocksByID{}
	for _, id := range list.Latest {
		if chosen[id] = known[id]; known[id] == 0 {
			complain(w, http.StatusBadRequest, "InvalidBlockList")
			return
		}
	}
	b.staged, b.committed = nil, chosen
	w.WriteHeader(http.StatusCreated)
}

// list sorts the blocks of an upload by their numbers.
func (b blocksByID) list() (text string) {
	for _, id := range slices.SortedFunc(maps.Keys(b), func(x, y string) int { return parseBlock(x).Number - parseBlock(y).Number }) {
		text += fmt.Sprintf("<Block><Name>%s</Name><Size>%d</Size></Block>", id, b[id])
	}
	return text
}

var (
	// shrunk is the first part after Abort has overwritten it.
	shrunk = blocksByID{block{mine.ID, part1}.id(): 1}
	// ofAzcopy has an ID that is not Halorun's.
	ofAzcopy = blocksByID{base64.StdEncoding.EncodeToString([]byte("0123")): 9}
)

func TestPartsOfAnUpload(t *testing.T) {
	resent := storage.Part{Number: 1, Size: 6}
	for what, c := range map[string]struct {
		staged blocksByID
		want   []storage.Part
		err    error
	}{
		"begun":        {staged: sent(mine, begun)},
		"sorted":       {staged: sent(mine, part2, resent, part1), want: []storage.Part{part1, resent, part2}},
		"among others": {staged: sent(mine, begun, part2).and(sent(theirs, part1, aborted)).and(ofAzcopy), want: []storage.Part{part2}},
		"overwritten":  {staged: sent(mine, begun).and(shrunk)},
		"aborted":      {staged: sent(mine, begun, part1, aborted), err: fs.ErrNotExist},
		"only others":  {staged: sent(theirs, begun, part1), err: fs.ErrNotExist},
		"expired":      {err: fs.ErrNotExist},
	} {
		got, err := (&oneBlob{staged: c.staged}).service(t).Parts(t.Context(), mine)
		if !slices.Equal(got, c.want) || !errors.Is(err, c.err) {
			t.Errorf("%s: %v, %v", what, got, err)
		}
	}
}

func TestCompleteCommitsOnlyIntactBlocks(t *testing.T) {
	whole, old := sent(mine, part1, part2), sent(theirs, part1)
	for what, c := range map[string]struct {
		staged, committed blocksByID
		err               error
	}{
		"all are there":     {staged: whole.and(sent(mine, begun, storage.Part{Number: 4, Size: 2})), committed: old},
		"a second time":     {committed: whole},
		"one is missing":    {staged: sent(mine, part1).and(sent(theirs, part2)), committed: old, err: storage.ErrPartsLost},
		"one is shrunk":     {staged: whole.and(shrunk), committed: old, err: storage.ErrPartsLost},
		"it is aborted":     {staged: whole.and(sent(mine, aborted)), committed: old, err: storage.ErrPartsLost},
		"another has ended": {committed: sent(theirs, part1, part2), err: storage.ErrPartsLost},
	} {
		b, want := &oneBlob{staged: c.staged, committed: c.committed}, whole
		if c.err != nil {
			want = c.committed
		}
		err := b.service(t).Complete(t.Context(), mine, []storage.Part{part1, part2, {Number: 3}})
		if !errors.Is(err, c.err) || !maps.Equal(b.committed, want) {
			t.Errorf("%s: %v, %v", what, b.committed, err)
		}
	}
}

func TestAbortTouchesOnlyItsOwnBlocks(t *testing.T) {
	own, freed, other := sent(mine, begun, part1), sent(mine, begun, aborted).and(shrunk), sent(theirs, begun, part1)
	for what, c := range map[string]struct{ staged, committed, want blocksByID }{
		"alone":                 {staged: own},
		"with an aborted one":   {staged: own.and(sent(theirs, part1, aborted))},
		"with a running one":    {staged: own.and(other), want: freed.and(other)},
		"with another program":  {staged: own.and(ofAzcopy), want: freed.and(ofAzcopy)},
		"over a former version": {staged: own, committed: sent(theirs, part2), want: freed},
		"over a blob in one":    {staged: own, committed: blocksByID{}, want: freed},
		"without own blocks":    {staged: other, want: other},
		"after its commit":      {staged: own, committed: sent(mine, part2), want: own},
	} {
		b := &oneBlob{staged: c.staged, committed: c.committed}
		err := b.service(t).Abort(t.Context(), mine)
		if err != nil || !maps.Equal(b.staged, c.want) || (b.committed == nil) != (c.committed == nil) {
			t.Errorf("%s: %v are staged, %v committed: %v", what, b.staged, b.committed, err)
		}
	}
}

// One call pauses before any of its requests, and the other one runs meanwhile.
func TestAbortNeverDamagesACommit(t *testing.T) {
	for _, c := range []struct {
		committer remote.Upload
		former    blocksByID
		pauses    string
	}{
		{mine, nil, "Abort"}, {mine, ofAzcopy, "Abort"}, {mine, nil, "Complete"}, {mine, ofAzcopy, "Complete"}, {theirs, nil, "Abort"},
	} {
		for at, paused := 1, true; paused; at++ {
			b := &oneBlob{staged: sent(mine, begun, part1), committed: c.former, at: at}
			s, want := b.service(t), c.former
			complete := func() {
				if c.committer == theirs {
					b.staged = b.staged.and(sent(theirs, part1))
				}
				if err := s.Complete(t.Context(), c.committer, []storage.Part{part1}); err == nil {
					want = sent(c.committer, part1)
				} else if !errors.Is(err, storage.ErrPartsLost) {
					t.Error(err)
				}
			}
			abort := func() {
				if err := s.Abort(t.Context(), mine); err != nil {
					t.Error(err)
				}
			}
			outer, inner := abort, complete
			if c.pauses == "Complete" {
				outer, inner = complete, abort
			}

			paused, b.during = false, func() error {
				paused = true
				inner()
				return nil
			}
			outer()
			if !maps.Equal(b.committed, want) {
				t.Errorf("%+v, request %d: the blob has %v, want %v", c, at, b.committed, want)
			}
		}
	}
}

func TestEachRefusedRequestOfAnUploadIsReported(t *testing.T) {
	for what, c := range map[string]struct {
		call     func(*service) error
		requests []int // whose refusal fails the call
	}{
		"Begin":      {func(s *service) error { _, err := s.Begin(t.Context(), mine.Name, ""); return err }, []int{1}},
		"Parts":      {func(s *service) error { _, err := s.Parts(t.Context(), mine); return err }, []int{1}},
		"Complete":   {func(s *service) error { return s.Complete(t.Context(), mine, []storage.Part{part1}) }, []int{1, 2, 3, 4}},
		"Abort":      {func(s *service) error { return s.Abort(t.Context(), mine) }, []int{1, 2, 4, 5}},
		"Remove":     {func(s *service) error { return s.Remove(t.Context(), mine.Name) }, []int{1}},
		"CheckWrite": {func(s *service) error { return s.CheckWrite(t.Context(), "az://box") }, []int{1}},
		"Purge":      {func(s *service) error { return s.Purge(t.Context(), "az://box", nil) }, []int{1}},
	} {
		for _, at := range c.requests {
			b := &oneBlob{staged: sent(mine, begun, part1), committed: ofAzcopy, at: at, during: func() error { return io.EOF }}
			if err := c.call(b.service(t)); !testfacts.States(err, "az://box", "Unheard") {
				t.Errorf("%s, request %d: %v", what, at, err)
			}
		}
	}
}

func TestInvalidCallsSendNothing(t *testing.T) {
	ctx, s := t.Context(), open(t, silent(t), "", loopbackKey)
	errorOf := func(_ any, err error) error { return err }
	damaged, beyond := remote.Upload{Name: mine.Name, ID: "../x"}, storage.Part{Number: limits.Count + 1, Size: 1}
	anonymous, writeOnly := open(t, silent(t), "anonymous", onLoopback), open(t, silent(t), "", onLoopback+"_SAS_TOKEN=sp=w&sig=1")
	sending := remote.Need{Name: mine.Name, Write: true, Upload: mine.ID, Part: beyond}
	var listing error
	for _, listing = range s.List(ctx, "az://B/", false) {
	}
	for fact, errs := range map[string][]error{
		"../x":   {errorOf(s.Parts(ctx, damaged)), s.Complete(ctx, damaged, nil)},
		"50001":  {s.Complete(ctx, mine, []storage.Part{beyond}), errorOf(s.Sign(ctx, sending))},
		"az://B": {listing, s.Remove(ctx, "az://B/a"), s.Purge(ctx, "az://B/", nil), s.Explain(remote.Need{Name: "az://B/a"}, 403, "")},
		"az://C": {anonymous.CheckWrite(ctx, "az://C/a")},
		"/..":    {s.Remove(ctx, "az://box/.."), s.Remove(ctx, "az://box/..", mine.Name)},
		"other":  {writeOnly.Remove(ctx, "az://other"+publicHost+"/box/a")},
	} {
		for i, err := range errs {
			if !testfacts.States(err, fact) || errors.Is(err, fs.ErrPermission) {
				t.Errorf("%s, call %d: %v", fact, i, err)
			}
		}
	}
	for i, err := range []error{
		errorOf(anonymous.Begin(ctx, mine.Name, "")), errorOf(anonymous.Parts(ctx, mine)), errorOf(writeOnly.Begin(ctx, mine.Name, "")),
	} {
		if !errors.Is(err, fs.ErrPermission) {
			t.Errorf("call %d: %v", i, err)
		}
	}
	if err := errors.Join(s.Abort(ctx, damaged), s.Remove(ctx, "az://box")); err != nil {
		t.Error(err)
	}
}

func TestCallsThatChangeNoBlob(t *testing.T) {
	b := new(oneBlob)
	s := b.service(t)
	err := errors.Join(s.CheckWrite(t.Context(), "az://box"), s.Remove(t.Context(), mine.Name, "az://box/"+strings.Repeat("ü", 1024)))
	id, begin := s.Begin(t.Context(), mine.Name, "")
	if err != nil || begin != nil || b.committed != nil || !maps.Equal(b.staged, sent(remote.Upload{ID: id}, begun)) {
		t.Errorf("%v are staged, %v committed: %v, %v", b.staged, b.committed, err, begin)
	}
}

func TestGrantNamesItsBlock(t *testing.T) {
	for _, variables := range []string{loopbackKey, onLoopback + "_SAS_TOKEN=sig=1"} {
		for need, want := range map[remote.Need]string{
			{}:                         "",
			{Probe: true}:              "",
			{Write: true}:              "BlockBlob",
			{Write: true, Probe: true}: "block -",
			{Write: true, Upload: mine.ID, Part: part1}: "block " + block{mine.ID, part1}.id(),
			{Upload: mine.ID, Part: part1}:              "",
		} {
			need.Name = mine.Name
			g, err := open(t, silent(t), "", variables).Sign(t.Context(), need)
			u, _ := url.Parse(g.URL)
			q := u.Query()
			got := strings.TrimSpace(g.Header.Get("X-Ms-Blob-Type") + q.Get("comp") + " " + q.Get("blockid"))
			if got != want || !q.Has("sig") || err != nil {
				t.Errorf("%+v: %+v, %v", need, g, err)
			}
		}
	}
}

// The text that is signed is that of
// https://learn.microsoft.com/rest/api/storageservices/create-user-delegation-sas.
func TestDelegatedGrantIsSignedForOneBlob(t *testing.T) {
	sign := func(key string) (remote.Grant, error) {
		return open(t, mock(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, "<UserDelegationKey><SignedOid>o</SignedOid><SignedTid>t</SignedTid><SignedService>b</SignedService>"+
				"<SignedVersion>v</SignedVersion><SignedExpiry>%s</SignedExpiry><Value>%s</Value></UserDelegationKey>",
				stamp(time.Now().Add(keyLife)), key)
		}), "", onLoopback+"_ACCESS_TOKEN=token").Sign(t.Context(), remote.Need{Name: "az://box/a b"})
	}
	g, err := sign(secret)
	u, _ := url.Parse(g.URL)
	q, mac := u.Query(), hmac.New(sha256.New, []byte("secret"))
	fmt.Fprintf(mac, "r\n%s\n%s\n/blob/acct/box/a b\no\nt\n%s\n%s\nb\nv\n\n\n\n\nhttps\n%s\nb\n\n\n\n\n\n\n",
		q.Get("st"), q.Get("se"), q.Get("skt"), q.Get("ske"), q.Get("sv"))
	if err != nil || q.Get("sig") != base64.StdEncoding.EncodeToString(mac.Sum(nil)) {
		t.Errorf("%s, %v", g.URL, err)
	}
	if names := slices.Sorted(maps.Keys(q)); strings.Join(names, " ") != "se sig ske skoid sks skt sktid skv sp spr sr st sv" {
		t.Errorf("the grant has the parameters %q", names)
	}

	for _, key := range []string{"", secret + "!"} {
		if g, err := sign(key); err == nil {
			t.Errorf("the key %q has signed %s", key, g.URL)
		}
	}
}

func TestPurgeRemovesOnlyOldVersionsOfOurs(t *testing.T) {
	var mu sync.Mutex
	var removed []string
	s := open(t, mock(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			mu.Lock()
			defer mu.Unlock()
			removed = append(removed, r.URL.Path+"@"+r.URL.Query().Get("versionid"))
			complain(w, http.StatusNotFound, "BlobNotFound")
			return
		}
		fmt.Fprint(w, `<EnumerationResults><Blobs><Blob><Name>j/a</Name><VersionId>1</VersionId></Blob>
			<Blob><Name>j/a</Name><VersionId>2</VersionId><IsCurrentVersion>true</IsCurrentVersion></Blob>
			<Blob><Name>j/b</Name></Blob><Blob><Name>j/other</Name><VersionId>1</VersionId></Blob></Blobs></EnumerationResults>`)
	}), "", loopbackKey)
	err := s.Purge(t.Context(), "az://box/j", func(name string) bool { return name != "az://box/j/other" })
	if err != nil || !slices.Equal(removed, []string{"/acct/box/j/a@1"}) {
		t.Errorf("%q, %v", removed, err)
	}
}
