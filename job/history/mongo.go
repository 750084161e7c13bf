package history

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/connstring"

	"halorun/launcher/observe"
)

// mongoStore is a Store in MongoDB. It needs no transactions: entries are inserted before the
// attempt that counts them, and inserting them twice is harmless.
type mongoStore struct {
	client            *mongo.Client
	attempts, entries *mongo.Collection
}

// mongoAttempt is a document of the collection halorun_attempts.
type mongoAttempt struct {
	Run        string    `bson:"_id,omitempty"` // set by the filter of the update
	Job        string    `bson:"job"`
	State      string    `bson:"state"`
	Begun      time.Time `bson:"begun"`
	Ended      time.Time `bson:"ended"`
	Seen       time.Time `bson:"seen"`
	User       string    `bson:"user"`
	Machine    string    `bson:"machine"`
	PID        int       `bson:"pid"`
	Version    string    `bson:"version"`
	Command    []string  `bson:"command"`
	Dir        string    `bson:"dir"`
	Input      string    `bson:"input"`
	Output     string    `bson:"output"`
	Ops        []string  `bson:"ops"`
	Ranks      int       `bson:"ranks"`
	Hosts      []string  `bson:"hosts"`
	Width      int       `bson:"width"`
	Height     int       `bson:"height"`
	Channels   int       `bson:"channels"`
	ExitStatus int       `bson:"exit_status"`
	Error      string    `bson:"error"`
	Events     int       `bson:"events"`
	Entries    int64     `bson:"entries"`
	Dropped    int64     `bson:"dropped"`
	Bytes      int64     `bson:"bytes"`
	Report     string    `bson:"report,omitempty"`
	Searched   string    `bson:"searched"`
}

// mongoEntry is a document of the collection halorun_entries.
type mongoEntry struct {
	ID     string    `bson:"_id"` // RUN/SEQ
	Run    string    `bson:"run"`
	Seq    int64     `bson:"seq"`
	Time   time.Time `bson:"time"`
	Kind   string    `bson:"kind"`
	Level  int       `bson:"level"`
	Rank   *int      `bson:"rank"`
	Host   string    `bson:"host"`
	Stream string    `bson:"stream"`
	Text   string    `bson:"text"`
}

func openMongo(ctx context.Context, uri string) (Store, error) {
	parsed, err := connstring.ParseAndValidate(uri)
	if err != nil {
		return nil, err
	}
	name := cmp.Or(parsed.Database, "halorun")
	o := options.Client().ApplyURI(uri)
	if parsed.AppName == "" {
		o.SetAppName("halorun")
	}
	if !parsed.ServerSelectionTimeoutSet {
		o.SetServerSelectionTimeout(connectTime)
	}
	client, err := mongo.Connect(o)
	if err != nil {
		return nil, err
	}
	db := client.Database(name)
	s := &mongoStore{client, db.Collection("halorun_attempts"), db.Collection("halorun_entries")}
	if err := s.prepare(ctx, db.Collection("halorun_schema")); err != nil {
		_ = s.Close()
		return nil, err
	}
	return s, nil
}

// prepare creates the indexes of a new database. Several processes may do so at the same time.
func (s *mongoStore) prepare(ctx context.Context, versions *mongo.Collection) error {
	var found struct {
		Version int `bson:"version"`
	}
	err := versions.FindOne(ctx, bson.D{{Key: "_id", Value: "schema"}}).Decode(&found)
	switch {
	case err == nil && found.Version > schema:
		return &NewerError{found.Version}
	case err == nil || !errors.Is(err, mongo.ErrNoDocuments):
		return err
	}
	index := func(keys ...string) mongo.IndexModel {
		var d bson.D
		for _, k := range keys {
			d = append(d, bson.E{Key: k, Value: 1})
		}
		return mongo.IndexModel{Keys: d}
	}
	if _, err := s.attempts.Indexes().CreateMany(ctx, []mongo.IndexModel{index("job", "begun"), index("begun", "_id")}); err != nil {
		return err
	}
	if _, err := s.entries.Indexes().CreateMany(ctx, []mongo.IndexModel{index("run", "seq")}); err != nil {
		return err
	}
	_, err = versions.InsertOne(ctx, bson.D{{Key: "_id", Value: "schema"}, {Key: "version", Value: schema}})
	return ignoreDuplicates(err)
}

// ignoreDuplicates returns nil for errors about documents that exist already.
func ignoreDuplicates(err error) error {
	var bulk mongo.BulkWriteException
	if errors.As(err, &bulk) && bulk.WriteConcernError == nil {
		for _, e := range bulk.WriteErrors {
			if !mongo.IsDuplicateKeyError(e.WriteError) {
				return err
			}
		}
		return nil
	}
	if mongo.IsDuplicateKeyError(err) {
		return nil
	}
	return err
}

