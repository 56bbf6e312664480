// SPDX-License-Identifier: Apache-2.0

package health_test

import (
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/health"
)

// TestMajorityOfDCS ensures that a takeover is promised only if the DCS is known to outlive the
// host of the leader mdw.
func TestMajorityOfDCS(t *testing.T) {
	const certain, hedged, denied = "within seconds. No", "only if the DCS keeps", "would lose its majority"
	up := func(name string) dcsdata.Voter { return dcsdata.Voter{Name: name, Answers: true} }
	down := func(name string) dcsdata.Voter { return dcsdata.Voter{Name: name, Silent: true} }
	for name, c := range map[string]struct {
		voters []dcsdata.Voter
		want   string
	}{
		"three hosts":              {[]dcsdata.Voter{up("mdw"), up("standby"), up("standby1")}, certain},
		"three other hosts":        {[]dcsdata.Voter{up("a"), up("b"), up("c")}, certain},
		"two hosts and a witness":  {[]dcsdata.Voter{up("mdw"), up("standby"), up("c")}, certain},
		"down on the leader":       {[]dcsdata.Voter{down("mdw"), up("b"), up("c")}, certain},
		"four of five":             {[]dcsdata.Voter{up("mdw"), up("b"), up("c"), up("d"), down("e")}, certain},
		"alone on a standby":       {[]dcsdata.Voter{up("standby")}, certain},
		"alone on an unknown host": {[]dcsdata.Voter{up("a")}, hedged},
		"two of three elsewhere":   {[]dcsdata.Voter{up("a"), up("b"), down("c")}, hedged},
		"only one endpoint":        {[]dcsdata.Voter{up("mdw"), {Name: "standby"}, {Name: "standby1"}}, hedged},
		"two servers":              {[]dcsdata.Voter{up("mdw"), up("standby")}, denied},
		"two of three":             {[]dcsdata.Voter{up("mdw"), up("standby"), down("standby1")}, denied},
	} {
		s := apitest.Healthy()
		s.Plugins[0].Voters = c.voters
		if got := health.Judge(s, apitest.Now).Loss("mdw").Text; !strings.Contains(got, c.want) {
			t.Errorf("%s: %q lacks %q", name, got, c.want)
		}
	}
}
