package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
)

// newAzureLab returns a cluster for some Azure machines. h1 is the user's machine and has the
// stand-in for az. Azure's addresses begin with h4; these hosts accept only the keys given to az.
func newAzureLab(t *testing.T, machines int) *harness.Lab {
	t.Helper()
	const first = 4
	l := harness.NewLab(t, first-1+machines)
	build := exec.Command("go", "build", "-buildvcs=false", "-o", l.Shared("testaz"), "halorun/internal/testutil/testaz")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	// follow replaces azureuser by root, a name that Azure refuses.
	harness.WriteProgram(t, l.Shared("az"), fmt.Appendf(nil, "#!/bin/bash\nAZURE_CONFIG_DIR=%s exec %s \"${@/#root/azureuser}\"\n",
		l.Shared("azure"), l.Shared("testaz")))
	for i := range machines {
		host := fmt.Sprint("h", first+i)
		l.Run(host, "rm", "/root/.ssh/config")
		l.SSHD(host, "AuthorizedKeysFile "+l.Shared("azure/"+l.Address(host)+".keys"),
			"Subsystem sftp internal-sftp", "KexAlgorithms curve25519-sha256",
			"SetEnv PATH="+filepath.Dir(l.Shared("az"))+":/usr/bin:/bin") // the head needs az, too
	}
	l.Run("h1", "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "/root/.ssh/id_ed25519")
	// The public addresses of the first two machines lead to their hosts.
	l.Write(l.Path("h1", "/root/.ssh/config"), fmt.Appendf(nil, "Host 203.0.113.4\nHostName %s\nHost 203.0.113.5\nHostName %s\n",
		l.Address("h4"), l.Address("h5")), 0o600)
	return l
}

// TestPagesOnAzure follows docs/hosts/cloud.md and packaging/azure/README.md, and runs the commands in the sample hostfiles.
func TestPagesOnAzure(t *testing.T) {
	t.Parallel()
	l := newAzureLab(t, 4)
	files := fixtures(t)
	err := os.CopyFS(filepath.Join(files, "bin"), os.DirFS(filepath.Dir(harness.Built(t))))
	if err == nil {
		err = os.CopyFS(filepath.Join(files, "packaging/azure"), os.DirFS("../../../packaging/azure"))
	}
	if err != nil {
		t.Fatal(err)
	}
	sections := sessions(t, "../../../docs/hosts/cloud.md")
	at := slices.IndexFunc(sections, func(s session) bool { return s.section == "Scale sets" })
	sections = slices.Insert(sections, at, sessions(t, "../../../packaging/azure/README.md")...)
	for i, s := range sections {
		if s.section == "Add a scale set" {
			sections[i].steps = append(s.steps,
				step{command: sampleCommand(t, "azure-4vms.txt") + " | wc -l", want: []string{"4"}},
				step{command: sampleCommand(t, "azure-scaleset.txt"), want: []string{"10.77.0.7 slots=4 user=azureuser"}})
		}
	}
	follow(t, l, whole(sections), files)
	if left, _ := filepath.Glob(l.Shared("azure/*.keys")); left != nil {
		t.Errorf("machines are left: %q", left)
	}
}

// sampleCommand returns the first az command in the comments of a sample hostfile.
func sampleCommand(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile("../../../hostfiles/" + name)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(b), "#   az ")
	args, _, _ := strings.Cut(rest, "\n")
	return "az " + strings.ReplaceAll(args, "GROUP", "halorun")
}
