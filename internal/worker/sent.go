package worker

// Locations say where the code finds the files that travel with a job. They are zero without those.
type Locations struct {
	Paths   map[string]string `json:"paths,omitempty"`   // what __file__ is, by kernels.UserCode.Path
	Imports []string          `json:"imports,omitempty"` // for sys.path
}

// Below returns the Config of a host that has a copy of the head's folders in root.
func (c Config) Below(root string) Config {
	moved := Locations{Paths: make(map[string]string)}
	for given, path := range c.Paths {
		moved.Paths[given] = root + path
	}
	for _, path := range c.Imports {
		moved.Imports = append(moved.Imports, root+path)
	}
	c.Dir, c.Locations = root+c.Dir, moved
	return c
}
