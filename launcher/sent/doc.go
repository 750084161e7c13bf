// Package sent keeps the files of option send: their list on the head, and their copy on other hosts.
//
//	scan.go          finds and sums the files on the head
//	set.go           their list, and what Python imports from it
//	sums.go          what records keep of it
//	copy.go          gives one job on one host its files
//	stream.go        moves their content; package transport says from where
//	environment.go   unpacks the archive of option python-env
//	resolved.go      keeps the locks and archives that uv makes for it
//	cache.go         keeps content for later jobs
//
// The files pass from host to host as the program does, before a host counts as reached.
//
// The head, and hosts that see its very files, use them in place. Any other host gets a tree that mirrors the
// head's absolute paths, so that all relative paths lead where they do on the head:
//
//	~/.cache/halorun/sent/SHA-256                             content, for later jobs
//	                      job-123/root/home/ann/work/w.pt     a hard link to it
//	                      job-123/root/home/ann/work/data     a symbolic link to what the host itself has there
//	                      job-123/named/w.pt                  see FolderVariable
package sent
