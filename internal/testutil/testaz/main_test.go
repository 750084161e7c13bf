package main

import (
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
)

const (
	common = " -g GROUP --image Debian:debian-12:12-gen2:latest --vnet-name net --subnet hosts --admin-username me --ssh-key-values key.pub "
	newVM  = "vm create -n vm --size Standard_D4as_v5" + common
	newSet = "vmss create -n pool --vm-sku Standard_D4as_v5" + common
)

func az(t *testing.T, line string) string {
	t.Helper()
	var out strings.Builder
	if err := run(".", strings.Fields(line), &out); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return strings.Join(strings.Fields(out.String()), " ")
}

// setUp creates a set of two instances in a subnet that has room for three.
func setUp(t *testing.T, flags string) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("key.pub", []byte("ssh-ed25519 AAAA\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	az(t, "group create -n GROUP --location swedencentral")
	az(t, "network vnet create -g GROUP -n net --address-prefixes 10.0.0.0/16 --subnet-name hosts --subnet-prefixes 10.0.0.0/29")
	az(t, newSet+flags)
}

func wantAddresses(t *testing.T, want string) {
	t.Helper()
	if got := az(t, "vm list -g GROUP -d --query sort([].privateIps) -o tsv"); got != want {
		t.Errorf("addresses %q, want %q", got, want)
	}
}

func TestFlexibleSet(t *testing.T) {
	setUp(t, "")
	name := az(t, "vm list -g GROUP -d --query [?privateIps=='10.0.0.4'].name -o tsv")
	if !regexp.MustCompile(`^pool_[0-9a-f]{8}$`).MatchString(name) {
		t.Errorf("name %q", name)
	}
	az(t, "vmss delete-instances -g GROUP -n pool --instance-ids "+name)
	wantAddresses(t, "10.0.0.5")
	if _, err := os.Stat("10.0.0.4.keys"); err == nil {
		t.Error("a deleted machine still accepts logins")
	}
	az(t, "vmss scale -g GROUP -n pool --new-capacity 3")
	wantAddresses(t, "10.0.0.4 10.0.0.5 10.0.0.6")
	az(t, "vmss scale -g GROUP -n pool --new-capacity 0")
	wantAddresses(t, "")
}

func TestUniformSet(t *testing.T) {
	setUp(t, "--orchestration-mode Uniform")
	wantAddresses(t, "")
	az(t, "vmss delete-instances -g GROUP -n pool --instance-ids 0")
	if got := az(t, "vmss nic list -g GROUP --vmss-name pool --query [].ipConfigurations[0].privateIPAddress -o tsv"); got != "10.0.0.5" {
		t.Errorf("addresses %q", got)
	}
}

func TestRefusals(t *testing.T) {
	setUp(t, "")
	const rule = "network nsg rule create -g GROUP --nsg-name nsg "
	az(t, "network nsg create -g GROUP -n nsg")
	az(t, rule+"-n a --priority 100")
	for _, line := range []string{
		newVM + "--private-ip-address 10.0.0.3",
		newVM + "--private-ip-address 10.0.0.4",
		newVM + "--private-ip-address 10.0.0.7",
		newVM + "--size Standard_L4s_v3",
		newVM + "--size Standard_D8pds_v6",
		newVM + "--os-disk-size-gb 16",
		newVM + "--admin-username root",
		newVM + "--ssh-key-values missing.pub",
		newVM + "--eviction-policy Delete",
		newVM + "--ppg missing",
		newVM + "-g missing",
		newVM + "--vm-sku Standard_D4as_v5",
		newSet + "--orchestration-mode Uniform",
		rule + "-n b --priority 100",
		rule + "-n b --priority 99",
		rule + "-n b --priority 101 --source-address-prefixes home",
		"vmss nic list -g GROUP --vmss-name pool",
		"vmss scale -g GROUP -n pool --new-capacity 4",
		"vmss delete-instances -g GROUP -n pool --instance-ids 0",
		"vmss delete-instances -g GROUP -n pool --instance-ids",
		"group delete -n GROUP",
		"storage account create -g GROUP -n unregistered --location swedencentral --sku Standard_LRS",
		"storage container-rm create -g GROUP --storage-account missing -n pictures",
		"network nic ip-config update -g GROUP --nic-name vmVMNic -n ipconfigvm --public-ip-address missing",
	} {
		if run(".", strings.Fields(line), io.Discard) == nil {
			t.Errorf("accepted: %s", line)
		}
	}
	wantAddresses(t, "10.0.0.4 10.0.0.5")
	az(t, newVM)
}

func TestSizesOfThePageExist(t *testing.T) {
	page, err := os.ReadFile("../../../docs/hosts/cloud.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range regexp.MustCompile(`Standard_\w+`).FindAll(page, -1) {
		exists := false
		for _, pattern := range sizes {
			exists = exists || pattern.Match(size)
		}
		if !exists {
			t.Errorf("unknown size %s", size)
		}
	}
}

// azure-head.sh puts the program into ~/bin, which is not in the PATH of 'ssh HEAD COMMAND'.
func TestLongJobOfThePageFindsTheProgram(t *testing.T) {
	page, err := os.ReadFile("../../../docs/hosts/cloud.md")
	if err != nil {
		t.Fatal(err)
	}
	if got := regexp.MustCompile(`'nohup \S+`).Find(page); string(got) != "'nohup bin/halorun" {
		t.Errorf("the command begins with %q", got)
	}
}
