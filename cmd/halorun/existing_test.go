package main

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"halorun/internal/storage/remote/remotetest"
	"halorun/launcher/jobs"
)

// An OUTPUT counts as missing only if the store says so, or will not say.
func TestExistingAddress(t *testing.T) {
	for status, passes := range map[int]bool{http.StatusNotFound: true, http.StatusForbidden: true, http.StatusBadRequest: false} {
		s := remotetest.New(t, remotetest.S3)
		s.Wrap(func(http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		})
		var o runOptions
		o.Output, o.Store.Remote = s.Address("a.png"), s.Launcher()
		if err := o.checkExisting(t.Context()); (err == nil) != passes {
			t.Errorf("status %d: %v", status, err)
		}
	}
}

func TestOrdersOfShells(t *testing.T) {
	for pair, may := range map[[2]string]bool{
		{"a.jpg", "b.jpg"}: true, {"B.jpg", "a.jpg"}: true, {"a.jpg", "B.jpg"}: true, {"9.jpg", "10.jpg"}: true, {"ä.jpg", "b.jpg"}: true,
		{"b.jpg", "a.jpg"}: false, {"b.jpg", "A.jpg"}: false, {"IMG_2.jpg", "IMG_1.jpg"}: false,
	} {
		if mayPrecede(pair[0], pair[1]) != may {
			t.Errorf("%q may be in order: %t", pair, may)
		}
	}
}

func TestResumeRemovesTimeout(t *testing.T) {
	j := &jobs.Job{Flags: map[string][]string{"timeout": {"1h0m0s"}}}
	if args := resumed(j, map[string][]string{"timeout": {"0s"}}, false); strings.Contains(strings.Join(args, " "), "timeout") {
		t.Error(args)
	}
}

func TestFolderPatterns(t *testing.T) {
	t.Parallel()
	for folders, want := range map[string]string{
		"a b": "*/", "a b .hidden": "*/", "2023 2024 misc": "202*/", "a/raw b/raw c": "*/raw/", "a/x b/y": "*/*/",
		"a_raw b_raw misc": "*_raw/", "a-rome-1 b-rome-2 paris": "*-rome-*/", "2023 2024 2025": "202[34]/", "[a]1 [a]2 b": `\[a]*/`,
		"in out other": "", "b a": "", "a b/c": "",
	} {
		dir, names := t.TempDir()+"/", strings.Fields(folders)
		for _, name := range names {
			if err := os.MkdirAll(dir+name, 0o777); err != nil {
				t.Fatal(err)
			}
		}
		if got := strings.TrimPrefix(folderPattern(dir+names[0], dir+names[1]+"/"), dir); got != want {
			t.Errorf("%s: %q instead of %q", folders, got, want)
		}
	}
}
