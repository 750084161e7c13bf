package s3

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"gopkg.in/ini.v1"

	"halorun/internal/plaintext"
)

const maxProfileFile = 16 << 20 // bytes

// profile is what the two files of the aws program say under one name.
type profile struct {
	name   string
	values map[string]string // a value that is nested in s3 has a key such as s3.endpoint_url
}

func loadProfile(getenv environment) (profile, error) {
	name := getenv.value("AWS_PROFILE", "AWS_DEFAULT_PROFILE", "FSSPEC_S3_PROFILE")
	p := profile{name: cmp.Or(name, "default"), values: map[string]string{}}
	configFile := cmp.Or(getenv("AWS_CONFIG_FILE"), "~/.aws/config")
	credentialsFile := cmp.Or(getenv.value("AWS_SHARED_CREDENTIALS_FILE", "CPL_AWS_CREDENTIALS_FILE"), "~/.aws/credentials")
	config, err := readSections(getenv, configFile)
	if err != nil {
		return p, err
	}
	credentials, err := readSections(getenv, credentialsFile)
	if err != nil {
		return p, err
	}
	if p.name == "default" {
		maps.Copy(p.values, config["default"])
	}
	maps.Copy(p.values, config["profile "+p.name])
	maps.Copy(p.values, credentials[p.name])
	maps.Copy(p.values, config["services "+p.values["services"]])
	// The missing profile might have named another endpoint, so nothing is sent without it.
	if p.name != "default" && config["profile "+p.name] == nil && credentials[p.name] == nil {
		return p, fmt.Errorf("the AWS profile %q is in neither %s nor %s; correct or unset AWS_PROFILE", p.name, configFile, credentialsFile)
	}
	return p, nil
}

// readSections returns no sections for a file that is missing.
func readSections(getenv environment, path string) (map[string]map[string]string, error) {
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		if getenv("HOME") == "" {
			return nil, nil
		}
		path = filepath.Join(getenv("HOME"), rest)
	}
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("cannot read the AWS profiles: %v", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxProfileFile+1))
	if err != nil {
		return nil, fmt.Errorf("cannot read the AWS profiles: %v", err)
	} else if len(text) > maxProfileFile {
		return nil, fmt.Errorf("%s is too large for a file of AWS profiles (more than %d MiB)", path, maxProfileFile>>20)
	}
	sections, err := parseSections(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return sections, nil
}

// parseSections reads the dialect of INI that aws uses.
func parseSections(text []byte) (map[string]map[string]string, error) {
	text, err := plaintext.Decode(text)
	if err != nil {
		return nil, err
	}
	// The library takes any indented line after an empty value for a nested one.
	if first := regexp.MustCompile(`(?m)^([ \t]*)\w`).FindSubmatch(text); first != nil {
		text = bytes.ReplaceAll(text, append([]byte("\n"), first[1]...), []byte("\n"))
	}
	file, err := ini.LoadSources(ini.LoadOptions{
		AllowNestedValues: true, IgnoreContinuation: true, IgnoreInlineComment: true,
		InsensitiveKeys: true, PreserveSurroundedQuote: true, SkipUnrecognizableLines: true,
	}, text)
	if err != nil { // its text may show a secret
		return nil, errors.New("not an INI file; check it with 'aws configure list'")
	}

	sections := map[string]map[string]string{}
	for _, section := range file.Sections() {
		values := section.KeysHash()
		for _, parent := range section.Keys() {
			for _, line := range parent.NestedValues() {
				key, value, _ := strings.Cut(line, "=")
				values[parent.Name()+"."+strings.ToLower(strings.TrimSpace(key))] = strings.TrimSpace(value)
			}
		}
		maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
		sections[strings.Join(strings.Fields(strings.ReplaceAll(section.Name(), `"`, "")), " ")] = values
	}
	return sections, nil
}