func (s *mongoStore) Add(ctx context.Context, updates ...Update) error {
	var entries []mongoEntry
	var attempts []mongo.WriteModel
	var jobs []string
	for _, u := range updates {
		a := u.Attempt
		for _, e := range u.Entries {
			entries = append(entries, mongoEntry{fmt.Sprintf("%s/%d", a.Run, e.Seq), a.Run, e.Seq, e.Time, e.Kind, int(e.Level), e.Rank, e.Host, e.Stream, e.Text})
		}
		d := mongoAttempt{
			"", a.Job, a.State, a.Begun, a.Ended, a.Seen, a.User, a.Machine, a.PID, a.Version, a.Command, a.Dir, a.Input, a.Output, a.Ops, a.Ranks,
			a.Hosts, a.Image.Width, a.Image.Height, a.Image.Channels, a.ExitStatus, a.Error, a.Events, a.Entries, a.Dropped, a.Bytes,
			string(a.Report), a.searched(),
		}
		// If the attempt has more entries already, the filter does not match, and the insert fails
		// since the key exists.
		older := bson.M{"_id": a.Run, "entries": bson.M{"$lte": a.Entries}}
		attempts = append(attempts, mongo.NewUpdateOneModel().SetFilter(older).SetUpdate(bson.M{"$set": d}).SetUpsert(true))
		jobs = append(jobs, a.Job)
	}
	for some := range slices.Chunk(entries, 1000) {
		if _, err := s.entries.InsertMany(ctx, some, options.InsertMany().SetOrdered(false)); ignoreDuplicates(err) != nil {
			return err
		}
	}
	err := s.change(ctx, attempts)
	if mongo.IsDuplicateKeyError(err) { // another process may have inserted an older state just now
		err = s.change(ctx, attempts)
	}
	if ignoreDuplicates(err) != nil {
		return err
	}
	return s.supersede(ctx, jobs)
}

// change changes attempts in one round trip. A change that fails does not stop the others.
func (s *mongoStore) change(ctx context.Context, changes []mongo.WriteModel) (err error) {
	if len(changes) > 0 {
		_, err = s.attempts.BulkWrite(ctx, changes, options.BulkWrite().SetOrdered(false))
	}
	return err
}

// supersede marks all attempts of the jobs except the latest ones as superseded.
func (s *mongoStore) supersede(ctx context.Context, jobs []string) error {
	if len(jobs) == 0 {
		return nil
	}
	cursor, err := s.attempts.Find(ctx, bson.M{"job": bson.M{"$in": jobs}}, options.Find().SetSort(latestFirst()).SetProjection(bson.M{"job": 1, "superseded": 1}))
	if err != nil {
		return err
	}
	var attempts []bson.M
	if err := cursor.All(ctx, &attempts); err != nil {
		return err
	}
	var changes []mongo.WriteModel
	hasLater := make(map[string]bool)
	for _, a := range attempts {
		job, _ := a["job"].(string)
		if a["superseded"] != hasLater[job] {
			filter := bson.M{"_id": a["_id"], "superseded": a["superseded"]}
			if hasLater[job] { // holds whatever other processes have added since
				delete(filter, "superseded")
			}
			changes = append(changes, mongo.NewUpdateOneModel().SetFilter(filter).SetUpdate(bson.M{"$set": bson.M{"superseded": hasLater[job]}}))
		}
		hasLater[job] = true
	}
	return s.change(ctx, changes)
}

func latestFirst() bson.D { return bson.D{{Key: "begun", Value: -1}, {Key: "_id", Value: -1}} }

// filter translates a query.
func (s *mongoStore) filter(ctx context.Context, q Query) (bson.D, error) {
	var all bson.A
	and := func(key string, value any) { all = append(all, bson.D{{Key: key, Value: value}}) }
	if q.Latest {
		and("superseded", false)
	}
	if len(q.IDs) > 0 {
		in := bson.D{{Key: "$in", Value: q.IDs}}
		and("$or", bson.A{bson.D{{Key: "_id", Value: in}}, bson.D{{Key: "job", Value: in}}})
	}
	if len(q.States) > 0 {
		and("state", bson.D{{Key: "$in", Value: q.States}})
	}
	if !q.Since.IsZero() {
		and("begun", bson.D{{Key: "$gte", Value: roundMillis(q.Since)}})
	}
	if !q.Until.IsZero() {
		and("begun", bson.D{{Key: "$lt", Value: roundMillis(q.Until)}})
	}
	if q.Text != "" {
		runs := []string{}
		said := s.entries.Distinct(ctx, "run", bson.D{{Key: "text", Value: bson.Regex{Pattern: anyCase(q.Text)}}})
		if err := said.Err(); err != nil {
			return nil, err
		}
		if err := said.Decode(&runs); err != nil {
			return nil, err
		}
		and("$or", bson.A{
			bson.D{{Key: "searched", Value: bson.Regex{Pattern: anyCase(q.Text)}}},
			bson.D{{Key: "_id", Value: bson.D{{Key: "$in", Value: runs}}}},
		})
	}
	if len(all) == 0 {
		return bson.D{}, nil
	}
	return bson.D{{Key: "$and", Value: all}}, nil
}

