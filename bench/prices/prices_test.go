package prices

import (
	"testing"

	"halorun/internal/testutil/testfacts"
)

func TestForms(t *testing.T) {
	for want, texts := range map[Size][]string{
		{Name: "machine", Price: 0.2}:           {"0.20", "0,2\n", "price\n.2", "# a price\n0.2 per hour"},
		{Name: "D4", Price: 0.2, Currency: "$"}: {"D4 $0.20/h", "D4 0.2 $", "D4, $ 0.2", "Prices,\nsize,$\nD4,0.2", "price,size\n$,\n0.2,D4\n0.2,Total", "size $/h\nD4 0.2"},
		{Name: "D4 v5", Price: 0.192, Cores: 4, Network: 12.5e9 / 8}: {
			"D4 v5 0.192 4 12.5", "D4 v5  0,192  4 cores 12,500 Mbit/s # spot", "D4 v5,0.192,4,12500", "D4 v5;4;0,192;12,5;",
			"D4 v5\t0.192\t4\t1562.5 MB/s", "size  price per hour  cores  network (Gbps)\n\"D4 v5\" 0.192 4 12.5",
			"Prices 2026\n\nvCPUs,Name,Memory,Price a month,Price,network_mbps\n4,D4 v5,16,140,\"0,192\",12500\n,,,",
			"size,hours,score,price,cores,network\nD4 v5,730,900,0.192,4,12.5",
			"size,price today (Central US),cores,network\nD4 v5,0.192,4,12.5",
			"# size network cores price\nD4 v5\t12.5\t4\t0.192",
			"| size | price | cores | network |\n|---|---|---|---|\n| D4 v5 | 0.192 | 4 | 12.5 |",
		},
		{Name: "own", Disk: 2e8}: {"own 0 - - 200"},
	} {
		for _, text := range texts {
			if got, err := parse(text); err != nil || len(got) != 1 || got[0] != want {
				t.Errorf("%q: %+v, %v", text, got, err)
			}
		}
	}
}

func TestMistakes(t *testing.T) {
	for _, line := range []string{"b", "b -1", "b NaN", "b 1e999", "b 0.2 0", "b 0.2 4 0", "b 0.2 4 fast", "b 4 16 0.19", "b 140/month", "b,,4", "b costly", "b free 4"} {
		if got, err := parse("a 0.1\n" + line); !testfacts.States(err, "line 2") {
			t.Errorf("%q: %+v, %v", line, got, err)
		}
	}
	if _, err := parse("size,price\n"); err == nil {
		t.Error("a list without prices is accepted")
	}
}
