package secret

import (
	"slices"
	"strings"
	"testing"
)

func TestHide(t *testing.T) {
	for text, want := range map[string]string{
		"https://h/a.tif?sv=1&sig=K%3D: not found; try again":  "https://h/a.tif: not found; try again",
		`unknown operation "HTTP://u:K@h:1/a@2x.png?key=K"`:    `unknown operation "HTTP://h:1/a@2x.png"`,
		"curl 'https://h/hook?K' && https://h/b?K":             "curl 'https://h/hook' && https://h/b",
		"az://c/a b.tif?sp=r&sig=K":                            "az://c/a b.tif",
		"/vsicurl/https:/h/a?X-Amz-Signature=K&x=1 is missing": "/vsicurl/https:/h/a is missing",
		"s3://id:K/K@bucket/key":                               "s3://bucket/key",
		"AccountName=a;AccountKey=K==;":                        "AccountName=a;",
	} {
		if got := Hide(text); got != want {
			t.Errorf("%s: %s", text, got)
		}
	}
	for _, text := range []string{"", "s3://b/a?.tif", "az://c/a:b@c", "https://h:1/a@2x.png", "what?.png: missing", "calc:expr=a?b:c", "a&b=c;d%3D"} {
		if Hide(text) != text || HideName(text) != text || IsSigned(text) {
			t.Errorf("%s: %s, %s", text, Hide(text), HideName(text))
		}
	}
}

func FuzzHideName(f *testing.F) {
	f.Add("a b.tif", `x y"z`)
	f.Fuzz(func(t *testing.T, path, query string) {
		const key = "0f1e2d3c4b5a"
		if got := HideName("https://h/" + path + "?" + query + key); strings.Contains(got, key) && !strings.Contains(path, key) {
			t.Error(got)
		}
	})
}

func TestEnviron(t *testing.T) {
	t.Cleanup(func() { passed.Clear(); guarded.Store(false) })
	for _, name := range []string{"AWS_SECRET_ACCESS_KEY", "AZURE_STORAGE_KEY", "AWS_CA_BUNDLE"} {
		t.Setenv(name, "1")
	}
	Pass("AZURE_STORAGE_KEY")
	env := Environ()
	if slices.Contains(env, "AWS_SECRET_ACCESS_KEY=1") || !slices.Contains(env, "AZURE_STORAGE_KEY=1") || !slices.Contains(env, "AWS_CA_BUNDLE=1") {
		t.Error("the wrong variables are inherited")
	}
	if !slices.Contains(CommandEnviron(), "AWS_SECRET_ACCESS_KEY=1") {
		t.Error("the commands of a local job lack a variable")
	}
	Guard()
	if !slices.Equal(CommandEnviron(), env) {
		t.Error("the commands of a job with addresses inherit credentials")
	}
}