func (s *mongoStore) Attempts(ctx context.Context, q Query) ([]*Attempt, error) {
	filter, err := s.filter(ctx, q)
	if err != nil {
		return nil, err
	}
	o := options.Find().SetSort(latestFirst())
	if q.Limit > 0 {
		o.SetLimit(int64(q.Limit))
	}
	if !q.Reports {
		o.SetProjection(bson.D{{Key: "report", Value: 0}})
	}
	cursor, err := s.attempts.Find(ctx, filter, o)
	if err != nil {
		return nil, err
	}
	var documents []mongoAttempt
	if err := cursor.All(ctx, &documents); err != nil {
		return nil, err
	}
	var attempts []*Attempt
	for _, d := range documents {
		a := &Attempt{
			d.Run, d.Job, d.State, roundMillis(d.Begun), roundMillis(d.Ended), roundMillis(d.Seen), d.User, d.Machine, d.PID, d.Version, d.Command, d.Dir, d.Input,
			d.Output, d.Ops, d.Ranks, d.Hosts, observe.Image{Width: d.Width, Height: d.Height, Channels: d.Channels}, d.ExitStatus, d.Error,
			d.Events, d.Entries, d.Dropped, d.Bytes, nil,
		}
		if d.Report != "" {
			a.Report = json.RawMessage(d.Report)
		}
		attempts = append(attempts, a)
	}
	return attempts, nil
}

func (s *mongoStore) Entries(ctx context.Context, run string, after int64, limit int) ([]Entry, error) {
	cursor, err := s.entries.Find(ctx, bson.D{{Key: "run", Value: run}, {Key: "seq", Value: bson.D{{Key: "$gt", Value: after}}}},
		options.Find().SetSort(bson.D{{Key: "seq", Value: 1}}).SetLimit(int64(limit)))
	if err != nil {
		return nil, err
	}
	var documents []mongoEntry
	if err := cursor.All(ctx, &documents); err != nil {
		return nil, err
	}
	var all []Entry
	for _, d := range documents {
		all = append(all, Entry{d.Seq, roundMillis(d.Time), d.Kind, slog.Level(d.Level), d.Rank, d.Host, d.Stream, d.Text})
	}
	return all, nil
}

func (s *mongoStore) MarkKilled(ctx context.Context, since time.Time, except []string) error {
	if except == nil {
		except = []string{}
	}
	_, err := s.attempts.UpdateMany(ctx, bson.D{
		{Key: "state", Value: bson.D{{Key: "$in", Value: observe.Alive()}}}, {Key: "seen", Value: bson.D{{Key: "$lt", Value: roundMillis(since)}}},
		{Key: "_id", Value: bson.D{{Key: "$nin", Value: except}}},
	}, bson.D{{Key: "$set", Value: bson.D{{Key: "state", Value: Killed}}}})
	return err
}

func (s *mongoStore) Remove(ctx context.Context, runs []string) error {
	if len(runs) == 0 {
		return nil
	}
	in := bson.D{{Key: "$in", Value: runs}}
	if _, err := s.entries.DeleteMany(ctx, bson.D{{Key: "run", Value: in}}); err != nil {
		return err
	}
	var jobs []string
	found := s.attempts.Distinct(ctx, "job", bson.M{"_id": in})
	if err := found.Err(); err != nil {
		return err
	}
	if err := found.Decode(&jobs); err != nil {
		return err
	}
	if _, err := s.attempts.DeleteMany(ctx, bson.M{"_id": in}); err != nil {
		return err
	}
	return s.supersede(ctx, jobs)
}

func (s *mongoStore) Size(ctx context.Context) (n int64, err error) {
	all, err := s.Attempts(ctx, Query{})
	for _, a := range all {
		n += a.Bytes
	}
	return n, err
}

func (s *mongoStore) Compact(context.Context) error { return nil } // the server does that itself

func (s *mongoStore) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return s.client.Disconnect(ctx)
}
