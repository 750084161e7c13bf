package storage_test

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"halorun/internal/storage"
)

func TestLimitsOfParts(t *testing.T) {
	limits := storage.Limits{Count: 3, Least: 5, Most: 9}
	for part, want := range map[storage.Part]bool{
		{Number: 1, Size: 0}: true, {Number: 3, Size: 9}: true,
		{Number: 0, Size: 5}: false, {Number: 4, Size: 5}: false, {Number: 1, Size: -1}: false, {Number: 1, Size: 10}: false,
	} {
		if limits.Allow(part) != want {
			t.Errorf("%+v: want %t", part, want)
		}
	}
}

func TestSectionEndsWithItsFirstError(t *testing.T) {
	file := bytes.Repeat([]byte("0123456"), 50_000)
	var got []byte
	for b, err := range storage.Section(bytes.NewReader(file), 3, 300_000) {
		must(t, err)
		got = append(got, b...)
	}
	if !bytes.Equal(got, file[3:300_003]) {
		t.Errorf("%d other bytes", len(got))
	}

	var errs []error
	for _, err := range storage.Section(bytes.NewReader(file[:10]), 0, 300_000) {
		errs = append(errs, err)
	}
	if len(errs) != 1 || !errors.Is(errs[0], io.EOF) {
		t.Errorf("a file that has shrunk gives %v", errs)
	}
	for range storage.Bytes(file, file) {
		break // the loop panics if Bytes goes on
	}
	for range storage.Section(bytes.NewReader(file), 0, 300_000) {
		break // the loop panics if Section goes on
	}
}
